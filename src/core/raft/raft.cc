#include "core/raft/raft.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/memory.h"
#include "core/raft/election.h"
#include "core/raft/handover.h"
#include "core/raft/replication.h"
#include "core/raft/snapshot.h"
#include "core/raft/state.h"

namespace metastore::raft {
namespace {

Term term_of(const Message& message) {
  return visit([](const auto& alternative) { return alternative.term; }, message);
}

/// Refuses if this member does not lead. A leader ignores requests from outside its configuration.
void on_read_index_request(State& state, MemberId from, const ReadIndexRequest& request, Output& out) {
  if (state.role != Role::leader || request.term != state.term) {
    send(state, from, ReadIndexReply{.term = request.term, .context = request.context}, state.vote_write, out);
  } else if (state.leading().peers.contains(from)) {
    state.leading().reads.add_of_peer({from, request.context});
  }
}

void on_read_index_reply(State& state, MemberId from, const ReadIndexReply& reply, Output& out) {
  if (reply.term != state.term || from != state.leader || !state.forwarded_reads.is_asked(reply.context)) return;
  if (!reply.confirmed) return forget_leader(state, out);
  state.forwarded_reads.confirm(reply.context, reply.index, out);
}

void ask_leader(State& state, std::uint64_t context, Output& out) {
  send(state, state.leader, ReadIndexRequest{state.term, context}, state.vote_write, out);
}

struct Dispatch {
  State& state;
  MemberId from;
  Output& out;
  void operator()(const VoteRequest& request) { on_vote_request(state, from, request, out); }
  void operator()(const VoteReply& reply) { on_vote_reply(state, from, reply, out); }
  void operator()(const AppendRequest& request) { on_append_request(state, from, request, out); }
  void operator()(const AppendReply& reply) { on_append_reply(state, from, reply, out); }
  void operator()(const TimeoutNow& order) { on_timeout_now(state, from, order, out); }
  void operator()(const ReadIndexRequest& request) { on_read_index_request(state, from, request, out); }
  void operator()(const ReadIndexReply& reply) { on_read_index_reply(state, from, reply, out); }
  void operator()(const SnapshotOffer& offer) { on_snapshot_offer(state, from, offer, out); }
  void operator()(const SnapshotReply&) {}  // The replica handles it.
};

void write(State& state, Output& out) {
  const bool has_vote = state.vote_write > state.outbox.last_write();
  // A new commit index alone causes no write, because a leader sends it again. A change of the members is the
  // exception: without the new peer URLs, a restarted member may find no leader.
  const LogIndex change = state.membership.index();
  const bool has_change = state.written_hard_state.commit < change && change <= state.commit;
  if (!has_vote && !has_change && !state.log.has_unwritten()) return;
  LogWrite batch{.id = state.outbox.begin_write(state.now)};
  const HardState hard_state{state.term, state.vote, state.commit};
  if (hard_state != state.written_hard_state) batch.hard_state = state.written_hard_state = hard_state;
  batch.append = state.log.take_unwritten(batch.id);
  // Entries that have left memory are in a checkpoint. Behind a mark they may also leave the disk.
  if (state.log.compacted().value() - state.marked.value() >= state.config.limits.mark_entries ||
      (state.log.compacted() > state.marked &&
       state.log.compacted_bytes() - state.marked_bytes >= state.config.limits.mark_bytes)) {
    state.marked_bytes = state.log.compacted_bytes();
    state.marked = state.log.compacted();
    batch.mark = Mark{state.marked, state.log.term_at(state.marked), state.membership.at(state.marked)};
    out.log_lines.push_back({LogLevel::info, "saved snapshot", {{"snapshot-index", state.marked.value()}}});
  }
  if (batch.mark || state.owes_release) {
    batch.release_to = std::min(state.marked, state.log.floor());
    state.owes_release = batch.release_to < state.marked;
  }
  out.log_writes.push_back(std::move(batch));
}

}  // namespace

State::State(const Config& config_, Recovered recovered, Instant now_)
    : config(config_),
      deadlines(config_.seed, "election deadlines"),
      now(now_),
      term(recovered.hard_state.term),
      vote(recovered.hard_state.vote),
      commit(std::max(recovered.hard_state.commit, recovered.compacted.index)),
      log(recovered.compacted.index, recovered.compacted.term, std::move(recovered.entries)),
      membership(recovered.compacted.index, std::move(recovered.compacted.conf_state)),
      written_hard_state(recovered.hard_state),
      marked(recovered.compacted.index.value() - recovered.unmarked) {
  ASSERT(config.id != MemberId());
  for (LogIndex index = log.compacted().next(); index <= log.last_index(); index = index.next()) {
    membership.append(log.entry(index));
  }
  commit_added_voter();
  // The only voter campaigns at once, because there is no other leader to wait for.
  reset_election_deadline(*this);
  if (config.advances_first_election && config.pre_vote) {
    election_deadline = now + deadlines.between(config.heartbeat_interval * 2, config.heartbeat_interval * 4);
  }
  if (is_only_voter()) election_deadline = now;
}

void State::commit_added_voter() {
  for (LogIndex index = commit.next(); index <= log.persisted(); index = index.next()) {
    if (membership.at(index.previous()).voters != std::vector<MemberId>{config.id}) break;
    if (log.entry(index).type != EntryType::normal) commit = index;
  }
}

bool State::is_only_voter() const { return conf().voters == std::vector<MemberId>{config.id}; }

void State::set_term_and_vote(Term new_term, MemberId new_vote) {
  ASSERT(new_term > term || (new_term == term && vote == MemberId()));
  if (new_term > term) agreed = leader_commit = LogIndex();
  term = new_term;
  vote = new_vote;
  quiet_until = Instant();
  vote_write = outbox.next_write();
}

void send(State& state, MemberId to, Message message, LogWriteId write, Output& out) {
  state.outbox.send({state.config.id, to, std::move(message)}, write, state.config.limits.raft_messages_held_max, out);
}

void log_line(Output& out, LogLevel level, std::string_view fact, std::initializer_list<Field> fields) {
  out.log_lines.push_back({level, fact, std::vector<LogField>(fields.begin(), fields.end())});
}

Raft::Raft(const Config& config, Recovered recovered, Instant now)
    : state_(std::make_unique<State>(config, std::move(recovered), now)) {
  check_invariants();
}

Raft::~Raft() = default;

void Raft::on_woken(Instant now, Output& out) {
  state_->now = now;
  if (now < wake_at()) return;
  if (state_->role != Role::leader) {
    if (now >= state_->forwarded_reads.ask_again_at()) {
      ask_leader(*state_, state_->forwarded_reads.ask_again(now + state_->config.heartbeat_interval), out);
    }
    if (now >= election_due_at(*state_)) on_election_deadline(*state_, out);
    return;
  }
  check_leadership(*state_, out);
  if (state_->role != Role::leader || now < state_->leading().heartbeat_at) return;
  Leadership& leading = state_->leading();
  leading.heartbeat_at = now + state_->config.heartbeat_interval;
  for (auto& [id, peer] : leading.peers) peer.is_owed = true;
  if (leading.handover) leading.handover->is_told = false;
}

template <typename M>
void Raft::on_message(Instant now, MemberId from, const M& message, Output& out) {
  ASSERT(from != state_->config.id);
  state_->now = now;
  Dispatch{*state_, from, out}(message);
}
template void Raft::on_message(Instant, MemberId, const VoteRequest&, Output&);
template void Raft::on_message(Instant, MemberId, const VoteReply&, Output&);
template void Raft::on_message(Instant, MemberId, const AppendRequest&, Output&);
template void Raft::on_message(Instant, MemberId, const AppendReply&, Output&);
template void Raft::on_message(Instant, MemberId, const TimeoutNow&, Output&);
template void Raft::on_message(Instant, MemberId, const ReadIndexRequest&, Output&);
template void Raft::on_message(Instant, MemberId, const ReadIndexReply&, Output&);
template void Raft::on_message(Instant, MemberId, const SnapshotOffer&, Output&);
template void Raft::on_message(Instant, MemberId, const SnapshotReply&, Output&);

void Raft::on_log_written(Instant now, LogWriteId id, Output& out) {
  state_->now = now;
  state_->log.on_written(id);
  if (state_->outbox.durable() < state_->vote_write && state_->vote_write <= id) {
    on_vote_written(*state_, now - state_->outbox.progress_at());
  }
  for (Envelope& envelope : state_->outbox.on_written(now, id)) {
    // Messages of an earlier term are of no use: that leader was deposed, or that campaign has ended.
    if (term_of(envelope.message) < state_->term) continue;
    // This term has a leader, which may have replaced the log that the request claims.
    if (holds_alternative<VoteRequest>(envelope.message) && state_->leader != MemberId()) continue;
    if (envelope.to == state_->config.id) {
      visit(Dispatch{*state_, envelope.from, out}, envelope.message);
    } else {
      out.messages.push_back(std::move(envelope));
    }
  }
  if (state_->role == Role::leader) {
    advance_commit(*state_, out);
  } else {
    state_->commit_added_voter();
  }
  if (state_->role == Role::leader) compare_disks(*state_);
}

void Raft::on_log_read(Instant now, const LogRead& read, std::vector<Entry> entries, Output& out) {
  state_->now = now;
  if (entries.empty()) state_->log.forget_spilled(read.first);
  if (state_->role == Role::leader) send_read_entries(*state_, read, std::move(entries), out);
}

Result<LogIndex> Raft::propose(Instant now, EntryType type, Bytes data, Output& out) {
  state_->now = now;
  if (!accepts_proposals()) return ErrorCode::no_leader;
  if (type != EntryType::normal && !accepts_changes()) return ErrorCode::too_many_requests;
  return append_own(*state_, type, std::move(data), out);
}

bool Raft::accepts_proposals() const { return state_->role == Role::leader && transferee() == MemberId(); }

Instant Raft::informs_removed_until() const {
  return state_->leadership ? state_->leadership->informs_removed_until : Instant();
}

bool Raft::accepts_changes() const {
  return accepts_proposals() && state_->membership.index() <= state_->commit &&
         state_->leading().first_index <= state_->commit;
}

Status<> Raft::read_index(Instant now, std::uint64_t context, Output&) {
  state_->now = now;
  if (state_->leader == MemberId()) return ErrorCode::no_leader;
  if (state_->role == Role::leader) {
    state_->leading().reads.add({state_->config.id, context});
  } else {
    state_->forwarded_reads.add(context);
  }
  return Done{};
}

void Raft::flush(Instant now, Output& out) {
  state_->now = now;
  if (state_->role == Role::leader) {
    advance_reads(*state_, out);
    compare_disks(*state_);
  }
  write(*state_, out);
  if (state_->role == Role::leader) {
    send_appends(*state_, out);
    advance_handover(*state_, out);
  } else if (state_->forwarded_reads.can_ask()) {
    ask_leader(*state_, state_->forwarded_reads.ask(now + state_->config.heartbeat_interval), out);
  }
}

void Raft::test_disk(Instant now, Output& out) {
  if (unfinished_write() || state_->vote_write > state_->outbox.last_write() || state_->log.has_unwritten()) return;
  out.log_writes.push_back({.id = state_->outbox.begin_write(now), .hard_state = state_->written_hard_state});
}

void Raft::on_applied(LogIndex index, LogIndex checkpointed, std::uint64_t kept_bytes_max) {
  ASSERT(index <= state_->commit);
  state_->log.on_applied(index, checkpointed, held_index(*state_), state_->config.limits, kept_bytes_max,
                         state_->config.reads_log);
  state_->kept_bytes_max = kept_bytes_max;
  state_->membership.compact(state_->log.compacted());
}

void Raft::step_down(Instant now, MemberId successor, Resignation cause, Output& out) {
  ASSERT(state_->role == Role::leader);
  state_->now = now;
  out.resignations.push_back(cause);
  send(*state_, successor, TimeoutNow{state_->term}, state_->vote_write, out);
  become_follower(*state_, state_->term, MemberId(), out);
  state_->election_deadline = state_->election_deadline + state_->config.election_timeout * 2;
}

void Raft::abstain(Instant now, Output& out) {
  state_->now = now;
  state_->abstains = true;
  if (state_->role == Role::follower) return;
  if (state_->role == Role::leader) {
    out.resignations.push_back(Resignation::damaged);
    hand_over_to_best(*state_, out);
  }
  become_follower(*state_, state_->term, MemberId(), out);
}

bool Raft::transfer_leadership(Instant now, MemberId to, Resignation cause, Output& out) {
  state_->now = now;
  if (state_->role != Role::leader || to == state_->config.id || !is_voter(state_->conf(), to)) return false;
  out.resignations.push_back(cause);
  begin_handover(*state_, to, out);
  return true;
}

MemberId Raft::choose_successor(Instant now, const std::vector<MemberId>& candidates) const {
  return raft::choose_successor(*state_, now, candidates);
}

void Raft::rate(Instant now, MemberId peer, const Rating& rating) {
  state_->ratings[peer] = rating;
  std::erase_if(state_->ratings, [now](const auto& one) { return one.second.expires_at <= now; });
}

MemberId Raft::transferee() const {
  const bool is_under_way = state_->leadership && state_->leadership->handover;
  return is_under_way ? state_->leadership->handover->to : MemberId();
}

void Raft::on_peer_unreachable(Instant now, MemberId peer, Output& out) {
  state_->now = now;
  if (state_->role != Role::leader && peer != MemberId() && peer == state_->leader) forget_leader(*state_, out);
  on_entries_lost(peer);
}

void Raft::on_entries_lost(MemberId peer) {
  if (state_->role != Role::leader) return;
  const auto found = state_->leading().peers.find(peer);
  if (found == state_->leading().peers.end()) return;
  Progress& progress = found->second.progress;
  if (progress.mode() == Progress::Mode::replicate) progress.probe_from(progress.match_index().next());
}

bool Raft::on_snapshot_opened(MemberId peer, LogIndex index) {
  if (state_->role != Role::leader) return false;
  ASSERT(index >= state_->log.compacted());
  ASSERT(index <= state_->commit);
  const auto found = state_->leading().peers.find(peer);
  if (found == state_->leading().peers.end() || found->second.progress.mode() != Progress::Mode::snapshot) return false;
  found->second.snapshot_index = index;
  return true;
}

void Raft::on_snapshot_sent(Instant now, MemberId peer, bool ok) {
  state_->now = now;
  if (state_->role != Role::leader) return;
  const auto found = state_->leading().peers.find(peer);
  if (found == state_->leading().peers.end() || found->second.progress.mode() != Progress::Mode::snapshot) return;
  found->second.snapshot_lost_at = ok ? now + state_->config.election_timeout : now;
  if (!ok) found->second.snapshot_index = LogIndex();
}

std::optional<LogWriteId> Raft::install_snapshot(Instant now, const Mark& mark, Output& out) {
  state_->now = now;
  return install(*state_, mark, out);
}

void Raft::on_snapshot_installed() { state_->is_installing = false; }

Instant Raft::wake_at() const {
  if (state_->role != Role::leader) {
    return std::min(election_due_at(*state_), state_->forwarded_reads.ask_again_at());
  }
  const Instant ends_at = leadership_ends_at(*state_);
  return state_->leading().peers.empty() ? ends_at : std::min(ends_at, state_->leading().heartbeat_at);
}

Role Raft::role() const { return state_->role; }
Term Raft::term() const { return state_->term; }
std::uint64_t Raft::campaigns() const { return state_->campaigns; }
MemberId Raft::leader() const { return state_->leader; }
LogIndex Raft::compacted_index() const { return state_->log.compacted(); }
LogIndex Raft::floor_index() const { return state_->log.floor(); }
std::uint64_t Raft::applied_bytes() const { return state_->log.applied_bytes(); }
std::uint64_t Raft::unapplied_bytes() const { return state_->log.unapplied_bytes(); }
LogIndex Raft::commit_index() const { return state_->commit; }
LogIndex Raft::last_index() const { return state_->log.last_index(); }
LogIndex Raft::persisted_index() const { return state_->log.persisted(); }
Instant Raft::disk_busy_since() const { return state_->outbox.stalled_at(Duration()); }
bool Raft::lacks_committed_entries() const { return state_->leader_commit > last_index(); }
const ConfState& Raft::conf_state() const { return state_->conf(); }
LogIndex Raft::conf_index() const { return state_->membership.index(); }
const Entry& Raft::entry(LogIndex index) const { return state_->log.entry(index); }

std::optional<LogWriteId> Raft::unfinished_write() const {
  const Outbox& outbox = state_->outbox;
  return outbox.durable() == outbox.last_write() ? std::nullopt : std::optional(outbox.last_write());
}

HardState Raft::hard_state() const { return {state_->term, state_->vote, state_->commit}; }

Mark Raft::mark_at(LogIndex index) const { return {index, state_->log.term_at(index), state_->membership.at(index)}; }

std::vector<PeerStatus> Raft::peers() const {
  std::vector<PeerStatus> peers;
  if (!state_->leadership) return peers;
  for (const auto& [id, peer] : state_->leadership->peers) {
    const Progress& progress = peer.progress;
    // A learner gets only committed entries. Beside many writers, one sync of its disk takes any number of them.
    const bool is_near = left_of(state_->commit.value(), progress.match_index().value()) <=
                             state_->config.limits.promotion_lag_entries_max ||
                         (peer.complete_at && state_->now < *peer.complete_at + state_->config.election_timeout);
    peers.push_back({.id = id,
                     .match_index = progress.match_index(),
                     .next_index = progress.next_index(),
                     .heard = peer.heard,
                     .is_snapshotted = progress.mode() == Progress::Mode::snapshot,
                     .is_probed = progress.mode() == Progress::Mode::probe,
                     .is_caught_up = progress.mode() == Progress::Mode::replicate &&
                                     progress.match_index() != LogIndex() && is_near});
  }
  return peers;
}

void Raft::check_invariants() const { raft::check_invariants(*state_); }

}  // namespace metastore::raft
