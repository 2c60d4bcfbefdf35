#include "sim/oracles/raft/raft_observer.h"

#include <algorithm>
#include <optional>

#include "core/base/crc32c.h"
#include "core/kv/request.h"
#include "core/replica/stored/conf_change.h"

namespace metastore::sim {
namespace {

/// The answer to a request for a leader transfer. Empty for errors that any request can get.
std::optional<MoveAnswer> move_answer_of(const Reply& reply) {
  const auto* error = get_if<ErrorCode>(&reply.result);
  if (error == nullptr) return MoveAnswer::moved;
  switch (*error) {
    case ErrorCode::not_leader:
      return MoveAnswer::not_leader;
    case ErrorCode::bad_leader_transferee:
      return MoveAnswer::bad_target;
    case ErrorCode::transfer_timeout:
      return MoveAnswer::gave_up;
    case ErrorCode::timeout:
    case ErrorCode::deadline_exceeded:
      return MoveAnswer::too_late;
    default:
      return std::nullopt;
  }
}

/// The term that the sender of `message` must lead; empty if any member may send it.
std::optional<Term> term_led_by(const PeerMessage& message) {
  if (const auto* append = get_if<raft::AppendRequest>(&message)) return append->term;
  if (const auto* order = get_if<raft::TimeoutNow>(&message)) return order->term;
  if (const auto* offer = get_if<raft::SnapshotOffer>(&message)) return offer->term;
  if (const auto* part = get_if<SnapshotPart>(&message)) return part->term;
  return std::nullopt;
}

}  // namespace

void RaftObserver::on_booted() {
  committed_ = LogIndex();
  if (!subject_.is_on_own_disk) return;
  const raft::Raft& raft = subject_.replica().raft();
  const LogIndex compacted = raft.compacted_index();
  DurableLogs& durable_logs = oracles_.durable_logs;
  durable_logs.on_boot(subject_.id, compacted, raft.mark_at(compacted).term);
  for (LogIndex index = compacted.next(); index <= raft.last_index(); index = index.next()) {
    durable_logs.on_found(subject_.id, index, raft.entry(index).term);
  }
}

void RaftObserver::on_input(const Input& input) {
  const auto* request = get_if<ClientRequest>(&input.event);
  kv::MoveLeaderRequest move;
  if (request != nullptr && request->method == kv::Method::move_leader && kv::read(request->message.view(), move)) {
    oracles_.elections.on_move_asked(input.now, subject_.id, request->id, move.target);
  }
  if (const auto* envelope = get_if<Envelope>(&input.event)) {
    const auto* reply = get_if<raft::AppendReply>(&envelope->message);
    if (reply == nullptr || reply->accepted) return;
    const raft::Raft& raft = subject_.replica().raft();
    if (raft.role() == raft::Role::leader && reply->rejected_index <= raft.floor_index())
      rejections_.insert_or_assign(envelope->from, *reply);
  }
  const auto* written = get_if<LogWritten>(&input.event);
  if (written != nullptr && subject_.is_on_own_disk) oracles_.durable_logs.on_written(subject_.id, written->id);
}

void RaftObserver::on_turn(const ReplicaStatus& status, const Effects& effects) {
  check_elections(status, effects);
  check_commits(status);
  check_moves(status, effects);
}

void RaftObserver::on_turn_over(const ReplicaStatus& status, const Effects& effects) {
  if (!subject_.is_on_own_disk) return;
  DurableLogs& durable_logs = oracles_.durable_logs;
  for (const raft::LogWrite& write : effects.log_writes) {
    for (const raft::Entry& entry : write.append) durable_logs.on_entry(subject_.id, write.id, entry.index, entry.term);
    if (write.mark) durable_logs.on_mark(subject_.id, write.id, write.mark->index, write.mark->term);
  }
  durable_logs.on_committed(subject_.id, status.commit_index);
  LogOracle& logs = oracles_.logs;
  for (const raft::LogWrite& write : effects.log_writes) {
    for (const raft::Entry& entry : write.append) {
      subject_.verdict.take(logs.on_entry(subject_.world.now(), subject_.id, status.term, entry.index, entry.term));
    }
  }
  logs.on_turn(subject_.id, status.term, status.is_leader);
}

void RaftObserver::check_elections(const ReplicaStatus& status, const Effects& effects) {
  const Instant now = subject_.world.now();
  const MemberId self = subject_.id;
  ElectionOracle& elections = oracles_.elections;
  subject_.verdict.take(elections.on_turn(now, self, status.term, status.commit_index, status.is_leader));
  for (const Envelope& envelope : effects.messages) {
    if (const auto led = term_led_by(envelope.message)) subject_.verdict.take(elections.on_order(now, self, *led));
    // A candidate votes for itself. On another disk it wins nothing by that: no peer admits it.
    const auto* asked = get_if<raft::VoteRequest>(&envelope.message);
    if (asked != nullptr && !asked->pre_vote && subject_.is_on_own_disk)
      subject_.verdict.take(elections.on_vote(now, self, asked->term, self));
    const auto* vote = get_if<raft::VoteReply>(&envelope.message);
    if (vote == nullptr || !vote->granted || vote->pre_vote) continue;
    // A member on a wrong disk can hear a clone of a peer. The real peer does not admit it, so its vote reaches no one.
    if (!subject_.is_on_own_disk && subject_.member->peer_link().answering(envelope.to) == nullptr) continue;
    subject_.verdict.take(elections.on_vote(now, self, vote->campaign_term, envelope.to));
  }
  for (const raft::PeerStatus& peer : subject_.replica().peers()) {
    subject_.verdict.take(matches_.on_peer(now, status.term, peer.id, peer.match_index));
    const auto rejection = rejections_.find(peer.id);
    if (rejection == rejections_.end() || rejection->second.term != status.term) continue;
    subject_.verdict.take(MatchOracle::on_rejected(now, peer, rejection->second.rejected_index));
  }
  rejections_.clear();
  for (const raft::LogWrite& write : effects.log_writes) {
    for (const raft::Entry& entry : write.append) {
      const std::uint64_t contents = crc32c_extend(static_cast<std::uint32_t>(entry.type), entry.data.view());
      subject_.verdict.take(elections.on_entry(now, entry.index, entry.term, contents));
      if (!status.is_leader || entry.term != status.term || entry.type != raft::EntryType::conf_change) continue;
      const std::optional<MembershipChange> change = decode_membership_change(entry.data.view());
      if (change->successor) oracles_.replaced.insert(change->member.id);
      if (change->kind != MembershipChange::Kind::promote) continue;
      subject_.verdict.take(
          matches_.on_promotion(now, change->member.id, committed_, subject_.limits.promotion_lag_entries_max));
    }
  }
}

void RaftObserver::check_commits(const ReplicaStatus& status) {
  const raft::Raft& raft = subject_.replica().raft();
  risen_.clear();
  if (status.commit_index > committed_ && status.commit_index == raft.compacted_index()) {
    risen_.push_back(raft.mark_at(status.commit_index).term);
  } else {
    for (LogIndex index = std::max(committed_, raft.compacted_index()); index < status.commit_index;) {
      index = index.next();
      risen_.push_back(raft.entry(index).term);
    }
  }
  committed_ = status.commit_index;
  matches_.on_commit(subject_.world.now(), committed_, subject_.replica().config().election_timeout * 2);
  subject_.verdict.take(
      oracles_.commits.on_turn(subject_.world.now(), subject_.id,
                               {status.term, committed_, risen_, status.is_leader, raft.conf_state().voters}));
}

void RaftObserver::check_moves(const ReplicaStatus& status, const Effects& effects) {
  ElectionOracle& elections = oracles_.elections;
  for (const Reply& reply : effects.replies) {
    const std::optional<MoveAnswer> answer = move_answer_of(reply);
    const std::optional<MemberId> target = elections.move_of(subject_.id, reply.id);
    if (!answer || !target) continue;
    const std::vector<MemberId>& voters = subject_.replica().raft().conf_state().voters;
    const bool is_voter = std::ranges::contains(voters, *target);
    subject_.verdict.take(
        elections.on_move_answered(subject_.loop->now(), subject_.id, reply.id, *answer,
                                   {status.leader, is_voter, subject_.replica().config().election_timeout}));
  }
}

}  // namespace metastore::sim
