#include "sim/oracles/calls/streams.h"

#include <string>

namespace metastore::sim {
namespace {

Violation stream_violation(Instant now, RequestId id, const std::string& what) {
  return {Oracle::within_limits, now, "stream " + std::to_string(id.value()) + " " + what};
}

}  // namespace

void StreamOracle::on_closed(RequestId id) {
  open_.erase(id);
  closed_.insert(id);
}

std::optional<Violation> StreamOracle::on_message(Instant now, RequestId id) const {
  if (open_.contains(id) || closed_.contains(id)) return std::nullopt;
  return stream_violation(now, id, "is sent a message after its end");
}

std::optional<Violation> StreamOracle::on_ended(Instant now, RequestId id, bool is_deadline_exceeded) {
  if (closed_.contains(id)) return std::nullopt;
  const auto ended = open_.extract(id);
  if (ended.empty()) return stream_violation(now, id, "ends twice");
  if (!is_deadline_exceeded) return std::nullopt;
  ++expired_;
  if (now < ended.mapped()) return stream_violation(now, id, "is ended for its deadline too early");
  return std::nullopt;
}

std::optional<Violation> StreamOracle::on_turn_over(Instant now, Instant wake_at) {
  closed_.clear();
  for (const auto& [id, deadline] : open_) {
    if (deadline <= now) return stream_violation(now, id, "is open after its deadline");
    if (deadline < wake_at) return stream_violation(now, id, "has a deadline before the member wants to be woken");
  }
  return std::nullopt;
}

}  // namespace metastore::sim
