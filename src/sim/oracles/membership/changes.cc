#include "sim/oracles/membership/changes.h"

#include <algorithm>
#include <string>

namespace metastore::sim {
namespace {

std::string_view text(ChangeAnswer answer) {
  switch (answer) {
    case ChangeAnswer::done:
      return "done";
    case ChangeAnswer::not_enough_started:
      return "refused because too few voters have started";
    case ChangeAnswer::unhealthy:
      return "refused because too few voters are connected";
    case ChangeAnswer::otherwise:
      break;
  }
  return "refused otherwise";
}

constexpr std::size_t quorum_of(std::size_t voters) { return voters / 2 + 1; }

/// Counts voters only.
template <typename Condition>
std::size_t count(const std::vector<MemberSeen>& members, Condition&& condition) {
  return static_cast<std::size_t>(std::count_if(members.begin(), members.end(), [&condition](const MemberSeen& member) {
    return !member.is_learner && condition(member);
  }));
}

/// One of two voters could start again after a wipe, so the other one must stay in every quorum.
bool is_one_of_two_unknown(const std::vector<MemberSeen>& members, MemberId removed) {
  return count(members, [](const MemberSeen&) { return true; }) == 2 &&
         count(members, [removed](const MemberSeen& member) { return !member.has_data_id && member.id != removed; }) >
             0;
}

}  // namespace

bool ChangeOracle::is_there(Instant now, MemberId member) const {
  const auto found = connected_.find(member);
  return member == self_ || (found != connected_.end() && now - found->second >= settling_);
}

void ChangeOracle::on_addition(Instant now, std::uint64_t turn, RequestId id, bool is_learner,
                               const std::vector<MemberSeen>& members) {
  const std::size_t voters = count(members, [](const MemberSeen&) { return true; });
  const std::size_t started = count(members, [](const MemberSeen& member) { return member.has_started; });
  const std::size_t there = count(members, [&](const MemberSeen& member) { return is_there(now, member.id); });
  ChangeAnswer due = ChangeAnswer::done;
  // An only voter may always get a second one. A member whose table is still empty cannot decide.
  if (voters > 1 && there < quorum_of(voters + 1)) due = ChangeAnswer::unhealthy;
  if (!is_learner && started < quorum_of(voters + 1) && !(voters == 1 && started == 1)) {
    due = ChangeAnswer::not_enough_started;
  }
  asked_[id] = {turn, due, !is_learner && is_one_of_two_unknown(members, MemberId())};
}

void ChangeOracle::on_removal(Instant now, std::uint64_t turn, RequestId id, MemberId target,
                              const std::vector<MemberSeen>& members) {
  const auto named =
      std::find_if(members.begin(), members.end(), [target](const MemberSeen& member) { return member.id == target; });
  const auto stays = [target](const MemberSeen& member) { return member.id != target; };
  const std::size_t voters = count(members, stays);
  const std::size_t started =
      count(members, [&stays](const MemberSeen& member) { return stays(member) && member.has_started; });
  const std::size_t there = count(members, [&](const MemberSeen& member) { return is_there(now, member.id); });
  const bool is_known = named != members.end();
  ChangeAnswer due = ChangeAnswer::done;
  // Removing a learner or a disconnected member costs no vote. For any other member, one connected voter is subtracted,
  // even if the target has not been connected for long enough to count.
  const bool is_missed = is_known && !named->is_learner && (target == self_ || connected_.contains(target));
  if (is_missed && there < quorum_of(voters) + 1) due = ChangeAnswer::unhealthy;
  if (!(is_known && named->is_learner) && started < quorum_of(voters)) due = ChangeAnswer::not_enough_started;
  asked_[id] = {turn, due, is_known && !named->is_learner && is_one_of_two_unknown(members, target)};
}

std::optional<Violation> ChangeOracle::on_answered(Instant now, std::uint64_t turn, RequestId id, ChangeAnswer answer) {
  const auto asked = asked_.extract(id);
  // The leader may refuse the change later by a newer table. A change that was refused for another reason was not made.
  if (asked.empty() || answer == ChangeAnswer::otherwise) return std::nullopt;
  const ChangeAnswer due = asked.mapped().due;
  const bool may_be_of_leader = asked.mapped().turn != turn || asked.mapped().needs_both_voters;
  if (may_be_of_leader && answer == ChangeAnswer::not_enough_started) return std::nullopt;
  ++checked_;
  if (answer == due) return std::nullopt;
  return Violation{
      Oracle::keeps_quorum, now,
      "a change of members is " + std::string(text(answer)) + ", but it must be " + std::string(text(due))};
}

}  // namespace metastore::sim
