#include "core/replica/members/leader_observer.h"

#include <algorithm>

namespace metastore {

void LeaderObserver::observe(Instant now) {
  const MemberId leader = state_.raft.leader();
  if (leader == leader_) return;
  leader_ = leader;
  if (leader == MemberId()) {
    lost_at_ = now;
    return;
  }
  ++state_.counts.leader_changes;
  led_since_ = now;
}

Instant LeaderObserver::awaits_until(Instant now, Instant deadline) const {
  // The leader may have been lost in this turn.
  const std::optional<Instant> lost_at = leader_ != MemberId() ? now : lost_at_;
  if (!lost_at.has_value()) return now;
  const Instant until = *lost_at + state_.config.election_timeout;
  return deadline == Instant::never() ? until : std::min(until, deadline - state_.config.heartbeat_interval / 2);
}

void LeaderObserver::end_leaderless_streams(Instant now, Effects& effects) {
  if (state_.has_leader()) {
    leaderless_since_.reset();
    awaiting_.clear();
    return;
  }
  if (!leaderless_since_.has_value()) leaderless_since_ = now;
  while (!awaiting_.empty() && awaiting_.begin()->first <= now) {
    const RequestId stream = awaiting_.extract(awaiting_.begin()).value().second;
    if (calls_.streams.find(stream).has_value()) calls_.end_stream(stream, ErrorCode::no_leader, effects);
  }
  if (now < wake_at(now)) return;
  while (!calls_.streams.requiring_leader().empty()) {
    calls_.end_stream(*calls_.streams.requiring_leader().begin(), ErrorCode::no_leader, effects);
  }
}

Instant LeaderObserver::wake_at(Instant) const {
  if (!leaderless_since_.has_value() || calls_.streams.requiring_leader().empty()) return Instant::never();
  const Instant all_end_at = *leaderless_since_ + state_.config.election_timeout * 3;
  return awaiting_.empty() ? all_end_at : std::min(all_end_at, awaiting_.begin()->first);
}

}  // namespace metastore
