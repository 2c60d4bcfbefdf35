#include "sim/oracles/liveness/promptness.h"

#include <algorithm>
#include <string>

#include "core/kv/request.h"

namespace metastore::sim {

void PromptnessOracle::Asked::restart(Instant at) {
  since = std::max(since, at);
  target.reset();
}

void PromptnessOracle::excuse(Instant now, MemberId member) {
  members_[member].restart(now + Duration::seconds(6) + terms_.election_timeout * 2);
}

void PromptnessOracle::on_input(Instant now, MemberId member, const Input& input) {
  if (holds_alternative<ImageInstalled>(input.event)) excuse(now, member);
  if (const auto* closed = get_if<StreamClosed>(&input.event)) members_[member].waiting.erase(closed->id);
  const auto* request = get_if<ClientRequest>(&input.event);
  if (request == nullptr) return;
  kv::RangeRequest range;
  const bool is_get =
      request->method == kv::Method::range && kv::read(request->message.view(), range) && range.range.is_single();
  if (request->method != kv::Method::put && !is_get) return;
  Asked& asked = members_[member];
  if (asked.waiting.empty()) asked.restart(now);
  asked.waiting.insert(request->id);
}

void PromptnessOracle::on_turn(Instant now, MemberId member, bool is_leader, const Effects& effects) {
  Asked& asked = members_[member];
  for (const Reply& reply : effects.replies) {
    if (asked.waiting.erase(reply.id) == 0) continue;
    ++answered_;
    // A timeout is no answer.
    const auto* error = get_if<ErrorCode>(&reply.result);
    if (error == nullptr || outcome(*error) == Outcome::refused) asked.restart(now);
  }
  // The oracle calls/whole-responses checks the rest of an answer in parts.
  for (const Chunk& chunk : effects.chunks) {
    if (asked.waiting.erase(chunk.id) > 0) asked.restart(now);
  }
  // A proposal that the log has proved lost is proposed again.
  if (is_leader && !effects.log_writes.empty()) asked.restart(now);
  for (const Envelope& envelope : effects.messages) {
    const auto* forward = get_if<ProposalForward>(&envelope.message);
    if (forward != nullptr && forward->sequence > asked.sequence) {
      asked.sequence = forward->sequence;
      asked.restart(now);
    }
    // The refusal may get lost.
    if (holds_alternative<ProposalRefused>(envelope.message)) excuse(now, envelope.to);
  }
}

Instant PromptnessOracle::due(const Asked& asked, Instant disturbed_at) const {
  if (asked.waiting.empty()) return Instant::never();
  if (asked.target && asked.targeted_at > disturbed_at) return asked.since;
  return std::max(asked.since, disturbed_at) + terms_.election_timeout * 2 + terms_.election();
}

bool PromptnessOracle::is_due(Instant now, Instant disturbed_at) const {
  return std::ranges::any_of(members_, [&](const auto& one) { return due(one.second, disturbed_at) <= now; });
}

std::optional<Violation> PromptnessOracle::check(Instant now, Instant disturbed_at,
                                                 const std::vector<RunningMember>& running) {
  for (auto& [id, asked] : members_) {
    if (now < due(asked, disturbed_at)) continue;
    const auto member = std::ranges::find(running, id, &RunningMember::id);
    const auto leader =
        member == running.end() ? member : std::ranges::find(running, member->leader, &RunningMember::id);
    const bool is_owed =
        leader != running.end() && leader->serves && member->is_able && ServiceOracle::is_served(running) &&
        (leader == member || (member->speaks_to.contains(leader->id) && leader->speaks_to.contains(id)));
    if (!is_owed) {
      asked.restart(now);
      continue;
    }
    if (!asked.target || asked.targeted_at <= disturbed_at) {
      asked.target = leader->last_index;
      asked.targeted_at = now;
    } else if (member->applied_index >= *asked.target) {
      return Violation{Oracle::prompt_responses, now,
                       "request " + std::to_string(asked.waiting.begin()->value()) +
                           " has no answer, although its member has been connected to a serving leader for " +
                           std::to_string((now - disturbed_at).milliseconds()) + " ms"};
    }
    asked.since = now + terms_.heartbeat;
  }
  return std::nullopt;
}

}  // namespace metastore::sim
