// Makes a state that was converted from etcd's comparable with those of the other members. Equal members of etcd can
// have unequal rows: 3.4 salts each password on each member, and releases differ in what they store of members and of
// the remaining times of leases. So a converted member reports no hash, and asks its leader for a baseline: a log entry
// with the leader's users, roles, member attributes and notes of leases. Every member takes it.
#ifndef METASTORE_CORE_REPLICA_MAINTENANCE_STATE_BASELINE_H_
#define METASTORE_CORE_REPLICA_MAINTENANCE_STATE_BASELINE_H_

#include "core/base/fields.h"
#include "core/replica/boundary/effects.h"
#include "core/replica/boundary/peer_messages.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

class StateBaseline {
 public:
  explicit StateBaseline(ReplicaState& state) : state_(state) {}

  /// A hash at index 0 asks for a baseline.
  static bool is_request(const StateHash& hash) { return hash.index == LogIndex(); }
  void on_request() { is_wanted_ = true; }
  /// Asks for a baseline, or proposes one. It needs no timer, since heartbeats wake a member that has a leader.
  void run(Instant now, Effects& effects);
  void take(Instant now, BytesView rows, Effects& effects);

 private:
  /// Whether no entry that waits to be applied changes what a baseline holds. The baseline would undo that change.
  bool is_log_settled() const;

  ReplicaState& state_;
  bool is_wanted_ = false;
  bool is_too_large_ = false;
  Instant asks_at_ = Instant::from_nanoseconds(0);
  METASTORE_FIELDS(is_wanted_, is_too_large_, asks_at_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MAINTENANCE_STATE_BASELINE_H_
