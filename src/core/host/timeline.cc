#include "core/host/timeline.h"

#include <algorithm>
#include <iterator>

namespace metastore {

void Timeline::record(const Milestones& turn) {
  led_since_ = turn.has_leader ? std::min(led_since_, turn.at) : Instant::never();
  if (turn.at < merges_until_ && !turns_.empty()) {
    turns_.back() = turn;
    return;
  }
  merges_until_ = turn.at + Duration::milliseconds(1);
  if (turns_.size() == turns_max) turns_.pop_front();
  turns_.push_back(turn);
}

port::Waits Timeline::waits(port::Awaited awaited, Instant began, Instant now) const {
  port::Waits waits;
  Instant at = began;
  const auto spend = [&](Duration& stage, Instant until) {
    until = std::clamp(until, at, now);
    stage = stage + (until - at);
    at = until;
  };
  // A new leader gets all calls anew, so their earlier progress is lost.
  if (awaited != port::Awaited::nothing) spend(waits.leader, led_since_);
  const auto first = std::ranges::lower_bound(turns_, at, {}, &Milestones::at);
  spend(waits.queue, first == turns_.end() ? now : first->at);
  if (first == turns_.end()) return waits;
  const auto when = [&](std::uint64_t Milestones::* milestone, std::uint64_t reaches) {
    const auto turn = std::ranges::lower_bound(first, turns_.end(), reaches, {}, milestone);
    return turn == turns_.end() ? now : turn->at;
  };
  if (awaited == port::Awaited::round) {
    spend(waits.quorum, when(&Milestones::confirmed, first->begun));
    spend(waits.apply, when(&Milestones::ready, first->begun));
  } else if (awaited != port::Awaited::nothing) {
    // The call's own entry is not known, but one that has travelled with it.
    std::uint64_t index = first->appended + (first->is_leader ? 0 : 1);
    const bool is_applied = awaited == port::Awaited::applied_entry;
    if (is_applied && turns_.size() > 1) index = std::max(index, std::prev(turns_.end(), 2)->applied + 1);
    if (is_applied) index = std::min(index, turns_.back().applied);
    const Instant committed = when(&Milestones::committed, index);
    spend(first->is_leader ? waits.queue : waits.leader, when(&Milestones::appended, index));
    spend(waits.disk, std::min(when(&Milestones::persisted, index), committed));
    spend(waits.quorum, committed);
    spend(waits.apply, is_applied ? now : when(&Milestones::applied, index));
  }
  spend(waits.answer, now);
  return waits;
}

}  // namespace metastore
