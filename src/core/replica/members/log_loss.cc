#include "core/replica/members/log_loss.h"

namespace metastore {
namespace {

/// 0 if the log in memory does not tell.
Term known_term(const raft::Raft& raft, LogIndex index) {
  if (index < raft.compacted_index() || index > raft.last_index()) return Term();
  return index == raft.compacted_index() ? raft.mark_at(index).term : raft.entry(index).term;
}

bool contradicts_commit(const raft::Raft& raft, LogIndex index, Term term) {
  // Terms never fall along a log.
  if (index > raft.commit_index()) return term < known_term(raft, raft.commit_index());
  if (index < raft.compacted_index()) return term > known_term(raft, raft.compacted_index());
  return term != known_term(raft, index);
}

void stop_for(LogLoss loss, LogIndex index, const raft::Raft& raft, Effects& effects) {
  effects.log_loss = loss;
  effects.log_lines.push_back(
      {LogLevel::error,
       loss == LogLoss::own ? "the log lacks an acknowledged entry" : "the leader lacks a committed entry",
       {{"index", index.value()}, {"last-index", raft.last_index().value()}}});
}

}  // namespace

bool screen(ReplicaState& state, MemberId from, const raft::AppendReply& reply) {
  const raft::Raft& raft = state.raft;
  if (!state.is_leader() || reply.term != raft.term()) return true;
  if (reply.accepted) {
    if (reply.match_index <= raft.last_index()) return true;
    // The peer has committed more than this log holds. The last entry shows it that the two logs differ.
    state.send(from, raft::AppendRequest{raft.term(), raft.last_index(), raft.term()});
    return false;
  }
  for (const raft::PeerStatus& peer : raft.peers()) {
    // Its log may be too short, or have another entry there.
    if (peer.id != from || (reply.hint_index >= peer.match_index && reply.rejected_index > peer.match_index)) continue;
    state.send(from, LogReminder{raft.term(), peer.match_index, known_term(raft, peer.match_index)});
  }
  return true;
}

bool screen(const ReplicaState& state, const raft::AppendRequest& request, Effects& effects) {
  const raft::Raft& raft = state.raft;
  if (request.term < raft.term()) return true;
  // If two logs agree in one entry, they agree in all before it. So the newest committed one is enough.
  LogIndex index = request.previous_index;
  Term term = request.previous_term;
  for (const raft::Entry& entry : request.entries) {
    if (entry.index > raft.commit_index()) break;
    index = entry.index;
    term = entry.term;
  }
  if (!contradicts_commit(raft, index, term)) return true;
  stop_for(LogLoss::of_leader, index, raft, effects);
  return false;
}

void on_reminder(const ReplicaState& state, const LogReminder& reminder, Effects& effects) {
  const raft::Raft& raft = state.raft;
  // A later leader may have replaced the entry.
  if (raft.term() > reminder.term || reminder.index <= raft.commit_index()) return;
  const bool is_held = reminder.index <= raft.last_index() &&
                       (reminder.entry_term == Term() || reminder.entry_term == known_term(raft, reminder.index));
  if (!is_held) stop_for(LogLoss::own, reminder.index, raft, effects);
}

}  // namespace metastore
