#include "sim/oracles/cost/cost.h"

#include <algorithm>
#include <utility>

namespace metastore::sim {
namespace {

/// The head of an entry in the log, or of its rows in a checkpoint.
constexpr std::uint64_t entry_head_bytes = 64;

bool is_request(const PeerMessage& message) {
  return !holds_alternative<raft::AppendReply>(message) && !holds_alternative<raft::ReadIndexReply>(message) &&
         !holds_alternative<LeaderReply>(message);
}

}  // namespace

void CostOracle::on_booted() {
  run_ = {.applied = subject_.replica().progress().applied, .syncs_allowed = subject_.files->log_syncs() + 16};
  run_.spell.since = subject_.loop->now();
}

void CostOracle::on_input(const Input& input) {
  const Event& event = input.event;
  const auto* envelope = get_if<Envelope>(&event);
  if (holds_alternative<ClientRequest>(event) || holds_alternative<StreamRequest>(event) ||
      holds_alternative<StreamOpened>(event) || (envelope != nullptr && is_request(envelope->message)))
    ++run_.spell.work, ++run_.spell.reads;
  if (envelope != nullptr && holds_alternative<StateHash>(envelope->message)) run_.hash_reports = 0;
  if (const auto* link = get_if<LinkChanged>(&event)) run_.is_blocked[link->peer] = link->is_blocked;
  // A link is blocked if either end says so.
  if (const auto* from = get_if<PeerReported>(&event))
    run_.may_test_disk |= run_.is_blocked[from->peer] || from->report.is_blocked || !from->report.probed.empty();
  if (const auto* written = get_if<LogWritten>(&event)) check_group_commit(written->id);
  if (holds_alternative<ImageInstalled>(event)) run_.engine = {};
  if (const auto* opened = get_if<StreamOpened>(&event)) run_.engine.demands += opened->method == kv::Method::snapshot;
}

void CostOracle::on_turn(const ReplicaStatus& status, const Effects& effects, bool is_calm) {
  const raft::Raft& raft = subject_.replica().raft();
  for (LogIndex at = std::max(run_.applied, raft.compacted_index()); at < status.applied_index; at = at.next())
    run_.engine.entries_bytes += entry_head_bytes + raft.entry(at.next()).data.size();
  const std::uint64_t freed = subject_.replica().store().freed_records();
  run_.engine.applying_turns += std::exchange(run_.freed, freed) != freed || run_.applied != status.applied_index;
  run_.applied = status.applied_index;
  const Revision compacted = subject_.replica().store().compact_revision();
  run_.engine.demands += effects.defragment || std::exchange(run_.engine.compacted, compacted) != compacted;
  if (effects.checkpoint) check_checkpoint(*effects.checkpoint);
  check_syncs(effects);
  if (is_calm) return check_messages(effects);
  run_.spell = {subject_.loop->now()};
}

void CostOracle::check_checkpoint(const Checkpoint& checkpoint) {
  const mvcc::Store& store = subject_.replica().store();
  const std::uint64_t stored = store.encoded_bytes() + store.unfreed_bytes() + store.freed_bytes();
  Engine& engine = run_.engine;
  if (!engine.since) {
    engine.since = subject_.loop->now();
    engine.stored_before = stored - store.unsaved_bytes();
    engine.freed_before = store.freed_records() - store.unsaved_erases();
    return;
  }
  ++checkpoints_;
  const std::uint64_t changed = left_of(stored, engine.stored_before) + engine.entries_bytes;
  // An erase is short, but takes as long as a record of 128 bytes.
  const std::uint64_t weight = changed + 128 * (store.freed_records() - engine.freed_before);
  const std::uint64_t records = config().checkpoint_records;
  const auto intervals = static_cast<std::uint64_t>((subject_.loop->now() - *engine.since).nanoseconds() /
                                                    config().checkpoint_interval.nanoseconds());
  const std::uint64_t due = engine.demands + std::min(intervals, engine.applying_turns) +
                            weight / subject_.limits.checkpoint_bytes +
                            (records == 0 ? 0 : weight / entry_head_bytes / records);
  demand(++engine.checkpoints, 2 * due, "checkpoints");
  // Each checkpoint has the applied index. Users, roles and members are written whole.
  demand(engine.bytes += checkpoint.size_bytes(), 2 * weight + 256 * engine.checkpoints + 16'384,
         "bytes of checkpoints");
}

std::uint64_t CostOracle::syncs_for(std::uint64_t bytes) const {
  return 2 * bytes / subject_.limits.wal_batch_bytes_max + 8 * bytes / subject_.limits.wal_segment_bytes;
}

void CostOracle::check_syncs(const Effects& effects) {
  bool needs_sync = false;
  for (const raft::LogWrite& write : effects.log_writes) {
    std::uint64_t bytes = entry_head_bytes;
    for (const raft::Entry& entry : write.append) bytes += entry_head_bytes + entry.data.size();
    run_.unsynced.push_back({write.id, subject_.files->log_syncs(), bytes});
    run_.unsynced_bytes += bytes;
    run_.spell.work += write.append.size();
    const raft::HardState former = std::exchange(run_.hard_state, write.hard_state.value_or(run_.hard_state));
    const bool has_vote = former.term != run_.hard_state.term || former.vote != run_.hard_state.vote;
    const bool commits_change = former.commit < subject_.replica().raft().conf_index();
    needs_sync = needs_sync || !write.append.empty() || write.mark || has_vote || commits_change ||
                 std::exchange(run_.may_test_disk, false);
    run_.written_bytes += bytes;
  }
  run_.syncs_allowed += needs_sync;
  demand(subject_.files->log_syncs(), run_.syncs_allowed + syncs_for(run_.written_bytes), "syncs of the log");
}

void CostOracle::check_group_commit(LogWriteId written) {
  run_.syncs_awaited = std::max(run_.syncs_awaited, 8 + syncs_for(run_.unsynced_bytes));
  for (; !run_.unsynced.empty() && run_.unsynced.front().id <= written; run_.unsynced.pop_front()) {
    const Write& write = run_.unsynced.front();
    demand(subject_.files->log_syncs() - write.syncs_before, run_.syncs_awaited, "syncs before one write is durable");
    run_.unsynced_bytes -= write.bytes;
  }
  if (run_.unsynced.empty()) run_.syncs_awaited = 0;
}

void CostOracle::on_append(MemberId to, const raft::AppendRequest& append) {
  Spell& spell = run_.spell;
  spell.rounds += append.read_round > spell.read_round;
  spell.read_round = std::max(spell.read_round, append.read_round);
  LogIndex& sent = spell.sent[to];
  for (const raft::Entry& entry : append.entries) {
    const bool is_new = entry.index > sent;
    (is_new ? spell.new_bytes : spell.repeated_bytes) += entry_head_bytes + entry.data.size();
    spell.work += is_new;
    sent = std::max(sent, entry.index);
  }
}

void CostOracle::check_messages(const Effects& effects) {
  if (effects.messages.empty()) return;
  calm_messages_ += effects.messages.size();
  Spell& spell = run_.spell;
  for (const Envelope& envelope : effects.messages) {
    if (const auto* append = get_if<raft::AppendRequest>(&envelope.message)) on_append(envelope.to, *append);
    // Without a term or an index, it is a question.
    const auto* report = get_if<StateHash>(&envelope.message);
    if (report != nullptr && report->term != Term() && report->index != LogIndex()) {
      const std::pair hash(report->term, report->index);
      if (std::exchange(run_.hash, hash) != hash) run_.hash_reports = 0;
      demand(++run_.hash_reports, subject_.plan.machines(), "reports of one state hash");
    }
    spell.messages += !holds_alternative<SnapshotPart>(envelope.message);
  }
  const auto beats = static_cast<std::uint64_t>(8 + (subject_.loop->now() - spell.since).nanoseconds() /
                                                        config().heartbeat_interval.nanoseconds());
  // An entry is sent to each peer, and later its commit. A read takes one round, and a request one reply.
  demand(spell.messages, 2 * (subject_.plan.machines() * (beats + spell.work)), "messages to peers");
  demand(spell.rounds, 2 * (beats + spell.reads), "ReadIndex rounds");
  demand(spell.repeated_bytes, spell.new_bytes + 4 * subject_.plan.value_bytes_max + 16'384,
         "bytes of repeated entries");
}

void CostOracle::demand(std::uint64_t cost, std::uint64_t bound, std::string_view what) {
  if (cost <= bound) return;
  subject_.verdict.defer(Violation{Oracle::in_proportion, subject_.world.now(),
                                   "member " + std::to_string(subject_.machine) + " needs " + std::to_string(cost) +
                                       " " + std::string(what) + ", and its work explains " + std::to_string(bound)});
}

void CostOracle::count(Counts& counts) const {
  counts.add("judged: cost, checkpoints", checkpoints_);
  if (subject_.plan.machines() > 1) counts.add("judged: cost, messages in calm times", calm_messages_);
}

}  // namespace metastore::sim
