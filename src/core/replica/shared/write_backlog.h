// Says whether writes are behind: entries that wait to be applied, and changes that wait for the engine. As the backlog
// grows, a checkpoint begins early, large writes wait, followers delay their acknowledgements, and at last proposals
// are refused. All thresholds of the replica are here. It has no state of its own.
#ifndef METASTORE_CORE_REPLICA_SHARED_WRITE_BACKLOG_H_
#define METASTORE_CORE_REPLICA_SHARED_WRITE_BACKLOG_H_

#include <cstdint>

#include "core/replica/shared/replica_state.h"

namespace metastore {

class WriteBacklog {
 public:
  explicit WriteBacklog(const ReplicaState& state) : state_(state), limits_(state.config.limits) {}

  /// Whether a checkpoint should begin before its interval is over.
  bool needs_checkpoint() const;
  /// Whether large writes should wait in the gateway.
  bool slows_clients() const;
  /// Whether a follower should delay its acknowledgements, if the quorum does not need it.
  bool strains_engine() const;
  /// Whether it must delay them in any case.
  bool threatens_memory() const;
  /// Whether many bytes of entries wait to be applied.
  bool is_log_behind() const { return state_.raft.unapplied_bytes() > state_.memory.share(Use::log) / 4; }
  /// Beyond this backlog, writers must wait.
  std::uint64_t unsaved_bytes_max() const;
  /// The limit at which proposals are refused, or null. `allowance` multiplies the limit of entries.
  Limit refusing_limit(std::uint64_t allowance, bool is_checkpoint_under_way) const;

 private:
  std::uint64_t unsaved_bytes() const;

  const ReplicaState& state_;
  const Limits& limits_;
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_SHARED_WRITE_BACKLOG_H_
