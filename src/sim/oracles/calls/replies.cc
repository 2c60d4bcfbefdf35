#include "sim/oracles/calls/replies.h"

#include <algorithm>
#include <string>

namespace metastore::sim {

std::optional<Violation> ReplyOracle::on_request(Instant now, RequestId id, Instant deadline) {
  const Instant due = (deadline == Instant::never() ? now : std::max(now, deadline)) + patience_;
  if (!waiting_.emplace(id, due).second) {
    return Violation{Oracle::one_reply, now, "request " + std::to_string(id.value()) + " came twice"};
  }
  due_.emplace(due, id);
  waiting_max_ = std::max(waiting_max_, waiting_.size());
  return std::nullopt;
}

std::optional<Violation> ReplyOracle::on_reply(Instant now, RequestId id) {
  const auto found = waiting_.find(id);
  if (found == waiting_.end()) {
    return Violation{Oracle::one_reply, now,
                     "request " + std::to_string(id.value()) + " was answered twice, or never asked"};
  }
  due_.erase({found->second, id});
  waiting_.erase(found);
  ++checked_;
  return std::nullopt;
}

std::optional<Violation> ReplyOracle::on_turn(Instant now) const {
  if (!due_.empty() && due_.begin()->first < now) {
    return Violation{Oracle::one_reply, now,
                     "request " + std::to_string(due_.begin()->second.value()) + " has no reply in time"};
  }
  // A turn steps all waiting inputs before it answers, so only the requests that wait at its end count. Reads may wait
  // twice: before they begin, and between their slices.
  const std::uint64_t allowed = limits_.proposals_pending_max + 2 * limits_.reads_pending_max;
  if (waiting_.size() > allowed) {
    return Violation{Oracle::within_limits, now,
                     std::to_string(waiting_.size()) + " requests wait, the limits allow " + std::to_string(allowed)};
  }
  return std::nullopt;
}

void ReplyOracle::on_closed(RequestId id) {
  const auto found = waiting_.find(id);
  if (found == waiting_.end()) return;
  due_.erase({found->second, id});
  waiting_.erase(found);
}

void ReplyOracle::on_paused(Duration length) {
  due_.clear();
  for (auto& [id, due] : waiting_) {
    due = due + length;
    due_.emplace(due, id);
  }
}

void ReplyOracle::on_crash() {
  waiting_.clear();
  due_.clear();
}

}  // namespace metastore::sim
