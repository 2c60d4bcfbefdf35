#include "sim/oracles/liveness/service.h"

#include <algorithm>
#include <string>
#include <utility>

namespace metastore::sim {
namespace {

bool reaches(const RunningMember& one, const RunningMember& other) {
  return one.id == other.id || one.speaks_to.contains(other.id);
}

}  // namespace

void ServiceOracle::on_fault(Instant now) {
  last_fault_ = disturbed_at_ = now;
  deadline_ = now + terms_.silent();
  is_announced_ = false;
}

void ServiceOracle::on_delay(Instant now) {
  disturbed_at_ = now;
  if (deadline_ != Instant::never()) on_fault(now);
}

void ServiceOracle::on_power_cut(Instant now) {
  if (std::exchange(leaving_, std::nullopt)) look_at_ = Instant::never();
  on_delay(now);
}

void ServiceOracle::on_started(Instant now, MemberId member) {
  running_.insert(member);
  on_fault(now);
}

void ServiceOracle::on_connection(Instant now, MemberId peer) {
  if (running_.contains(peer)) on_delay(now);
}

void ServiceOracle::on_followed(Instant now, MemberId leader) {
  if (!running_.contains(leader)) on_delay(now);
}

void ServiceOracle::on_message_fault(Instant now) {
  last_message_fault_ = now;
  on_delay(now);
}

void ServiceOracle::on_leader_leaving(Instant now, MemberId leader) {
  on_fault(now);
  leaving_ = leader;
  look_at_ = now;
}

void ServiceOracle::on_catching_up(Instant now) {
  if (deadline_ != Instant::never()) deadline_ = std::max(deadline_, now + terms_.catch_up());
}

void ServiceOracle::on_silence(Instant now, MemberId leader) {
  if (now <= disturbed_at_ + terms_.recovery()) return;
  deserted_ = leader;
  look_at_ = now;
}

std::optional<Violation> ServiceOracle::check_silence(Instant now, const std::vector<RunningMember>& running) {
  const std::optional<MemberId> leader = std::exchange(deserted_, std::nullopt);
  if (!leader) return std::nullopt;
  const View view = look(running);
  if (view.service != Service::missing || !std::ranges::contains(view.quorum, *leader, &RunningMember::id))
    return std::nullopt;
  return Violation{Oracle::no_needless_election, now, "a leader hears no quorum, although no fault has hit one"};
}

void ServiceOracle::on_serving(Instant now) {
  disturbed_at_ = now;
  if (deadline_ != Instant::never()) look_at_ = now;
}

std::optional<Violation> ServiceOracle::check(Instant now, const std::vector<RunningMember>& running) {
  look_at_ = Instant::never();
  if (leaving_) {
    is_announced_ = is_announced(now, *std::exchange(leaving_, std::nullopt), running);
    deadline_ = now + (is_announced_ ? terms_.announced() : terms_.silent());
    return std::nullopt;
  }
  switch (look(running).service) {
    case Service::there:
      ++(is_announced_ ? announced_ : silent_);
      [[fallthrough]];
    case Service::not_owed:
      deadline_ = Instant::never();
      return std::nullopt;
    case Service::unclear:
      on_fault(now);
      return std::nullopt;
    case Service::missing:
      if (last_fault_ < votes_awaited_until_) deadline_ = std::max(deadline_, votes_awaited_until_ + terms_.silent());
      if (now < deadline_) return std::nullopt;
      break;
  }
  const std::string since = std::to_string((now - last_fault_).milliseconds());
  return Violation{Oracle::quorum_serves, now,
                   is_announced_ ? "the leader left " + since + " ms ago, and the next one does not serve yet"
                                 : "a healthy quorum has been without service for " + since + " ms"};
}

bool ServiceOracle::is_announced(Instant now, MemberId leader, std::vector<RunningMember> running) const {
  if (!terms_.is_noticed_by_all()) return false;
  // Lost entries are sent again after an election timeout. Until then, no successor may have all of them.
  const bool is_complete = !last_message_fault_ || now >= *last_message_fault_ + terms_.election_timeout * 2;
  const auto found = std::find_if(running.begin(), running.end(),
                                  [leader](const RunningMember& member) { return member.id == leader; });
  std::optional<RunningMember> leaving;
  if (found != running.end()) {
    leaving = std::move(*found);
    running.erase(found);
  }
  const View view = look(running);
  if (leaving) {
    // A leader that hands over tells its target to campaign, once it hears that the target has all entries. A removed
    // leader tells any voter.
    const MemberId successor = leaving->hands_over_to;
    const auto can_be_told = [&](const RunningMember* member) {
      return leaving->speaks_to.contains(member->id) &&
             (successor == MemberId() || (successor == member->id && member->speaks_to.contains(leader)));
    };
    const auto told = static_cast<std::size_t>(std::count_if(view.quorum.begin(), view.quorum.end(), can_be_told));
    if (!is_complete || !leaving->is_able || told < (successor == MemberId() ? leaving->voters.size() : 1))
      return false;
  }
  return view.service == Service::missing &&
         std::all_of(view.quorum.begin(), view.quorum.end(), [leader](const RunningMember* member) {
           return member->leader == leader && member->is_connected_to_leader;
         });
}

ServiceOracle::View ServiceOracle::look(const std::vector<RunningMember>& running) {
  std::vector<const RunningMember*> electors;
  for (const RunningMember& member : running) {
    if (std::ranges::contains(member.voters, member.id)) electors.push_back(&member);
  }
  for (const RunningMember* one : electors) {
    std::vector<const RunningMember*> group;
    for (const RunningMember* other : electors) {
      if (reaches(*one, *other) != reaches(*other, *one)) return {Service::unclear, {}};
      if (reaches(*one, *other)) group.push_back(other);
    }
    if (group.size() * 2 <= one->voters.size()) continue;
    const auto has_same_group = [&](const RunningMember* member) {
      return std::all_of(electors.begin(), electors.end(),
                         [&](const RunningMember* other) { return reaches(*member, *other) == reaches(*one, *other); });
    };
    const auto may_be_late = [&](const RunningMember* member) {
      const auto is_successor = [&](const RunningMember* other) {
        return other->id == member->hands_over_to && other->may_lead;
      };
      const bool has_successor = std::any_of(group.begin(), group.end(), is_successor);
      return !member->is_able || member->voters != one->voters ||
             (member->hands_over_to != MemberId() && !has_successor);
    };
    // If some members reach each other only through others, the leader may keep changing.
    if (!std::all_of(group.begin(), group.end(), has_same_group)) return {Service::unclear, {}};
    if (std::any_of(group.begin(), group.end(), [](const RunningMember* member) { return member->serves; })) {
      return {Service::there, std::move(group)};
    }
    const bool is_unclear = std::any_of(group.begin(), group.end(), may_be_late);
    return {is_unclear ? Service::unclear : Service::missing, std::move(group)};
  }
  return {};
}

}  // namespace metastore::sim
