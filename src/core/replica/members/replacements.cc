#include "core/replica/members/replacements.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/kv/command.h"
#include "core/raft/quorum.h"
#include "core/replica/stored/member_id.h"

namespace metastore {
namespace {

constexpr Duration between_progress_lines = Duration::seconds(5);

}  // namespace

void Replacements::on_asked(Instant now, const RejoinAsked& asked) {
  if (asked.member == state_.config.member) return ask_leader(now);
  const Member* const member = state_.members.find(asked.member);
  const RejoinVerdict verdict = member == nullptr ? RejoinVerdict::no_leader : judge(now, asked, *member);
  state_.send(asked.member, RejoinReply{verdict, asked.data_id});
  if (verdict != RejoinVerdict::proposed) return;
  if (member->data_id.is_known()) return replace(now, *member, asked.data_id);
  // The member has never run. From this entry on, a process with another data id does not pass for it.
  const kv::MemberAttributes noted{member->id, member->name, {}, asked.data_id};
  noted_at_ = state_.propose_as_leader(now, kv::encode_member_attributes(state_.next_proposal_id(), noted));
}

void Replacements::ask_leader(Instant now) {
  is_damaged_ = true;
  const ReplacementRequest request{state_.raft.term()};
  if (state_.is_leader()) return on_request(now, state_.config.member, request);
  if (state_.has_leader()) state_.send(state_.raft.leader(), request);
}

void Replacements::on_request(Instant now, MemberId from, const ReplacementRequest& request) {
  const Member* const member = state_.members.find(from);
  if (member == nullptr || !state_.is_leader() || request.term != state_.raft.term() || !is_table_current()) return;
  if (judge_removal(now, *member) == RejoinVerdict::unstarted_member) return report_unstarted(now, from);
  if (judge_removal(now, *member) == RejoinVerdict::proposed) replace(now, *member, DataId::not_drawn_yet());
}

void Replacements::report_unstarted(Instant now, MemberId damaged) {
  if (now < reports_at_) return;
  reports_at_ = now + between_progress_lines;
  for (const auto& [id, member] : state_.members.all()) {
    if (member.data_id.is_known()) continue;
    state_.raft_output.log_lines.push_back(
        {LogLevel::warn,
         "a member that has never started blocks a replacement; start it, or remove it",
         {{"member-id", raft::describe(id)}, {"damaged-member-id", raft::describe(damaged)}}});
  }
}

void Replacements::replace(Instant now, const Member& member, DataId data_id) {
  const std::string salt = std::to_string(member.id.value()) + " " + std::to_string(data_id.value());
  const Member successor{.id = member_id(member.peer_urls, salt),
                         .name = member.name,
                         .peer_urls = member.peer_urls,
                         .is_learner = member.is_learner && !state_.members.is_successor(member.id),
                         .data_id = data_id};
  propose(now, {MembershipChange::Kind::remove, {.id = member.id}, successor});
}

RejoinVerdict Replacements::judge(Instant now, const RejoinAsked& asked, const Member& member) const {
  using enum RejoinVerdict;
  const bool is_new = !member.data_id.is_known();
  if (is_new && is_second_voter(member.id)) return has_acknowledged(member.id) ? other_change : join;
  if (member.data_id == asked.data_id) return judge_first_start(member);
  if (!state_.is_leader()) return no_leader;
  if (asked.is_member_connected) return member_answers;
  if (!is_table_current()) return other_change;
  return is_new ? proposed : judge_removal(now, member);
}

RejoinVerdict Replacements::judge_removal(Instant now, const Member& member) const {
  using enum RejoinVerdict;
  if (!state_.config.replaces_members) return leader_lacks_flag;
  // A member of etcd counts as not started until it is converted.
  const bool have_others_started = std::ranges::all_of(state_.members.all(), [&](const auto& entry) {
    return entry.first == member.id || entry.second.data_id.is_drawn();
  });
  if (!have_others_started || state_.members.is_provisional()) return unstarted_member;
  if (state_.members.replacement() && !state_.members.is_successor(member.id)) return other_change;
  if (!has_learners_place(member)) return no_learners_place;
  return has_majority_without(now, member.id) ? proposed : no_majority;
}

RejoinVerdict Replacements::judge_first_start(const Member& member) const {
  using enum RejoinVerdict;
  if (!member.version.empty() || has_acknowledged(member.id)) return data_id_was_used;
  if (state_.is_leader()) return is_table_current() ? join : other_change;
  // A founder may be needed to elect the first leader.
  return state_.has_leader() || member.is_learner ? no_leader : join;
}

bool Replacements::has_acknowledged(MemberId member) const {
  return std::ranges::any_of(state_.raft.peers(), [member](const raft::PeerStatus& peer) {
    return peer.id == member && peer.match_index != LogIndex();
  });
}

bool Replacements::is_table_current() const {
  return changes_.can_judge() && state_.applied_index >= std::min(noted_at_, state_.raft.last_index()) &&
         state_.has_applied_current_term();
}

bool Replacements::is_second_voter(MemberId member) const {
  const raft::Raft& raft = state_.raft;
  const std::vector<MemberId>& voters = raft.conf_state().voters;
  if (voters.size() != 2 || !std::ranges::contains(voters, member) ||
      !std::ranges::contains(voters, state_.config.member) || state_.applied_index < raft.compacted_index())
    return false;
  // An uncommitted change of the voters may be undone, and the former voters have quorums without this member.
  const auto keeps_role = [&](const auto& entry) {
    return !entry.second.is_learner == std::ranges::contains(voters, entry.first);
  };
  if (!std::ranges::all_of(state_.members.all(), keeps_role) || state_.members.find(state_.config.member) == nullptr)
    return false;
  for (LogIndex index = state_.applied_index.next(); index <= raft.last_index(); index = index.next()) {
    const auto command = kv::decode_command(raft.entry(index).data.view());
    const auto* published = command ? get_if<kv::MemberAttributes>(&command->body) : nullptr;
    if (published != nullptr && published->member == member) return false;
  }
  return true;
}

bool Replacements::has_majority_without(Instant now, MemberId member) const {
  const std::vector<MemberId>& voters = state_.raft.conf_state().voters;
  const auto answering = std::ranges::count_if(state_.raft.peers(), [&](const raft::PeerStatus& peer) {
    return peer.id != member && std::ranges::contains(voters, peer.id) && changes_.is_connected(peer.id, now) &&
           peer.match_index != LogIndex() && now < peer.heard + state_.config.election_timeout;
  });
  const int self = member == state_.config.member ? 0 : 1;
  return (answering + self) * 2 > std::ssize(voters);
}

bool Replacements::has_learners_place(const Member& member) const {
  return member.is_learner || state_.raft.conf_state().learners.size() < state_.config.max_learners;
}

void Replacements::propose(Instant now, const MembershipChange& change) {
  Bytes entry = encode(change, state_.next_proposal_id());
  ASSERT(state_.raft.propose(now, raft::EntryType::conf_change, std::move(entry), state_.raft_output).ok());
}

void Replacements::run(Instant now, Effects& effects) {
  const std::optional<Replacement>& replacement = state_.members.replacement();
  if (!replacement || !changes_.can_judge()) return;
  const MemberId id = replacement->successor.id;
  // A snapshot for the successor could meet the damage, which would stop a voter that the quorum needs now. The next
  // leader may be damaged too, so each member gives way only once.
  if (is_damaged_ && std::exchange(transferred_for_, id) != id) return transfers_.begin_to_best_voter(now);
  if (state_.members.lacks_successor()) {
    const kv::Alarm alarm{kv::AlarmType::corrupt, replacement->former};
    if (state_.applier->alarms().is_raised(alarm)) {
      state_.propose_as_leader(now, kv::encode_alarm(state_.next_proposal_id(), alarm, kv::AlarmAction::deactivate));
    }
    Member successor = replacement->successor;
    // Its data id is noted once its process answers.
    if (!successor.data_id.is_drawn()) successor.data_id = {};
    return propose(now, {MembershipChange::Kind::add_learner, successor});
  }
  // It publishes its version once it has applied the log.
  const bool has_state = !state_.members.find(id)->version.empty();
  const MembershipChange promotion{MembershipChange::Kind::promote, {.id = id}};
  if (has_state && changes_.is_connected(id, now) && changes_.is_caught_up(id) &&
      !needs_both_voters(state_.members, promotion))
    return propose(now, promotion);
  report_progress(now, id, effects);
}

void Replacements::report_progress(Instant now, MemberId successor, Effects& effects) {
  if (now < reports_at_) return;
  reports_at_ = now + between_progress_lines;
  const std::vector<raft::PeerStatus> peers = state_.raft.peers();
  const raft::PeerStatus& peer = *std::ranges::find(peers, successor, &raft::PeerStatus::id);
  const char* const status = !changes_.is_connected(successor, now) ? "not connected"
                             : peer.is_snapshotted                  ? "receives a snapshot"
                                                                    : "receives entries";
  effects.log_lines.push_back({LogLevel::info,
                               "waiting for a successor to catch up",
                               {{"member-id", raft::describe(successor)},
                                {"status", std::string(status)},
                                {"lag-entries", state_.raft.last_index().value() - peer.match_index.value()}}});
}

}  // namespace metastore
