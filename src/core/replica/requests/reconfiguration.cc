#include "core/replica/requests/reconfiguration.h"

#include <algorithm>
#include <vector>

#include "core/base/assert.h"
#include "core/kv/authorization.h"
#include "core/replica/requests/responses.h"

namespace metastore {
namespace {

LogLine line_of(const MembershipChange& change) {
  LogLine line{LogLevel::info, "added member", {{"member-id", raft::describe(change.member.id)}}};
  switch (change.kind) {
    case MembershipChange::Kind::add:
      break;
    case MembershipChange::Kind::add_learner:
      line.message = "added learner";
      break;
    case MembershipChange::Kind::promote:
      line.message = "promoted member";
      break;
    case MembershipChange::Kind::remove:
      line.message = "removed member";
      break;
    case MembershipChange::Kind::update:
      line.message = "updated member";
      break;
  }
  for (const std::string& url : change.member.peer_urls) line.fields.push_back({"peer-url", url});
  return line;
}

}  // namespace

bool Reconfiguration::is_connected(MemberId peer, Instant since) const {
  const auto found = connections_.since.find(peer);
  return peer == connections_.self || (found != connections_.since.end() && found->second <= since);
}

std::optional<ErrorCode> Reconfiguration::unsafe(Instant now, const MembershipChange& change) const {
  // Only the leader can judge a promotion.
  if (!state_.config.strict_reconfig_check || change.kind == MembershipChange::Kind::promote) return std::nullopt;
  const Duration settling = Duration::milliseconds(static_cast<std::int64_t>(state_.config.limits.peer_settled_ms));
  if (leaves_too_few_started(state_.members, change)) return ErrorCode::not_enough_started;
  if (leaves_too_few_connected(state_.members, change, connections_, now - settling)) return ErrorCode::unhealthy;
  return std::nullopt;
}

std::optional<ErrorCode> Reconfiguration::forbidden(BytesView command) const {
  const std::optional<MembershipChange> decoded = decode_membership_change(command);
  if (!decoded.has_value()) return ErrorCode::undecodable;
  const MembershipChange& change = *decoded;
  // Only the leader begins a replacement.
  if (change.successor) return ErrorCode::undecodable;
  // A change counts before it is applied, so the leader judges its caller. All kinds of changes need the same rank.
  const kv::MemberRemoveRequest request{change.member.id};
  if (const auto denial = kv::denial(state_.accounts(), state_.lessor(), kv::caller_of(command), request))
    return denial;
  if (const auto found = objection(state_.members, change, state_.config.max_learners)) return found;
  if (change.kind == MembershipChange::Kind::promote && !is_caught_up(change.member.id)) {
    return ErrorCode::learner_not_ready;
  }
  if (needs_both_voters(state_.members, change)) return ErrorCode::not_enough_started;
  if (state_.config.strict_reconfig_check && leaves_too_few_started(state_.members, change)) {
    return ErrorCode::not_enough_started;
  }
  return std::nullopt;
}

bool Reconfiguration::is_caught_up(MemberId learner) const {
  const std::vector<raft::PeerStatus> peers = state_.raft.peers();
  const auto found =
      std::find_if(peers.begin(), peers.end(), [learner](const raft::PeerStatus& peer) { return peer.id == learner; });
  // As in etcd, the learner must hold nine tenths of the entries that it can get. It must also get the rest in a
  // moment.
  return found != peers.end() && found->is_caught_up &&
         found->match_index.value() >= state_.raft.commit_index().value() / 10 * 9;
}

std::optional<Bytes> Reconfiguration::apply(const raft::Entry& entry, std::optional<Waiting::Key> key,
                                            Effects& effects) {
  const std::optional<Replacement> before = state_.members.replacement();
  const MembershipChange change = state_.members.apply_conf_change(entry);
  effects.log_lines.push_back(line_of(change));
  if (const std::optional<Replacement>& after = state_.members.replacement(); after != before) {
    const bool is_done = before && state_.members.find(before->successor.id) != nullptr;
    const Replacement& named = after ? *after : *before;
    effects.log_lines.push_back({LogLevel::info,
                                 after     ? "replacing a member"
                                 : is_done ? "replaced a member"
                                           : "gave up replacing a member",
                                 {{"name", named.successor.name},
                                  {"former-member-id", raft::describe(named.former)},
                                  {"member-id", raft::describe(named.successor.id)}}});
  }
  if (change.kind == MembershipChange::Kind::remove) on_disconnected(change.member.id);
  if (!key.has_value()) return std::nullopt;
  if (change.kind == MembershipChange::Kind::update) return members_response(state_.header(), state_.members);
  const bool is_addition =
      change.kind == MembershipChange::Kind::add || change.kind == MembershipChange::Kind::add_learner;
  calls_.answer(*key,
                is_addition ? member_add_response(state_.header(), state_.members, change.member.id)
                            : members_response(state_.header(), state_.members),
                effects);
  return std::nullopt;
}

void Reconfiguration::report_missing_majority(Instant now, Effects& effects) {
  if (!state_.members.is_provisional() || state_.has_leader()) return;
  const std::vector<MemberId>& voters = state_.raft.conf_state().voters;
  const auto moved =
      static_cast<std::uint64_t>(std::ranges::count_if(voters, [&](MemberId id) { return is_connected(id, now); }));
  const std::uint64_t needed = voters.size() / 2 + 1;
  if (moved >= needed || (moved == reported_moved_ && now < reports_again_at_)) return;
  reported_moved_ = moved;
  reports_again_at_ = now + Duration::seconds(30);
  const std::string status = std::to_string(moved) + " of " + std::to_string(voters.size()) + " members " +
                             (moved == 1 ? "runs" : "run") + " MetaStore; " + std::to_string(needed) +
                             (needed == 1 ? " is" : " are") + " needed";
  effects.log_lines.push_back({LogLevel::info, "waiting for more members to leave etcd", {{"status", status}}});
}

void Reconfiguration::check_invariants() const {
  // Raft uses a configuration as soon as its entry is in the log, and a snapshot's before the snapshot is installed.
  // The member table follows later.
  if (state_.applied_index < state_.raft.conf_index()) return;
  std::vector<MemberId> voters;
  std::vector<MemberId> learners;
  for (const auto& [id, member] : state_.members.all()) (member.is_learner ? learners : voters).push_back(id);
  ASSERT(voters == state_.raft.conf_state().voters);
  ASSERT(learners == state_.raft.conf_state().learners);
}

}  // namespace metastore
