// etcd's feature gates, as --feature-gates sets them. Notes of leases and the check at the start are on unless they are
// turned off; etcd has them off.
#ifndef METASTORE_SERVER_FLAGS_FEATURE_GATES_H_
#define METASTORE_SERVER_FLAGS_FEATURE_GATES_H_

#include <array>
#include <string>
#include <string_view>

#include "core/base/result.h"

namespace metastore::server {

struct FeatureGates {
  bool compact_hash_check = false;
  bool fast_lease_keep_alive = false;
  bool initial_corrupt_check = true;
  bool lease_checkpoint = true;
  bool lease_checkpoint_persist = true;
  bool priority_request = false;
  bool set_member_local_addr = false;
  bool stop_grpc_service_on_defrag = false;
  bool txn_mode_write_with_shared_buffer = true;
};

struct FeatureGate {
  std::string_view name;
  bool FeatureGates::* is_on;
  bool is_beta = false;  ///< Else alpha.
};

inline constexpr std::array<FeatureGate, 9> feature_gates = {{
    {"CompactHashCheck", &FeatureGates::compact_hash_check},
    {"FastLeaseKeepAlive", &FeatureGates::fast_lease_keep_alive, true},
    {"InitialCorruptCheck", &FeatureGates::initial_corrupt_check},
    {"LeaseCheckpoint", &FeatureGates::lease_checkpoint},
    {"LeaseCheckpointPersist", &FeatureGates::lease_checkpoint_persist},
    {"PriorityRequest", &FeatureGates::priority_request},
    {"SetMemberLocalAddr", &FeatureGates::set_member_local_addr},
    {"StopGRPCServiceOnDefrag", &FeatureGates::stop_grpc_service_on_defrag},
    {"TxnModeWriteWithSharedBuffer", &FeatureGates::txn_mode_write_with_shared_buffer, true},
}};

/// `list`: NAME=BOOLEAN,... AllAlpha and AllBeta set the gates that it does not name. Errors: a clause.
Result<FeatureGates, std::string> parse_feature_gates(std::string_view list);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_FEATURE_GATES_H_
