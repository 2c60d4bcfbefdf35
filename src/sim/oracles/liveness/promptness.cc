#include "sim/oracles/liveness/promptness.h"

#include <string>

#include "core/base/text.h"

namespace metastore::sim {

void PromptnessOracle::Call::excuse_until(Instant until) {
  if (until > since) *this = {need, arrived, until};
}

void PromptnessOracle::on_rejected(Instant now) {
  log_since_ = now;
  if (now <= reordered_at_ + terms_.recovery()) settled_at_ = now + terms_.recovery();
}

bool PromptnessOracle::is_due(Instant now, Instant disturbed_at) {
  settled_at_ = std::max(settled_at_, disturbed_at + terms_.recovery());
  const Instant overdue = now - terms_.response();
  bool is_any = is_log_due(now);
  for (auto& [member, asked] : members_) {
    for (auto& [id, call] : asked.calls) {
      if (call.need != Need::nothing) call.excuse_until(settled_at_);
      if (call.is_proposal()) call.excuse_until(asked.proposed_at);
      is_any = is_any || call.since < overdue;
    }
  }
  return is_any;
}

const RunningMember* PromptnessOracle::serving_leader(const RunningMember& member,
                                                      const std::vector<RunningMember>& running) {
  const auto leader = std::ranges::find(running, member.leader, &RunningMember::id);
  if (leader == running.end() || !leader->serves || !leader->is_settled || !member.is_able) return nullptr;
  const auto follows = [&](const RunningMember& one) {
    return one.id == leader->id ||
           (one.leader == leader->id && one.is_able && one.is_settled && leader->followers.contains(one.id) &&
            one.speaks_to.contains(leader->id) && leader->speaks_to.contains(one.id));
  };
  const auto votes = [&](const RunningMember& one) {
    return follows(one) && std::ranges::contains(leader->voters, one.id);
  };
  return follows(member) && std::ranges::count_if(running, votes) * 2 > std::ssize(leader->voters) ? &*leader : nullptr;
}

bool PromptnessOracle::is_late(Instant now, Call& call, const RunningMember& member,
                               const RunningMember* leader) const {
  call.excuse_until(member.busy_at);
  if (call.need == Need::nothing) return now > call.since + terms_.response();
  if (leader == nullptr) {
    call.excuse_until(now + terms_.recovery());
    return false;
  }
  if (call.need == Need::rewrite) call.excuse_until(member.engine_busy_at);
  if (call.need == Need::renewal) call.excuse_until(leader->busy_at);
  if (now <= call.since + terms_.response()) return false;
  if (call.rounds == (call.need >= Need::entries ? 3 : 1)) return true;
  if (!call.target) call.target = leader->last_index;
  if (std::min(member.applied_index, leader->applied_index) >= *call.target)
    call = {call.need, call.arrived, now, call.rounds + 1};
  return false;
}

bool PromptnessOracle::is_in_doubt(const Asked& asked, const Call& call) const {
  // A write beyond the quota waits for the proposal of the alarm, which can be a request timeout older.
  const Instant from = call.arrived - Duration::seconds(6) - terms_.election_timeout * 2;
  const bool may_lack_message = std::max(settled_at_, reordered_at_) >= from;
  return call.is_proposal() && (asked.installed_at >= from || (asked.refused_at >= from && may_lack_message));
}

std::optional<Violation> PromptnessOracle::check_log(Instant now, const std::vector<RunningMember>& running) {
  LogIndex last;
  for (const RunningMember& member : running) {
    // A follower delays its acknowledgements while its engine is behind.
    log_since_ = std::max({log_since_, member.busy_at, member.engine_busy_at});
    if (!member.is_able || !member.is_settled) log_since_ = std::max(log_since_, now + terms_.recovery());
    last = std::max(last, member.last_index);
  }
  if (!is_log_due(now)) return std::nullopt;
  bool is_applied = true;
  for (const RunningMember& member : running) {
    is_applied = is_applied && member.applied_index == last;
    const RunningMember* const leader = serving_leader(member, running);
    if (leader == nullptr || member.applied_index >= leader->last_index) continue;
    if (leader->probes && !is_log_due(now - terms_.heartbeat)) return std::nullopt;
    return Violation{Oracle::prompt_responses, now,
                     "member " + hexadecimal(member.id.value()) + " has not applied entry " +
                         std::to_string(member.applied_index.next().value()) + ", and the log has not moved for " +
                         std::to_string((now - log_since_).milliseconds()) + " ms"};
  }
  log_since_ = is_applied ? Instant::never() : now + terms_.recovery();
  return std::nullopt;
}

std::optional<Violation> PromptnessOracle::check(Instant now, const std::vector<RunningMember>& running) {
  for (const RunningMember& member : running) {
    Asked& asked = members_[member.id];
    const RunningMember* const leader = asked.calls.empty() ? nullptr : serving_leader(member, running);
    for (auto& [id, call] : asked.calls) {
      if (!is_late(now, call, member, leader)) continue;
      if (is_in_doubt(asked, call)) {
        ++doubts_;
        continue;
      }
      return Violation{Oracle::prompt_responses, now,
                       "request " + std::to_string(id.value()) + " of member " + hexadecimal(member.id.value()) +
                           " has no response after " + std::to_string((now - call.arrived).milliseconds()) +
                           " ms, and nothing is left to wait for"};
    }
  }
  return is_log_due(now) ? check_log(now, running) : std::nullopt;
}

}  // namespace metastore::sim
