// Tracks since when a leader, or no leader, has been known. This decides the error text of a timeout, and ends the
// streams that require a leader. It also counts changes of the leader.
#ifndef METASTORE_CORE_REPLICA_MEMBERS_LEADER_OBSERVER_H_
#define METASTORE_CORE_REPLICA_MEMBERS_LEADER_OBSERVER_H_

#include <optional>

#include "core/base/fields.h"
#include "core/replica/replica_state.h"
#include "core/replica/requests/calls.h"

namespace metastore {

class LeaderObserver {
 public:
  LeaderObserver(ReplicaState& state, Calls& calls) : state_(state), calls_(calls) {}

  void observe(Instant now);
  /// Ends the streams that require a leader once none has been known for three election timeouts (etcd: Every call).
  void end_leaderless_streams(Instant now, Effects& effects);
  Instant wake_at(Instant now) const;

  MemberId leader() const { return leader_; }
  /// When the current leader, or the last one, became known.
  Instant led_since() const { return led_since_; }

 private:
  ReplicaState& state_;
  Calls& calls_;
  MemberId leader_;
  Instant led_since_;
  std::optional<Instant> leaderless_since_;
  METASTORE_FIELDS(leader_, led_since_, leaderless_since_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MEMBERS_LEADER_OBSERVER_H_
