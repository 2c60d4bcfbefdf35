// What an operator's flags say to the member on one machine. The product's bootstrap takes it from there.
#ifndef METASTORE_SIM_CLUSTER_FLAGS_H_
#define METASTORE_SIM_CLUSTER_FLAGS_H_

#include <cstdint>
#include <string>

#include "core/replica/stored/command_level.h"
#include "server/flags/configuration.h"
#include "sim/plan/addresses.h"
#include "sim/plan/plan.h"

namespace metastore::sim {

struct Start {
  std::uint64_t machine = 0;
  bool founds = false;  ///< It is an initial member, and has no data.
  CommandLevel level = CommandLevel::newest;
};

server::Configuration configuration_of(const Plan& plan, const MemberSettings& settings, const Start& start);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLUSTER_FLAGS_H_
