// The part of Machine that reports each turn of its member to the checkers.
#include <algorithm>
#include <optional>
#include <variant>

#include "core/base/crc32c.h"
#include "core/kv/command.h"
#include "core/kv/request.h"
#include "core/mvcc/store.h"
#include "core/replica/members/membership_changes.h"
#include "sim/clients/wire.h"
#include "sim/machine.h"
#include "storage/wal_segment.h"

namespace metastore::sim {
namespace {

/// Reading the queues to peers walks over all waiting messages, so it happens only every n-th turn.
constexpr std::uint64_t turns_between_queues = 16;

/// The answer to a request for a leader transfer. Empty for errors that any request can get.
std::optional<MoveAnswer> move_answer_of(const Reply& reply) {
  const auto* error = std::get_if<ErrorCode>(&reply.result);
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
  if (const auto* append = std::get_if<raft::AppendRequest>(&message)) return append->term;
  if (const auto* order = std::get_if<raft::TimeoutNow>(&message)) return order->term;
  if (const auto* offer = std::get_if<raft::SnapshotOffer>(&message)) return offer->term;
  if (const auto* part = std::get_if<SnapshotPart>(&message)) return part->term;
  return std::nullopt;
}

constexpr std::string_view auto_compaction_fact = "starting auto compaction";

Survey survey_of(const mvcc::Store& store, Revision revision, Instant now) {
  Survey survey{.invoked = now, .kvs = {}};
  store.range(mvcc::KeyRange::all(), revision, [&survey](mvcc::Record record) {
    survey.kvs.push_back({.key = std::string(record.key()),
                          .value = std::string(record.value()),
                          .create_revision = record.create_revision().value(),
                          .mod_revision = record.mod_revision().value(),
                          .version = record.version(),
                          .lease = record.lease().value()});
    return true;
  });
  return survey;
}

}  // namespace

void Machine::chart_log() {
  if (!is_on_own_disk()) return;
  const raft::Raft& raft = member_->replica().raft();
  const LogIndex compacted = raft.compacted_index();
  DurableLogs& durable_logs = around_.judge.durable_logs();
  durable_logs.on_boot(id_, compacted, raft.mark_at(compacted).term);
  for (LogIndex index = compacted.next(); index <= raft.last_index(); index = index.next()) {
    durable_logs.on_found(id_, index, raft.entry(index).term);
  }
}

void Machine::chart(const ReplicaStatus& status, const Effects& effects) {
  if (!is_on_own_disk()) return;
  DurableLogs& durable_logs = around_.judge.durable_logs();
  for (const raft::LogWrite& write : effects.log_writes) {
    for (const raft::Entry& entry : write.append) durable_logs.on_entry(id_, write.id, entry.index, entry.term);
    if (write.mark) durable_logs.on_mark(id_, write.id, write.mark->index, write.mark->term);
  }
  durable_logs.on_committed(id_, status.commit_index);
}

void Machine::judge_raft(const ReplicaStatus& status, const Effects& effects) {
  const Instant now = around_.world.now();
  const MemberId self = id_;
  ElectionChecker& elections = around_.judge.elections();
  around_.judge.take(elections.on_turn(now, self, status.term, status.commit_index, status.is_leader));
  if (status.is_leader && status.term != led_term_) {
    led_term_ = status.term;
    has_begun_to_lead_ = true;
    around_.history.renewed_leases(now);
  }
  if (status.term != lease_term_ && counts_leases(status)) {
    lease_term_ = status.term;
    around_.history.renewed_leases(now);
  }
  for (const Envelope& envelope : effects.messages) {
    if (const auto led = term_led_by(envelope.message)) around_.judge.take(elections.on_order(now, self, *led));
    // A candidate votes for itself.
    const auto* asked = std::get_if<raft::VoteRequest>(&envelope.message);
    if (asked != nullptr && !asked->pre_vote) around_.judge.take(elections.on_vote(now, self, asked->term, self));
    const auto* vote = std::get_if<raft::VoteReply>(&envelope.message);
    if (vote == nullptr || !vote->granted || vote->pre_vote) continue;
    around_.judge.take(elections.on_vote(now, self, vote->campaign_term, envelope.to));
  }
  for (const raft::PeerStatus& peer : member_->replica().peers()) {
    around_.judge.take(matches_.on_peer(now, status.term, peer.id, peer.match_index));
  }
  for (const raft::LogWrite& write : effects.log_writes) {
    for (const raft::Entry& entry : write.append) {
      const std::uint64_t contents = crc32c_extend(static_cast<std::uint32_t>(entry.type), entry.data.view());
      around_.judge.take(elections.on_entry(now, entry.index, entry.term, contents));
      if (!status.is_leader || entry.term != status.term || entry.type != raft::EntryType::conf_change) continue;
      const std::optional<MembershipChange> change = decode_membership_change(entry.data.view());
      if (change->kind != MembershipChange::Kind::promote) continue;
      around_.judge.take(matches_.on_promotion(now, change->member.id, entry.index));
    }
  }
}

void Machine::judge_commits(const ReplicaStatus& status) {
  const raft::Raft& raft = member_->replica().raft();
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
  around_.judge.take(around_.judge.commits().on_turn(
      around_.world.now(), id_, {status.term, committed_, risen_, status.is_leader, raft.conf_state().voters}));
}

bool Machine::is_serving(const ReplicaStatus& status) const {
  return status.is_leader && !status.is_handing_over &&
         member_->replica().raft().mark_at(status.commit_index).term == status.term;
}

RunningMember Machine::running_member() const {
  const raft::Raft& raft = member_->replica().raft();
  const bool is_slow =
      !unwritten_.empty() && around_.world.now() - unwritten_.front().second > slow_write(around_.plan);
  const std::vector<raft::PeerStatus> peers = member_->replica().peers();
  // A peer that needs a snapshot acknowledges no entries until it has installed it. If a successor has acknowledged no
  // entry of this term, those sent to it may be lost. They are sent again after an election timeout.
  const bool is_waiting = std::any_of(peers.begin(), peers.end(), [&raft](const raft::PeerStatus& peer) {
    if (peer.is_snapshotted) return true;
    return peer.id == raft.transferee() &&
           (peer.match_index < raft.compacted_index() || raft.mark_at(peer.match_index).term < raft.term());
  });
  RunningMember member{
      .id = id_, .serves = is_serving(status()), .is_able = !is_slow && !is_installing_ && !is_waiting};
  member.leader = raft.leader();
  member.is_connected_to_leader = is_connected(raft.leader());
  member.hands_over_to = raft.transferee();
  member.voters = raft.conf_state().voters;
  return member;
}

void Machine::hear_of_disk(LogWriteId written) {
  const Instant now = around_.world.now();
  for (; !unwritten_.empty() && unwritten_.front().first <= written; unwritten_.pop_front()) {
    if (now - unwritten_.front().second > slow_write(around_.plan)) around_.judge.service().on_delay(now);
  }
}

bool Machine::may_refuse(const raft::VoteReply& refusal, const ReplicaStatus& status, MemberId candidate) const {
  // This member has not noticed yet that the leader is gone. Other refused pre-votes cost no time, because other
  // members campaign, too.
  if (refusal.pre_vote) return status.leader != MemberId();
  if (refusal.campaign_term < status.term) return true;
  const MemberId elected = around_.judge.elections().vote_of(id_, refusal.campaign_term);
  if (elected != MemberId() && elected != candidate) return true;
  const auto newest = [this](MemberId member) {
    const LogOutline& log = around_.judge.durable_logs().log_of(member);
    return std::pair(log.term_at(log.last()), log.last());
  };
  return newest(id_) > newest(candidate);
}

void Machine::see_followers_catch_up(const ReplicaStatus& status) {
  if (std::exchange(unserved_, std::pair(status.term, status.is_handing_over)) !=
      std::pair(status.term, status.is_handing_over)) {
    last_before_ = member_->replica().raft().last_index();
    caught_up_ = 0;
    around_.judge.service().on_catching_up(around_.world.now());
  }
  std::uint64_t caught_up = 0;
  for (const raft::PeerStatus& peer : member_->replica().peers()) {
    caught_up += std::min(peer.match_index, last_before_).value();
  }
  if (caught_up > caught_up_) around_.judge.service().on_catching_up(around_.world.now());
  caught_up_ = caught_up;
}

void Machine::judge_service(const ReplicaStatus& status, const Effects& effects) {
  const Instant now = around_.world.now();
  ServiceChecker& service = around_.judge.service();
  const raft::Raft& raft = member_->replica().raft();
  const net::PeerCounts& counts = member_->peer_link().counts();
  if (std::exchange(overflowed_, counts.messages_overflowed) < counts.messages_overflowed) {
    service.on_message_fault(now);
  }
  // The input PeerConnected tells of the connection for small messages only.
  if (std::exchange(connections_, counts.connections) < counts.connections) service.on_delay(now);
  for (const raft::LogWrite& write : effects.log_writes) {
    unwritten_.emplace_back(write.id, now);
    const auto is_change = [](const raft::Entry& entry) { return entry.type == raft::EntryType::conf_change; };
    if (std::any_of(write.append.begin(), write.append.end(), is_change)) service.on_delay(now);
  }
  for (const Envelope& envelope : effects.messages) {
    const auto* vote = std::get_if<raft::VoteReply>(&envelope.message);
    // The candidate tries again after an election timeout.
    if (vote != nullptr && !vote->granted && may_refuse(*vote, status, envelope.to)) service.on_delay(now);
  }
  if (std::exchange(leader_, status.leader) != status.leader && status.leader != MemberId()) {
    service.on_followed(now, status.leader);
  }
  const bool served = std::exchange(serves_, is_serving(status));
  if (serves_ && !served) service.on_serving(now);
  if (serves_) has_resigned_ = false;
  if (served && !serves_) {
    const std::vector<MemberId>& voters = raft.conf_state().voters;
    const bool is_removed =
        std::find(voters.begin(), voters.end(), id_) == voters.end() && raft.conf_index() <= status.commit_index;
    has_resigned_ = status.is_handing_over || is_removed;
    has_resigned_ ? service.on_leader_leaving(now, id_) : service.on_fault(now);
  }
  if (status.is_leader && !serves_) see_followers_catch_up(status);
}

void Machine::judge_log(const ReplicaStatus& status, const Effects& effects) {
  if (!is_on_own_disk()) return;
  LogChecker& logs = around_.judge.logs();
  for (const raft::LogWrite& write : effects.log_writes) {
    for (const raft::Entry& entry : write.append) {
      around_.judge.take(logs.on_entry(around_.world.now(), id_, status.term, entry.index, entry.term));
    }
  }
  logs.on_turn(id_, status.term, status.is_leader);
}

void Machine::judge_backlog(const ReplicaStatus& status, const Effects& effects) {
  const Instant now = around_.world.now();
  // A leader may keep more entries for peers that receive a snapshot, and for some time after that.
  const bool is_held = status.is_leader && around_.plan.machines() > 1;
  const Replica& replica = member_->replica();
  const raft::Raft& raft = replica.raft();
  Judge& judge = around_.judge;
  judge.take(backlog_.on_turn(now, status.applied_index, raft.compacted_index(), raft.persisted_index(), is_held));
  judge.take(backlog_.on_proposals(now, replica.proposals_pending()));
  for (const raft::LogWrite& write : effects.log_writes) backlog_.on_log_write(write.id, write.release_to);
  if (turns_ % turns_between_queues != 0) return;
  for (const net::PeerQueue& queue : member_->peer_link().queues()) {
    judge.take(backlog_.on_queue(now, queue.lane == net::Lane::bulk, queue.messages, queue.bytes));
  }
}

void Machine::judge_log_files() {
  LogFiles log;
  for (const std::string& name : files().names_in("member/wal")) {
    const std::optional<storage::Segment> segment = storage::parse_segment_name(name);
    if (!segment) continue;
    ++log.count;
    if (log.count == 1) log.oldest = segment->sequence;
    if (log.count == 2) log.second_first = segment->first_index;
  }
  around_.judge.take(backlog_.on_files(around_.world.now(), log));
}

void Machine::judge_hashes(const ReplicaStatus& status, const Effects& effects) {
  if (hashes_asked_.empty()) return;
  for (const Reply& reply : effects.replies) {
    const auto* message = std::get_if<Bytes>(&reply.result);
    if (hashes_asked_.erase(reply.id) == 0 || message == nullptr) continue;
    const std::optional<Response> response = decode_response(HashState{}, message->view());
    if (!response) continue;
    const std::uint32_t hash = std::get<HashStateReply>(response->reply).hash;
    around_.judge.take(around_.judge.replay().on_told(around_.world.now(), status.applied_index, hash));
  }
}

void Machine::hear_of_change(const ClientRequest& request, Instant now) {
  if (request.method != kv::Method::member_add && request.method != kv::Method::member_remove) return;
  std::vector<MemberSeen> seen;
  for (const auto& [id, member] : members().all()) seen.push_back({id, member.is_learner, !member.name.empty()});
  kv::MemberAddRequest addition;
  kv::MemberRemoveRequest removal;
  if (request.method == kv::Method::member_add && kv::read(request.message.view(), addition)) {
    changes_.on_addition(now, turns_, request.id, addition.is_learner, seen);
  }
  if (request.method == kv::Method::member_remove && kv::read(request.message.view(), removal)) {
    changes_.on_removal(now, turns_, request.id, removal.id, seen);
  }
}

void Machine::judge_changes(const Effects& effects) {
  for (const Reply& reply : effects.replies) {
    const auto* error = std::get_if<ErrorCode>(&reply.result);
    const ChangeAnswer answer = error == nullptr                          ? ChangeAnswer::done
                                : *error == ErrorCode::not_enough_started ? ChangeAnswer::not_enough_started
                                : *error == ErrorCode::unhealthy          ? ChangeAnswer::unhealthy
                                                                          : ChangeAnswer::otherwise;
    around_.judge.take(changes_.on_answered(loop_->now(), turns_, reply.id, answer));
  }
}

void Machine::judge_streams(const ReplicaStatus& status, const Effects& effects) {
  const Instant now = loop_->now();
  leaderless_.on_turn(now, status.leader != MemberId());
  for (const StreamEnd& end : effects.stream_ends) {
    around_.judge.take(leaderless_.on_ended(now, end.id, end.error == ErrorCode::no_leader));
  }
  around_.judge.take(leaderless_.on_turn_over(now, effects.wake_at));
}

void Machine::tell_of_leases(LogIndex applied) {
  LeaseLog& log = around_.judge.lease_log();
  for (; log.applied < applied; log.applied = log.applied.next()) {
    const raft::Entry& entry = member_->replica().raft().entry(log.applied.next());
    if (entry.type != raft::EntryType::normal || entry.data.empty()) continue;
    const std::optional<kv::Command> command = kv::decode_command(entry.data.view());
    if (!command || around_.judge.access().was_denied(entry.index)) continue;
    const auto add = [&](LeaseId lease, LeaseFact::Kind kind, std::int64_t seconds) {
      log.facts.push_back({entry.index, lease, kind, seconds});
    };
    if (const auto* grant = std::get_if<kv::LeaseGrantRequest>(&command->body)) {
      // The grant may have been refused.
      const LeaseId lease(grant->id);
      if (member_->replica().lessor().exists(lease)) add(lease, LeaseFact::Kind::granted, grant->ttl_seconds);
    } else if (const auto* revoke = std::get_if<kv::LeaseRevokeRequest>(&command->body)) {
      add(LeaseId(revoke->id), LeaseFact::Kind::revoked, 0);
    } else if (const auto* note = std::get_if<kv::LeaseCheckpoint>(&command->body)) {
      for (const lease::Remaining& left : note->leases) add(left.id, LeaseFact::Kind::noted, left.seconds);
    }
  }
}

bool Machine::counts_leases(const ReplicaStatus& status) const {
  return status.is_leader && member_->replica().raft().mark_at(status.applied_index).term == status.term;
}

void Machine::judge_leases(const ReplicaStatus& status, const Effects& effects) {
  if (!is_on_own_disk() || !around_.history.is_complete()) return;
  tell_of_leases(status.applied_index);
  if (around_.judge.lease_log().facts.empty()) return;
  const Instant now = loop_->now();
  const bool counts = counts_leases(status);
  const bool has_begun =
      lease_clock_.on_turn(now, counts ? std::optional(status.term) : std::nullopt, status.applied_index);
  if (!counts) return;
  const auto hear_of_entry = [this](const raft::Entry& entry) {
    if (entry.type != raft::EntryType::normal || entry.data.empty()) return;
    const std::optional<kv::Command> command = kv::decode_command(entry.data.view());
    if (!command) return;
    if (const auto* revoke = std::get_if<kv::LeaseRevokeRequest>(&command->body)) {
      lease_clock_.on_revoking(entry.index, LeaseId(revoke->id));
    } else if (const auto* note = std::get_if<kv::LeaseCheckpoint>(&command->body)) {
      for (const lease::Remaining& left : note->leases) lease_clock_.on_noting(entry.index, left.id);
    }
  };
  if (has_begun) {
    const raft::Raft& raft = member_->replica().raft();
    for (LogIndex index = status.applied_index.next(); index <= raft.last_index(); index = index.next()) {
      hear_of_entry(raft.entry(index));
    }
  }
  const auto hear_of_renewal = [&](BytesView message) {
    const std::optional<KeepAliveMessage> renewed = decode_keep_alive(message);
    if (renewed && renewed->ttl_seconds > 0) lease_clock_.on_renewed(now, LeaseId(renewed->lease));
  };
  for (const Chunk& chunk : effects.chunks) {
    if (keep_alives_.contains(chunk.id)) hear_of_renewal(chunk.parts.front().view());
  }
  for (const Envelope& envelope : effects.messages) {
    const auto* reply = std::get_if<LeaderReply>(&envelope.message);
    if (reply == nullptr || !reply->ok) continue;
    // The reply to a time-to-live request is the same message with the granted time in addition.
    const std::optional<Response> response = decode_response(TimeToLive{}, reply->message.view());
    const bool is_question = response && std::get<TimeToLiveReply>(response->reply).granted_seconds != 0;
    if (!is_question) hear_of_renewal(reply->message.view());
  }
  for (const raft::LogWrite& write : effects.log_writes) {
    for (const raft::Entry& entry : write.append) hear_of_entry(entry);
  }
  if (!status.is_handing_over) around_.judge.take(lease_clock_.on_turn_over(now, effects.wake_at));
}

void Machine::judge_ends(const Effects& effects) {
  const Instant now = loop_->now();
  // Unary calls can have replies in chunks, too. The reply checker handles those.
  const ReplyChecker& replies = around_.judge.replies_of(id_);
  for (const Chunk& chunk : effects.chunks) {
    if (!replies.is_waiting(chunk.id)) around_.judge.take(streams_.on_message(now, chunk.id));
  }
  for (const StreamEnd& end : effects.stream_ends) {
    if (replies.is_waiting(end.id)) continue;
    around_.judge.take(streams_.on_ended(now, end.id, end.error == ErrorCode::deadline_exceeded));
  }
  around_.judge.take(streams_.on_turn_over(now, effects.wake_at));
}

void Machine::judge_moves(const ReplicaStatus& status, const Effects& effects) {
  ElectionChecker& elections = around_.judge.elections();
  for (const Reply& reply : effects.replies) {
    const std::optional<MoveAnswer> answer = move_answer_of(reply);
    const std::optional<MemberId> target = elections.move_of(id_, reply.id);
    if (!answer || !target) continue;
    const std::vector<MemberId>& voters = member_->replica().raft().conf_state().voters;
    const bool is_voter = std::find(voters.begin(), voters.end(), *target) != voters.end();
    around_.judge.take(
        elections.on_move_answered(loop_->now(), id_, reply.id, *answer, {status.leader, is_voter, election_timeout_}));
  }
}

void Machine::announce_compactions(const Effects& effects) {
  for (const TraceLine& line : effects.trace) {
    if (line.message != auto_compaction_fact) continue;
    const std::int64_t at = std::get<std::int64_t>(line.fields.front().value);
    const mvcc::Store& store = member_->replica().store();
    if (Revision(at) <= store.compact_revision()) continue;
    around_.history.began_unasked_compaction(at, around_.world.now());
    // The surveyor would read these revisions too late. So revisions that no reply mentioned are read directly from the
    // store.
    while (around_.history.settled_revision() < at) {
      const std::int64_t revision = around_.history.settled_revision() + 1;
      if (!store.check_readable(Revision(revision)).ok()) return;
      around_.history.add_survey(revision, survey_of(store, Revision(revision), around_.world.now()));
    }
  }
}

void Machine::count(Counts& counts) const {
  twin_.count(counts);
  const CrashCounts& crash = files().counts();
  counts.add("fault: un-synced writes lost", crash.writes_lost);
  counts.add("fault: un-synced writes torn", crash.writes_torn);
  counts.add("fault: un-synced writes reordered", crash.writes_reordered);
  counts.add("fault: file sizes lost", crash.sizes_lost);
  counts.add("fault: names lost", crash.names_lost);
  counts.add("fault: disk stalls", stalls_);
  counts.add("fault: syncs that fail", files().fault_counts().sync_errors);
  counts.add("fault: writes that fail", files().fault_counts().write_errors);
  counts.add("fault: full disks", files().fault_counts().full);

  counts.add("judged: O11 boots", boots_);
  counts.add("judged: leaderless, streams refused", leaderless_.refused());
  counts.add("judged: leaderless, streams ended", leaderless_.ended());
  counts.add("judged: O10 streams ended at their deadlines", streams_expired_ + streams_.expired());
  counts.add("judged: O6 leases counted by a new leader", leases_inherited_ + lease_clock_.inherited());
  counts.add("judged: O6 leases counted from a note by a new leader",
             leases_inherited_in_part_ + lease_clock_.inherited_in_part());
  BacklogCounts backlogs = backlog_counts_;
  backlogs += backlog_.counts();
  counts.add("judged: O10 logs in memory", backlogs.logs);
  counts.add("judged: O10 files of the log that had to go", backlogs.files);
  counts.add("judged: O10 proposals that wait", backlogs.proposals);

  /// How often the member logged this message.
  const auto logged = [this](std::string_view fact) {
    const auto found = facts_.find(fact);
    return found == facts_.end() ? 0 : found->second;
  };
  counts.add("mark: a torn end of the log was cut off", logged("cut off a torn end of the log"));
  counts.add("mark: the power went before there was a member", failed_first_boots_);
  counts.add("mark: checkpoints written", disk_->engines.counts().checkpoints);
  counts.add("mark: boots from a checkpoint", disk_->engines.counts().reopened);

  if (around_.plan.machines() == 1) return;
  if (around_.plan.members > 1) counts.add("judged: O10 queues to peers", backlogs.queues);
  counts.add("judged: O1 matches that rose", matches_.judged());
  counts.add("mark: snapshots of other members installed", logged("applied snapshot"));
  counts.add("fault: messages between members lost", messages().lost);
  counts.add("fault: messages between members repeated", messages().repeated);
  counts.add("fault: messages between members late", messages().late);
  if (around_.plan.newcomers == 0) return;
  counts.add("judged: membership, changes", changes_judged_ + changes_.judged());
  counts.add("mark: members that added a voter", logged("added member"));
  counts.add("mark: members that added a learner", logged("added learner"));
  counts.add("mark: members that promoted a learner", logged("promoted member"));
  counts.add("mark: members that updated one", logged("updated member"));
  counts.add("mark: members that removed one", logged("removed member"));
  counts.add("mark: members that left", former_.size());
}

}  // namespace metastore::sim
