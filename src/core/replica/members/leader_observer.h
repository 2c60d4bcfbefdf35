// Tracks since when a leader, or no leader, has been known. This decides the error text of a timeout, and ends the
// streams that require a leader. It also counts changes of the leader.
#ifndef METASTORE_CORE_REPLICA_MEMBERS_LEADER_OBSERVER_H_
#define METASTORE_CORE_REPLICA_MEMBERS_LEADER_OBSERVER_H_

#include <optional>
#include <set>
#include <utility>

#include "core/base/fields.h"
#include "core/replica/requests/calls.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

class LeaderObserver {
 public:
  LeaderObserver(ReplicaState& state, Calls& calls) : state_(state), calls_(calls) {}

  void observe(Instant now);
  /// Without a leader: until when a call that requires one waits for it. That is the first election timeout after a
  /// known leader was lost, so that a quick election goes unnoticed. The call is answered before its `deadline`.
  Instant awaits_until(Instant now, Instant deadline) const;
  /// The stream is refused at `until`, unless a leader is known before.
  void await(RequestId stream, Instant until) { awaiting_.emplace(until, stream); }
  /// Ends the streams that require a leader once none has been known for three election timeouts (etcd: Every call).
  void end_leaderless_streams(Instant now, Effects& effects);
  void on_replaced() {}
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
  std::optional<Instant> lost_at_;
  std::set<std::pair<Instant, RequestId>> awaiting_;
  METASTORE_FIELDS(leader_, led_since_, leaderless_since_, lost_at_, awaiting_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MEMBERS_LEADER_OBSERVER_H_
