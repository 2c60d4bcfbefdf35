#include "sim/oracles/calls/leaderless.h"

#include <algorithm>
#include <string>

namespace metastore::sim {
namespace {

Violation violation(Instant now, RequestId id, const std::string& what) {
  return {Oracle::ends_without_leader, now, "stream " + std::to_string(id.value()) + " " + what};
}

}  // namespace

void LeaderlessOracle::on_boot(Duration election_timeout, Duration heartbeat_interval) {
  election_timeout_ = election_timeout;
  heartbeat_interval_ = heartbeat_interval;
  has_had_leader_ = false;
  waiting_.clear();
  leaderless_since_.reset();
  unconcerned_.clear();
  requiring_.clear();
  to_refuse_.clear();
}

void LeaderlessOracle::on_opened(Instant now, RequestId id, bool requires_leader, bool has_leader, Instant deadline) {
  Instant until = has_had_leader_ ? leaderless_since_.value_or(now) + election_timeout_ : now;
  if (deadline != Instant::never()) until = std::min(until, deadline - heartbeat_interval_ / 2);
  if (requires_leader && !has_leader && now < until) {
    waiting_.emplace(id, until);
  } else {
    (!requires_leader ? unconcerned_ : has_leader ? requiring_ : to_refuse_).insert(id);
  }
}

void LeaderlessOracle::on_closed(RequestId id) {
  unconcerned_.erase(id);
  requiring_.erase(id);
  waiting_.erase(id);
  to_refuse_.erase(id);
}

void LeaderlessOracle::on_turn(Instant now, bool has_leader) {
  if (has_leader) {
    leaderless_since_.reset();
  } else if (!leaderless_since_) {
    leaderless_since_ = now;
  }
  has_had_leader_ = has_had_leader_ || has_leader;
  if (has_leader) saved_ += waiting_.size();
  std::erase_if(waiting_, [&](const auto& stream) {
    return has_leader ? requiring_.insert(stream.first).second
                      : stream.second <= now && to_refuse_.insert(stream.first).second;
  });
}

Instant LeaderlessOracle::due() const {
  return leaderless_since_ ? *leaderless_since_ + election_timeout_ * 3 : Instant::never();
}

std::optional<Violation> LeaderlessOracle::on_ended(Instant now, RequestId id, bool is_for_want_of_leader) {
  const bool is_unconcerned = unconcerned_.contains(id);
  const bool is_requiring = requiring_.contains(id);
  const bool is_waiting = waiting_.contains(id);
  const bool is_to_refuse = to_refuse_.contains(id);
  on_closed(id);
  if (!is_for_want_of_leader) return std::nullopt;
  if (is_unconcerned) return violation(now, id, "ends for lack of a leader, although it does not require one");
  if (is_waiting) return violation(now, id, "is refused, although an election may still give it a leader");
  if (is_requiring && now < due()) return violation(now, id, "ends for lack of a leader too early");
  if (is_requiring) ++ended_;
  if (is_to_refuse) ++refused_;
  return std::nullopt;
}

std::optional<Violation> LeaderlessOracle::on_turn_over(Instant now, Instant wake_at) const {
  if (!to_refuse_.empty())
    return violation(now, *to_refuse_.begin(), "requires a leader and stays open, although none is known");
  for (const auto& [id, until] : waiting_) {
    if (until < wake_at)
      return violation(now, id, "must be refused before the time at which the member wants to wake up");
  }
  if (requiring_.empty()) return std::nullopt;
  if (due() <= now)
    return violation(now, *requiring_.begin(),
                     "requires a leader and stays open, although none has been known for too long");
  if (due() < wake_at)
    return violation(now, *requiring_.begin(), "must end before the time at which the member wants to wake up");
  return std::nullopt;
}

}  // namespace metastore::sim
