// The ports, peer URLs and initial member ids of the machines. They follow from the number of a machine, and are the
// same in every run.
#ifndef METASTORE_SIM_PLAN_ADDRESSES_H_
#define METASTORE_SIM_PLAN_ADDRESSES_H_

#include <cstdint>
#include <string>

#include "core/replica/stored/member_id.h"

namespace metastore::sim {

/// With this token, the ids of the first five members begin with their numbers.
inline constexpr const char* cluster_token = "sim-1991553";

/// The port at which the member with this number serves clients.
constexpr int client_port(std::uint64_t number) { return 2369 + 10 * static_cast<int>(number); }
constexpr int peer_port(std::uint64_t number) { return client_port(number) + 1; }

inline std::string peer_url_of(std::uint64_t number) { return "http://127.0.0.1:" + std::to_string(peer_port(number)); }

/// The id of the initial member on this machine.
inline MemberId member_id(std::uint64_t number) { return metastore::member_id({peer_url_of(number)}, cluster_token); }

}  // namespace metastore::sim

#endif  // METASTORE_SIM_PLAN_ADDRESSES_H_
