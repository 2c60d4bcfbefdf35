#include "sim/oracles/calls/limit_duties.h"

#include <algorithm>
#include <utility>

namespace metastore::sim {

Limit LimitDutyOracle::limit_of_write(std::uint64_t allowance) const {
  const Replica& replica = subject_.replica();
  if (replica.raft().commit_index() > replica.progress().applied.plus(allowance * limits().unapplied_entries_max))
    return &Limits::unapplied_entries_max;
  if (run_.checkpoint && replica.store().unsaved_bytes() > limits().checkpoint_waiting_bytes_max)
    return &Limits::checkpoint_waiting_bytes_max;
  return run_.uncommitted.size() >= allowance * limits().proposals_pending_max ? &Limits::proposals_pending_max
                                                                               : nullptr;
}

Limit LimitDutyOracle::limit_of_request(const ClientRequest& request) const {
  // The member's own reads are exempt. A request with a token may first wait for the entry of its login.
  const auth::Caller& caller = request.caller;
  if (caller.kind == auth::Caller::Kind::member || (caller.proven_at != 0 && caller.proven_at != auth::ageless))
    return nullptr;
  const Waiting& waiting = subject_.replica().calls().waiting;
  if (request.method == kv::Method::range || request.method == kv::Method::lease_time_to_live)
    return waiting.reads() >= limits().reads_pending_max ? &Limits::reads_pending_max : nullptr;
  // A put without space may wait for its alarm.
  const bool has_space = subject_.replica().config().quota_bytes < 0 && limits().memory_bytes_max >= no_bound;
  if (request.method != kv::Method::delete_range && (request.method != kv::Method::put || !has_space)) return nullptr;
  if (request.message.size() > limits().request_bytes_max) return &Limits::request_bytes_max;
  return waiting.proposals() >= limits().proposals_pending_max ? &Limits::proposals_pending_max : limit_of_write(1);
}

void LimitDutyOracle::check_forward() {
  const raft::Raft& raft = subject_.replica().raft();
  if (const auto forward = std::exchange(run_.forward, std::nullopt); forward && raft.last_index() > forward->last) {
    if (forward->reached != nullptr) fail(forward->reached, "appends the proposal of a peer");
    run_.uncommitted.push_back(raft.last_index());
  }
  if (std::exchange(run_.term, raft.term()) != raft.term() || raft.role() != raft::Role::leader)
    run_.uncommitted.clear();
  while (!run_.uncommitted.empty() && run_.uncommitted.front() <= raft.commit_index()) run_.uncommitted.pop_front();
}

void LimitDutyOracle::on_input(const Input& input) {
  check_forward();
  const Replica& replica = subject_.replica();
  if (const auto* request = get_if<ClientRequest>(&input.event)) {
    if (const Limit limit = limit_of_request(*request)) run_.to_refuse.emplace(request->id, limit);
  } else if (const auto* envelope = get_if<Envelope>(&input.event)) {
    const auto* forward = get_if<ProposalForward>(&envelope->message);
    if (forward != nullptr && forward->type == raft::EntryType::normal)
      run_.forward = {replica.raft().last_index(), limit_of_write(replica.config().prefers_revocations ? 2 : 1)};
    const auto* reply = get_if<raft::SnapshotReply>(&envelope->message);
    if (reply != nullptr && run_.snapshots[envelope->from].image == reply->image) {
      auto& bytes = run_.snapshots[envelope->from].bytes;
      bytes.erase(bytes.begin(), bytes.lower_bound(reply->parts));
    }
  } else if (const auto* written = get_if<CheckpointWritten>(&input.event)) {
    run_.saved_revision = std::exchange(run_.checkpoint, std::nullopt).value_or(Revision());
    run_.saved_index = written->applied_index;
  } else if (const auto* closed = get_if<StreamClosed>(&input.event)) {
    run_.backups.erase(closed->id);
  } else if (holds_alternative<ImageInstalled>(input.event)) {
    run_.saved_revision = Revision();
  }
}

void LimitDutyOracle::on_turn(const ReplicaStatus& status, const Effects& effects) {
  for (const Reply& reply : effects.replies) {
    if (holds_alternative<ErrorCode>(reply.result)) refusals_ += run_.to_refuse.erase(reply.id);
  }
  for (const auto& [id, limit] : run_.to_refuse) fail(limit, "takes request " + std::to_string(id.value()));
  run_.to_refuse.clear();
  if (effects.checkpoint) run_.checkpoint = status.revision;
  for (const Envelope& envelope : effects.messages) {
    const auto* append = get_if<raft::AppendRequest>(&envelope.message);
    if (append != nullptr && !append->entries.empty()) check_append(envelope.to, *append);
    if (holds_alternative<ProposalRefused>(envelope.message))
      refused_forwards_ += std::ranges::contains(effects.log_lines, &Limits::memory_bytes_max, limit_of);
    if (const auto* part = get_if<SnapshotPart>(&envelope.message)) check_part(envelope.to, *part);
  }
  check_readers(effects);
  check_watchers();
  check_memory(status, effects);
  check_marks(effects);
  check_compaction(status);
}

void LimitDutyOracle::check_append(MemberId to, const raft::AppendRequest& append) {
  std::uint64_t bytes = 0;
  for (const raft::Entry& entry : append.entries) bytes += entry.data.size();
  if (append.entries.size() > 1 && bytes > limits().append_message_bytes_max)
    fail(&Limits::append_message_bytes_max, "sends " + std::to_string(bytes) + " bytes of entries at once");
  // A walk over a large window would take too long.
  if (limits().append_window_bytes_max > 16'384) return;
  const raft::Raft& raft = subject_.replica().raft();
  bytes = 0;
  for (const raft::PeerStatus& peer : raft.peers()) {
    if (peer.id != to || peer.is_probed || peer.is_snapshotted || append.previous_index >= peer.next_index) continue;
    // Until the first reply, a leader assumes that the peer has its whole log.
    if (peer.match_index == LogIndex()) continue;
    for (LogIndex at = std::max(peer.match_index, raft.compacted_index()); at < append.previous_index; at = at.next())
      bytes += raft.entry(at.next()).data.size();
  }
  if (bytes > limits().append_window_bytes_max)
    fail(&Limits::append_window_bytes_max, "sends more after " + std::to_string(bytes) + " unacknowledged bytes");
}

void LimitDutyOracle::check_part(MemberId to, const SnapshotPart& part) {
  SentSnapshot& sent = run_.snapshots[to];
  if (sent.image != part.image) sent = {part.image};
  if (!sent.bytes.emplace(part.number, part.rows.size()).second) return;
  std::uint64_t bytes = 0;
  for (const auto& [number, size] : sent.bytes) bytes += number < part.number ? size : 0;
  if (bytes > limits().snapshot_window_bytes)
    fail(&Limits::snapshot_window_bytes, "sends a part after " + std::to_string(bytes) + " unacknowledged bytes");
}

void LimitDutyOracle::check_watchers() {
  const mvcc::Store& store = subject_.replica().store();
  const Revision former = std::exchange(run_.excess_watch_pin, mvcc::unpinned);
  const Revision pin = subject_.replica().calls().watches.watchers().pinned();
  if (!subject_.replica().has_store() || pin >= store.compact_revision() || store.is_compacted()) return;
  if (pin >= store.oldest_within(limits().watch_pinned_bytes_max)) return;
  run_.excess_watch_pin = pin;
  if (pin == former) fail(&Limits::watch_pinned_bytes_max, "keeps compacted history for a watcher");
}

void LimitDutyOracle::check_readers(const Effects& effects) {
  const mvcc::Store& store = subject_.replica().store();
  for (const Chunk& chunk : effects.chunks) {
    if (chunk.is_of_backup) run_.backups.try_emplace(chunk.id, store.freed_bytes());
  }
  for (const StreamEnd& end : effects.stream_ends) run_.backups.erase(end.id);
  if (run_.backups.size() > limits().backups_max) fail(&Limits::backups_max, "sends one more backup");
  for (const auto& [id, freed_bytes] : run_.backups) {
    if (left_of(store.freed_bytes(), freed_bytes) > limits().pinned_bytes_max)
      fail(&Limits::pinned_bytes_max, "keeps compacted history for a backup");
  }
  const Calls& calls = subject_.replica().calls();
  const Revision former = std::exchange(run_.excess_pin, mvcc::unpinned);
  if (!subject_.replica().has_store() || store.unfreed_bytes() <= limits().pinned_bytes_max) return;
  const Revision pin = std::min(calls.large_answers.pinned(), calls.watches.pinned());
  if (pin >= std::min(store.compact_revision(), store.oldest_within(limits().pinned_bytes_max))) return;
  run_.excess_pin = pin;
  if (pin == former) fail(&Limits::pinned_bytes_max, "keeps compacted history for a response");
}

void LimitDutyOracle::check_memory(const ReplicaStatus& status, const Effects& effects) {
  const Replica& replica = subject_.replica();
  if (!replica.config().has_engine || !replica.has_store()) return;
  const raft::Raft& raft = replica.raft();
  if (std::exchange(run_.applied, status.applied_index) != status.applied_index &&
      raft.applied_bytes() > limits().log_bytes_max &&
      raft.compacted_index() < std::min(run_.saved_index, raft.persisted_index()))
    fail(&Limits::log_bytes_max, "keeps entries that a checkpoint covers");
  const auto& values = replica.store().values();
  if (values.cached_bytes() > limits().value_cache_bytes && effects.wake_at > subject_.loop->now() &&
      values.can_drop(std::min(run_.saved_revision, replica.holds().floor())))
    fail(&Limits::value_cache_bytes, "keeps values that a checkpoint covers");
}

void LimitDutyOracle::check_marks(const Effects& effects) {
  const LogIndex compacted = subject_.replica().raft().compacted_index();
  if (!run_.marked) run_.marked = compacted;
  bool appends = false;
  for (const raft::LogWrite& write : effects.log_writes) {
    if (write.mark) run_.marked = write.mark->index;
    appends = appends || !write.append.empty();
  }
  if (std::exchange(run_.left_memory, compacted) >= run_.marked->plus(limits().mark_entries) && appends)
    fail(&Limits::mark_entries, "writes no mark for compacted entries");
}

void LimitDutyOracle::check_compaction(const ReplicaStatus& status) {
  const Retention& retention = subject_.replica().config().retention;
  // A forked member has compacted in its recording.
  if ((retention.period == Duration() && retention.revisions == 0) || subject_.plan.origin != nullptr) return;
  for (const kv::Command& command : subject_.own_commands) {
    if (const auto* compaction = get_if<kv::CompactionRequest>(&command.body)) run_.compacted = compaction->revision;
  }
  if (!subject_.replica().raft().accepts_proposals()) return run_.aging.reset();
  const Instant now = subject_.world.now();
  if (!run_.aging || run_.aging->revision <= run_.compacted)
    run_.aging = {status.revision.value() - static_cast<std::int64_t>(retention.revisions), now};
  // A revision ages for one period, and then waits for at most one more. The third covers slow clocks.
  const Duration period = retention.period > Duration()
                              ? std::max(retention.period, Duration::milliseconds(100))
                              : Duration::milliseconds(static_cast<std::int64_t>(limits().retention_look_ms));
  if (now <= std::max(run_.aging->since, subject_.steady_since) + period * 3) return;
  subject_.verdict.fail({Oracle::keeps_retention, now,
                         "the leader does not compact revision " + std::to_string(run_.aging->revision) + " in time"});
}

void LimitDutyOracle::fail(Limit limit, const std::string& what) {
  subject_.verdict.fail(
      {Oracle::within_limits, subject_.world.now(),
       "member " + std::to_string(subject_.machine) + " " + what + " beyond " + std::string(name(limit))});
}

void LimitDutyOracle::count(Counts& counts) const {
  counts.add("judged: O10 requests that a limit had to refuse", refusals_);
  if (refused_forwards_ > 0) counts.add("mark: writes that only the leader refused for its memory", refused_forwards_);
}

}  // namespace metastore::sim
