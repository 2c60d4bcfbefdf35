// Encodes the responses about the member itself, such as the member list and the status. They are pure functions from
// values to protobuf messages.
#ifndef METASTORE_CORE_REPLICA_REQUESTS_RESPONSES_H_
#define METASTORE_CORE_REPLICA_REQUESTS_RESPONSES_H_

#include <string_view>

#include "core/base/bytes.h"
#include "core/kv/applier.h"
#include "core/mvcc/hash_scan.h"
#include "core/replica/boundary/status.h"
#include "core/replica/stored/members.h"

namespace metastore {

/// The response of every RPC that returns the member list and nothing else.
Bytes members_response(const kv::Header& header, const Members& members);
Bytes member_add_response(const kv::Header& header, const Members& members, MemberId added);
Bytes hash_kv_response(const kv::Header& header, Revision current, const mvcc::HashOfKeys& hash);
Bytes downgrade_response(const kv::Header& header, Revision current, std::string_view cluster_version);
Bytes hash_response(const kv::Header& header, Revision current, std::uint64_t hash);
Bytes health_response(HealthStatus status);
Bytes status_response(const kv::Header& header, const ReplicaStatus& status);

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_RESPONSES_H_
