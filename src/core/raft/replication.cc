#include "core/raft/replication.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/raft/election.h"
#include "core/raft/handover.h"
#include "core/raft/snapshot.h"

namespace metastore::raft {
namespace {

constexpr std::uint64_t few_bytes = 16'384;

/// Keeps one Peer for each other member of the present configuration.
void track_members(State& state) {
  std::map<MemberId, Peer>& peers = state.leading().peers;
  const std::vector<MemberId> members = all_members(state.conf());
  for (const auto& [id, peer] : peers) {
    const bool is_following =
        peer.progress.mode() == Progress::Mode::replicate && state.now < peer.heard + state.config.election_timeout;
    if (is_following && !std::ranges::contains(members, id))
      state.leading().departure = Departure{id, peer.progress.next_index()};
  }
  std::erase_if(peers, [&members](const auto& peer) { return !std::ranges::contains(members, peer.first); });
  for (const MemberId id : members) {
    if (id != state.config.id) peers.try_emplace(id, Peer{Progress(state.log.last_index().next()), state.now});
  }
}

void log_configuration(const State& state, std::string_view fact, Output& out) {
  log_line(out, LogLevel::info, fact, {{"index", state.membership.index()}, {"conf_state", describe(state.conf())}});
}

void append(State& state, Entry entry, Output& out) {
  const bool is_other_conf = state.membership.append(entry);
  state.log.append(std::move(entry));
  if (is_other_conf) log_configuration(state, "configuration change in the log -> in force", out);
}

/// Removes a follower's entries from `first` on, because the leader has others.
void truncate_from(State& state, LogIndex first, Output& out) {
  log_line(out, LogLevel::info, "entries differ from the leader's -> replace them",
           {{"first", first}, {"last", state.log.last_index()}, {"term", state.term}});
  ASSERT(first > state.commit);
  state.log.truncate_from(first);
  if (state.membership.truncate_from(first)) {
    log_configuration(state, "configuration change replaced -> the previous one is in force", out);
  }
}

/// Sends a removed member its committed removal, once, so that it learns the outcome of its proposals
/// (decisions: Calls at a removed member).
void inform_removed(State& state, Output& out) {
  Leadership& leading = state.leading();
  if (!leading.departure || state.membership.index() > state.commit) return;
  const auto [member, next] = *leading.departure;
  leading.departure.reset();
  if (next <= state.log.compacted()) return;
  leading.informs_removed_until = state.now + state.config.heartbeat_interval;
  send(state, member,
       AppendRequest{state.term, next.previous(), state.log.term_at(next.previous()),
                     state.log.slice(next, state.log.last_index(), state.config.limits.append_message_bytes_max),
                     state.commit},
       state.vote_write, out);
}

/// A leader steps down once a configuration without it is committed (thesis 4.2.2).
void leave_if_removed(State& state, Output& out) {
  if (state.membership.index() > state.commit || is_voter(state.conf(), state.config.id)) return;
  out.resignations.push_back(Resignation::removed);
  log_line(out, LogLevel::info, "committed configuration without this leader -> step down", {{"term", state.term}});
  hand_over_to_best(state, out);
  become_follower(state, state.term, MemberId(), out);
}

/// The configuration before the uncommitted change, or null. A quorum of it may also commit the change, but no entry
/// behind it. This is safe because any quorum of one configuration meets any quorum of the other. It lets a cluster of
/// one add a voter that has not started yet (decisions: Quorum of the former configuration).
const ConfState* former_of_pending_change(const State& state) {
  if (state.membership.index() <= state.commit) return nullptr;
  const ConfState* former = state.membership.former();
  return former != nullptr && !former->voters.empty() ? former : nullptr;
}

void reject(State& state, MemberId from, const AppendRequest& request, Output& out) {
  AppendReply reply{.term = state.term, .rejected_index = request.previous_index};
  // A ReadIndex round of an earlier term does not prove leadership in this one, even if the leader is the same.
  if (request.term == state.term) reply.read_round = request.read_round;
  reply.hint_index =
      state.log.newest_not_above(std::min(request.previous_index, state.log.last_index()), request.previous_term);
  reply.hint_term = state.log.term_at(reply.hint_index);
  log_line(out, LogLevel::debug, "append does not fit the log -> reject",
           {{"previous_index", request.previous_index}, {"hint_index", reply.hint_index}});
  // The leader now probes, and waits for the answer.
  state.quiet_until = Instant();
  send(state, from, reply, state.vote_write, out);
}

/// Each write is followed by a message that only raises the commit index. The leader needs no answer to it, unless it
/// begins a ReadIndex round. But a heartbeat can look the same, so one in each half of an interval is answered.
bool needs_answer(const State& state, const AppendRequest& request) {
  return !request.entries.empty() || request.commit <= state.leader_commit ||
         request.read_round != state.round_answered || state.now >= state.quiet_until;
}

/// The previous index of an append without entries. A heartbeat may overtake entries that are in flight. So it names
/// only an index that the peer is known to have, or else the peer would reject it.
LogIndex claimed(const State& state, const Peer& peer) {
  const Progress& progress = peer.progress;
  const LogIndex match = progress.match_index();
  const bool is_known = match != LogIndex() && match >= state.log.floor();
  const bool claims_all = progress.mode() != Progress::Mode::replicate || !is_known;
  return claims_all ? progress.next_index().previous() : match;
}

void send_append(State& state, MemberId to, Peer& peer, std::vector<Entry> entries, Output& out) {
  const LogIndex previous = entries.empty() ? claimed(state, peer) : peer.progress.next_index().previous();
  if (!entries.empty()) {
    if (!peer.progress.has_in_flight()) peer.moved_at = state.now;
    std::uint64_t bytes = 0;
    for (const Entry& entry : entries) bytes += size_bytes(entry);
    peer.progress.on_sent(entries.back().index, bytes);
  }
  peer.commit_sent = state.commit;
  peer.round_sent = state.leading().reads.number();
  peer.is_owed = false;
  send(state, to,
       AppendRequest{state.term, previous, state.log.term_at(previous), std::move(entries), state.commit,
                     peer.round_sent},
       state.vote_write, out);
}

/// Entries that get no answer may be lost, or the link may be slow. A message that follows them tells the difference.
/// Sending them again on a slow link would keep the peer from ever catching up. A few bytes get a heartbeat interval
/// before that message, and more get an election timeout.
void check_for_loss(State& state, MemberId to, const Peer& peer, Output& out) {
  const Progress& progress = peer.progress;
  const Duration wait =
      progress.can_send_entries(few_bytes) ? state.config.heartbeat_interval : state.config.election_timeout;
  if (!progress.has_in_flight() || state.now < peer.moved_at + wait) return;
  const LogIndex last = progress.next_index().previous();
  send(state, to, AppendRequest{state.term, last, state.log.term_at(last)}, state.vote_write, out);
}

void send_to(State& state, MemberId id, Peer& peer, Output& out) {
  peer.progress.on_compacted(state.log.floor());
  if (peer.is_owed) check_for_loss(state, id, peer, out);
  const std::uint64_t window = state.config.limits.append_window_bytes_max;
  // A learner gets only committed entries, so that it never refuses its vote to every running voter
  // (decisions: Learners get only committed entries).
  const LogIndex last = is_voter(state.conf(), id) ? state.log.last_index() : state.commit;
  bool has_sent = false;
  while (peer.progress.next_index() <= last && peer.progress.can_send_entries(window)) {
    if (const LogIndex next = peer.progress.next_index(); next <= state.log.compacted()) {
      if (std::exchange(peer.reading, next) != next) out.log_reads.push_back(state.log.read_from(next, id));
      break;
    }
    send_append(state, id, peer,
                state.log.slice(peer.progress.next_index(), last, state.config.limits.append_message_bytes_max), out);
    has_sent = true;
  }
  const bool has_news = peer.commit_sent < state.commit && peer.progress.can_send_entries(window);
  const bool has_round = peer.round_sent < state.leading().reads.number();
  if (!has_sent && (peer.is_owed || has_news || has_round)) send_append(state, id, peer, {}, out);
}

}  // namespace

void open_term(State& state, Output& out) {
  state.leadership = Leadership{.first_index = state.log.last_index().next(),
                                .heartbeat_at = state.now + state.config.heartbeat_interval};
  track_members(state);
  append_own(state, EntryType::normal, Bytes(), out);
}

LogIndex append_own(State& state, EntryType type, Bytes data, Output& out) {
  const LogIndex index = state.log.last_index().next();
  append(state, Entry{state.term, index, type, std::move(data)}, out);
  if (type != EntryType::normal) track_members(state);
  return index;
}

void on_append_request(State& state, MemberId from, const AppendRequest& request, Output& out) {
  if (request.term < state.term) return reject(state, from, request, out);
  hear_leader(state, from, request.term, out);

  // Every later leader has the entries that are committed here (thesis 3.6.3). They may have left this member's memory.
  const bool is_known = request.previous_index < state.commit;
  if (!is_known && !state.log.matches(request.previous_index, request.previous_term)) {
    return reject(state, from, request, out);
  }
  for (const Entry& entry : request.entries) {
    if (entry.index <= state.commit || state.log.matches(entry.index, entry.term)) continue;
    if (entry.index <= state.log.last_index()) truncate_from(state, entry.index, out);
    append(state, entry, out);
  }
  const LogIndex last = request.previous_index.plus(request.entries.size());
  state.agreed = std::max(state.agreed, last);
  const bool is_answered = needs_answer(state, request);
  // The leader's commit index may arrive before the entries that it covers.
  state.leader_commit = std::max(state.leader_commit, request.commit);
  state.commit = std::max(state.commit, std::min(state.leader_commit, state.agreed));
  if (!is_answered) return;

  AppendReply reply{.term = state.term, .accepted = true, .read_round = request.read_round};
  LogWriteId write = state.vote_write;
  if (request.entries.empty()) {
    // The reply to a heartbeat does not wait for the disk. It acknowledges the entries that are durable already.
    reply.match_index = std::min(std::max(state.agreed, state.commit), state.log.persisted());
    state.round_answered = request.read_round;
    state.quiet_until = state.now + state.config.heartbeat_interval / 2;
  } else {
    reply.match_index = std::max(last, state.commit);
    write = std::max(write, state.log.write_of(reply.match_index, state.outbox.next_write()));
  }
  send(state, from, reply, write, out);
}

void on_append_reply(State& state, MemberId from, const AppendReply& reply, Output& out) {
  if (reply.term > state.term) {
    log_line(out, LogLevel::info, "higher term in an append reply -> follow it",
             {{"from", from}, {"term", reply.term}});
    return become_follower(state, reply.term, MemberId(), out);
  }
  if (state.role != Role::leader || reply.term < state.term) return;
  const auto found = state.leading().peers.find(from);
  if (found == state.leading().peers.end()) return;
  Peer& peer = found->second;
  peer.heard = state.now;
  peer.round_echoed = std::max(peer.round_echoed, reply.read_round);
  // An earlier event of this turn may have moved next_index before the log's start. A late acknowledgement would then
  // cancel a snapshot, and a rejection would seem late.
  peer.progress.on_compacted(state.log.floor());
  if (reply.accepted) {
    ASSERT(reply.match_index <= state.log.last_index());
    if (reply.match_index > peer.progress.match_index()) peer.moved_at = state.now;
    peer.progress.on_accepted(reply.match_index);
    if (reply.match_index >= peer.lap_end) {
      peer.lap_end = state.commit;
      peer.complete_at = std::exchange(peer.lap_began_at, state.now);
    }
    hold_behind_snapshot(state, peer);
    return advance_commit(state, out);
  }
  if (peer.progress.mode() == Progress::Mode::snapshot) {
    const bool is_in_vain = peer.snapshot_index != LogIndex() && peer.snapshot_index < state.log.floor();
    if (is_in_vain || state.now >= peer.snapshot_lost_at) want_snapshot(state, from, peer, out);
    return;
  }
  const LogIndex hint = reply.hint_index < state.log.compacted()
                            ? std::max(reply.hint_index, state.log.floor())
                            : state.log.newest_not_above(reply.hint_index, reply.hint_term);
  if (!peer.progress.on_rejected(reply.rejected_index, hint)) return;
  if (peer.progress.next_index() > state.log.floor()) {
    peer.is_owed = true;
  } else {
    want_snapshot(state, from, peer, out);
  }
}

void advance_commit(State& state, Output& out) {
  const auto match_index = [&state](MemberId id) {
    if (id == state.config.id) return state.log.persisted();
    const auto peer = state.leading().peers.find(id);
    return peer == state.leading().peers.end() ? LogIndex() : peer->second.progress.match_index();
  };
  LogIndex reached = reached_by_quorum(state.conf(), match_index);
  if (const ConfState* former = former_of_pending_change(state)) {
    reached = std::max(reached, std::min(state.membership.index(), reached_by_quorum(*former, match_index)));
  }
  if (reached <= state.commit || reached < state.leading().first_index) return;
  state.commit = reached;
  inform_removed(state, out);
  leave_if_removed(state, out);
}

void advance_reads(State& state, Output& out) {
  Leadership& leading = state.leading();
  const auto confirm = [&state, &leading, &out] {
    const std::uint64_t echoed = reached_by_quorum(state.conf(), [&state, &leading](MemberId id) {
      return id == state.config.id ? leading.reads.number() : leading.peers.at(id).round_echoed;
    });
    for (const ReadAsked& read : leading.reads.confirm(echoed)) {
      if (read.by == state.config.id) {
        out.reads_ready.push_back({read.context, leading.reads.index()});
      } else {
        send(state, read.by, ReadIndexReply{state.term, read.context, true, leading.reads.index()}, state.vote_write,
             out);
      }
    }
  };
  confirm();
  if (!leading.reads.can_begin() || state.commit < leading.first_index) return;
  leading.reads.begin(state.commit);
  confirm();
}

void send_appends(State& state, Output& out) {
  ASSERT(state.vote_write <= state.outbox.durable());
  for (auto& [id, peer] : state.leading().peers) send_to(state, id, peer, out);
}

void send_read_entries(State& state, const LogRead& read, std::vector<Entry> entries, Output& out) {
  const auto found = state.leading().peers.find(read.peer);
  if (found == state.leading().peers.end() || found->second.reading != read.first) return;
  Peer& peer = found->second;
  peer.reading = LogIndex();
  const bool is_next = peer.progress.mode() == Progress::Mode::replicate && peer.progress.next_index() == read.first;
  if (is_next && read.first > state.log.floor()) send_append(state, read.peer, peer, std::move(entries), out);
}

}  // namespace metastore::raft
