#include "core/replica/replica.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/assert.h"
#include "core/base/overloaded.h"
#include "core/kv/cost.h"
#include "core/kv/first_key.h"
#include "core/raft/log.h"
#include "core/replica/members/log_loss.h"
#include "core/replica/parts.h"
#include "core/replica/requests/reply_cost.h"
#include "core/replica/shared/write_backlog.h"

namespace metastore {
namespace {

constexpr mvcc::Holder entry_holder{mvcc::Holder::Kind::entry};

/// After a failed txn, kube-apiserver waits for the progress of its watch before it retries.
bool is_conflict(const kv::Applied& applied) {
  return applied.answer.has_value() && applied.answer->is_of_failed_txn();
}

}  // namespace

Replica::Replica(const Config& config, Recovered recovered, Instant now)
    : state_(config, std::move(recovered), now),
      calls_(state_.config, state_.holds, state_.memory),
      own_parts_(std::make_unique<Parts>(state_, calls_, now)) {
  calls_.watches.access().follow(state_.accounts());
  calls_.watches.on_applied(state_.store());
  charge_memory();
}

Replica::~Replica() = default;

void Replica::step(const Input& input, Effects& effects) {
  const Instant now = input.now;
  const Overloaded visitor{
      [&](const Woken&) { state_.raft.on_woken(now, state_.raft_output); },
      [&](const Stopping&) {
        parts_.health.on_stopping();
        parts_.transfers.resign(now);
        router_.stop(effects);
      },
      [&](const Envelope& envelope) { on_peer_message(now, envelope, effects); },
      [&](const LogWritten& event) {
        parts_.snapshots.on_log_written(event.id);
        parts_.health.on_log_written(now);
        state_.raft.on_log_written(now, event.id, state_.raft_output);
      },
      [&](const EntriesRead& event) { parts_.snapshots.on_entries_read(now, event); },
      [&](const ClientRequest& event) { router_.on_request(now, event, effects); },
      [&](const BatchEnded&) { end_turn(now, effects); },
      [&](const StreamOpened& event) { router_.open_stream(now, event, effects); },
      [&](const StreamRequest& event) { router_.on_stream_request(now, event, effects); },
      [&](const StreamRequestsEnded& event) { router_.end_requests(event, effects); },
      [&](const StreamDrained& event) {
        if (calls_.streams.find(event.id) == kv::Method::watch) return calls_.watches.drained(event.id, event.bytes);
        calls_.large_answers.drained(event.id, event.bytes);
        parts_.backups.on_drained(now, event);
      },
      [&](const StreamClosed& event) { calls_.close(event.id); },
      [&](const RequestCanceled& event) { calls_.cancel(event.id, effects); },
      [&](const MemoryCharged& event) { state_.memory.charge(event.use, event.bytes); },
      [&](const MemoryResized& event) {
        state_.memory.resize(event.bytes);
        effects.log_lines.push_back({LogLevel::info, "the memory limit has changed", {{"memory-limit", event.bytes}}});
      },
      [&](const DiskMeasured& event) { state_.disk_room_bytes = event.room_bytes; },
      [&](const ConnectionFull& event) {
        calls_.set_full(event.connection, event.is_full, store().values().lent_bytes() > 0);
      },
      [&](const CheckpointWritten& event) { parts_.checkpoints.on_written(event.applied_index); },
      [&](const Defragmented& event) { parts_.defragmentation.on_done(now, event, effects); },
      [&](const PeerConnected& event) {
        parts_.changes.on_connected(event.peer, now);
        parts_.proposals.on_connected(now, event.peer);
        // A late reply may have ended the probing while there was no connection.
        state_.raft.on_entries_lost(event.peer);
      },
      [&](const PeerLost& event) { parts_.changes.on_disconnected(event.peer); },
      [&](const PeerUnreachable& event) {
        parts_.changes.on_disconnected(event.peer);
        parts_.health.on_unreachable(event.peer);
        state_.raft.on_peer_unreachable(now, event.peer, state_.raft_output);
      },
      [&](const PeerReported& event) { parts_.health.on_report(now, event); },
      [&](const LinkChanged& event) { parts_.health.on_link(event); },
      [&](const PeerMemoryLimit& event) { state_.peer_memory_limits[event.peer] = event.bytes; },
      [&](const ScrubEnded& event) { parts_.health.on_scrub(event); },
      [&](const Expelled&) { parts_.peers.on_expelled(now); },
      [&](const RejoinAsked& event) { parts_.replacements.on_asked(now, event); },
      [&](const BackupRead& event) { parts_.backups.on_read(now, event); },
      [&](const BackupFailed& event) { parts_.backups.on_failed(event, effects); },
      [&](const ImageStaged& event) { parts_.snapshots.on_staged(event); },
      [&](const ImageInstalled& event) { on_snapshot_installed(event, effects); },
      [&](const Fetched& event) { on_fetched(event, effects); },
      [&](const PasswordChecked& event) { parts_.logins.on_checked(now, event, effects); },
  };
  visit(visitor, input.event);
}

void Replica::end_turn(Instant now, Effects& effects) {
  advance_state(now, effects);
  propose_due(now, effects);
  flush_raft(now, effects);
  serve_clients(now, effects);
  // Only a new start can load the former store again.
  effects.lacks_store = !state_.has_store && (!parts_.snapshots.is_receiving() || state_.is_leader() ||
                                              parts_.snapshots.received_bytes() > state_.memory.usable());
  // Resignations are not saved state, so emit them in this turn.
  effects.resignations = std::exchange(state_.raft_output.resignations, {});
  effects.work = calls_.scheduler.take_reports();
  effects.wake_at = wake_at(now);
  if (trail_) last_trail_ = std::exchange(*trail_, {});
}

void Replica::advance_state(Instant now, Effects& effects) {
  router_.resume(now, effects);
  if (router_.is_stopping()) parts_.transfers.resign(now);
  make_room_for_snapshot(effects);
  parts_.leases.stop_if_deposed();
  parts_.proposals.forget_committed();
  apply_committed(now, effects);
  if (parts_.comparison.vote().run(now, effects)) stop_serving_keys(effects);
  state_.expire_tokens(now);
  parts_.compactions.run(now, effects);
  charge_memory();
}

void Replica::propose_due(Instant now, Effects& effects) {
  // What has waited for a lease checkpoint goes first. On a slow log, the next checkpoint is already due.
  parts_.comparison.run_baseline(now, effects);
  parts_.leases.answer_keep_alives(now, effects);
  parts_.leases.count_down(now);
  parts_.replacements.run(now, effects);
  parts_.proposals.append_held(now, effects);
  parts_.proposals.repeat_forward(now);
  if (auto taken = parts_.large_transactions.take(now, parts_.proposals.proposed_at())) {
    parts_.proposals.append(now, *std::move(taken), effects);
  }
  while (auto taken = parts_.rewrites.take()) parts_.proposals.append(now, *std::move(taken), effects);
  parts_.compactions.propose_if_due(now, effects);
  parts_.update_replies.run(now, effects);
  parts_.space.run(now, effects);
  parts_.comparison.run(now, effects);
  parts_.records.run(now, effects);
  parts_.publication.run(now, effects);
  parts_.initial_root.run(now, effects);
}

void Replica::flush_raft(Instant now, Effects& effects) {
  parts_.publication.begin_round(now);
  if ((calls_.reads.has_gathered() || parts_.health.needs_read()) && state_.has_leader()) {
    ASSERT(state_.raft.read_index(now, calls_.reads.begin_round(), state_.raft_output).ok());
  }
  parts_.leader_calls.send(now, effects);
  parts_.snapshots.run(now, parts_.comparison.vote().may_send_snapshots(now), effects);
  state_.raft.flush(now, state_.raft_output);
  parts_.publication.advance_round(now);
  take_raft_output(effects);
  parts_.peers.announce(now, effects);
  parts_.changes.report_missing_majority(now, effects);
  parts_.peers.leave_if_removed(now, effects);
  parts_.leader.observe(now);
  parts_.defragmentation.run(now, effects);
  parts_.backups.run(now, effects);
  parts_.checkpoints.take_if_due(now, effects);
  parts_.pace.run(effects.messages, awaits_checkpoint());
}

void Replica::serve_clients(Instant now, Effects& effects) {
  router_.take_confirmed_reads();
  read_server_.run(now, effects);
  parts_.leases.answer_keep_alives(now, effects);
  parts_.key_hashes.run(now);
  parts_.transfers.answer_finished(effects);
  calls_.expire_canceled(now, effects);
  router_.refuse_late(now, effects);
  for (const RequestId id : calls_.streams.expired(now)) {
    calls_.end_stream(id, ErrorCode::deadline_exceeded, effects);
  }
  parts_.leader.end_leaderless_streams(now, effects);
  std::vector<watch::Response> responses;
  calls_.watches.flush(state_.store(), state_.header(), now, responses);
  Calls::send(std::move(responses), effects);
  calls_.end_denied_watches(effects);
  calls_.large_answers.expire(now, effects);
  grant(now, effects);
  calls_.after_grants(now, store().values().lent_bytes() > 0, effects);
  parts_.leader_calls.reply_to_peers(effects);
  if (!parts_.comparison.vote().is_pending() && !parts_.initial_root.is_pending())
    parts_.publication.serve_if_ready(effects);
  parts_.health.run(now, effects);
  parts_.prefetcher.run();
  parts_.values.run(effects);
  charge_memory();
}

void Replica::grant(Instant now, Effects& effects) {
  std::vector<watch::Response> responses;
  while (const std::optional<Grant> granted = calls_.scheduler.next()) {
    switch (granted->of) {
      case Grant::Of::answer:
        calls_.large_answers.produce(state_.store(), granted->id, effects);
        break;
      case Grant::Of::watch:
        calls_.watches.produce(granted->id, state_.store(), responses);
        break;
      case Grant::Of::backup:
        parts_.backups.produce(granted->id, effects);
        break;
      case Grant::Of::hash:
        parts_.key_hashes.produce(effects);
        break;
      case Grant::Of::whole_read:
        read_server_.produce(now, granted->id, effects);
        break;
    }
  }
  Calls::send(std::move(responses), effects);
}

void Replica::charge_memory() {
  Memory& memory = state_.memory;
  const bool has_engine = config().has_engine;
  memory.charge(Use::store, kv::resident_bytes(applier(), has_engine) + quota_usage().memory_bytes());
  memory.reserve_for_deletion(state_.has_store ? store().deletion_bytes() : 0);
  memory.set_unfreed(std::max(store().unfreed_memory(), has_engine || !state_.has_store ? 0 : store().unfreed_bytes()));
  const std::uint64_t unwritten =
      applier().half_applied_bytes() + store().unsaved_bytes() + parts_.checkpoints.bytes_under_way();
  // The cache cannot drop a value before the engine has it, and the engine copies it into its pages.
  const std::uint64_t cached = has_engine ? store().values().cached_bytes() : 0;
  memory.charge(Use::cache, left_of(cached, unwritten));
  memory.charge(Use::log, state_.raft.applied_bytes() + state_.raft.unapplied_bytes() + unwritten +
                              std::min(cached, unwritten) + parts_.snapshots.received_bytes() +
                              parts_.snapshots.window_bytes());
  memory.charge(Use::reads, store().values().lent_bytes() + calls_.large_answers.held_bytes());
  memory.charge(Use::calls, calls_.held_bytes());
  memory.charge(Use::watchers, calls_.watches.watchers().held_bytes());
}

Instant Replica::awaits_leader_until(Instant now, Instant deadline) const {
  return parts_.leader.awaits_until(now, deadline);
}

const mvcc::QuotaUsage& Replica::quota_usage() const { return parts_.quotas.usage(); }

bool Replica::is_resigning() const { return parts_.transfers.is_resigning() || raft().transferee() != MemberId(); }

const std::string& Replica::defragment_failure() const { return parts_.defragmentation.failure(); }

const std::optional<StateHash>& Replica::compared_hash() const { return parts_.comparison.own(); }

bool Replica::sends_clients_away() const { return parts_.health.sends_clients_away(); }

bool Replica::is_reported_down(Instant now, MemberId member) const {
  return parts_.health.is_reported_down(now, member);
}

bool Replica::is_engine_behind() const { return WriteBacklog(state_).slows_clients(); }

bool Replica::awaits_checkpoint() const { return parts_.rewrites.delays_next_entry(); }

Instant Replica::wake_at(Instant now) const {
  const bool can_apply = state_.has_store && state_.applied_index < state_.raft.commit_index() &&
                         !parts_.snapshots.is_installing() && !state_.holds.is_waiting(entry_holder) &&
                         !calls_.watches.awaits_values() && !awaits_checkpoint();
  const bool can_confirm = state_.has_leader() && calls_.reads.has_gathered();
  if (can_apply || can_confirm || calls_.reads.has_ready() || calls_.watches.has_more() ||
      calls_.scheduler.has_more() || router_.can_resume()) {
    return now;
  }
  Instant of_parts;
  with_all(parts_, [&](const auto&... part) { of_parts = std::min({part.wake_at(now)...}); });
  return std::min({of_parts, state_.raft.wake_at(), calls_.waiting.next_deadline(), calls_.streams.next_deadline(),
                   calls_.watches.wake_at(), calls_.large_answers.wake_at(), calls_.refuses_deferred_at});
}

void Replica::on_fetched(const Fetched& event, Effects& effects) {
  using Kind = mvcc::Holder::Kind;
  const std::optional<mvcc::Holder> holder = parts_.values.on_fetched(event, effects);
  if (!holder.has_value()) return;
  const bool is_answer = holder->kind == Kind::answer || holder->kind == Kind::small_answer;
  if (holder->kind == Kind::read || (is_answer && calls_.large_answers.answer(RequestId(holder->id)).is_by_key()))
    parts_.values.on_read_by_key(*holder);
  // The other holders look at the end of the turn whether they still wait.
  if (holder->kind == Kind::read) calls_.reads.resume(holder->id);
  if (holder->kind == Kind::outbox) calls_.watches.drained(RequestId(holder->id), 0);
  if (is_answer) calls_.large_answers.on_fetched(state_.store(), RequestId(holder->id), effects);
}

void Replica::take_raft_output(Effects& effects) {
  const auto move_to = [](auto& target, auto& source) {
    std::move(source.begin(), source.end(), std::back_inserter(target));
    source.clear();
  };
  raft::Output& output = state_.raft_output;
  move_to(effects.log_writes, output.log_writes);
  move_to(effects.log_reads, output.log_reads);
  move_to(effects.messages, state_.messages());
  move_to(effects.log_lines, output.log_lines);
  for (const raft::ReadReady& ready : output.reads_ready) calls_.reads.confirm(ready.context, ready.index);
  if (!output.reads_ready.empty()) parts_.health.on_read_confirmed();
  output.reads_ready.clear();
  // The next leader can still confirm these reads before their deadlines.
  state_.counts.reads_failed += output.reads_failed.size();
  if (!output.reads_failed.empty()) calls_.reads.regather();
  output.reads_failed.clear();
}

void Replica::apply_committed(Instant now, Effects& effects) {
  calls_.watches.go_on(state_.store());
  if (parts_.snapshots.is_installing() || !state_.has_store) return;
  // An entry that has taken several steps ends its last one, so that the rest of the turn sees a whole state.
  std::uint64_t bytes_left = state_.applier->is_half_applied() ? 1 : state_.config.limits.apply_bytes_a_step;
  const auto key_at = [this](std::size_t number) {
    return kv::first_key_of_command(state_.raft.entry(state_.applied_index.plus(number + 1)).data.view());
  };
  const LogIndex commit = state_.raft.commit_index();
  for (std::size_t warmed = 0; state_.applied_index < commit && bytes_left > 0 && !calls_.watches.is_busy(); --warmed) {
    if (awaits_checkpoint()) break;
    if (warmed == 0) warmed = state_.store().warm(commit.value() - state_.applied_index.value(), key_at);
    const raft::Entry& entry = state_.raft.entry(state_.applied_index.next());
    const ReplyCost cost(effects, *state_.applier);
    if (entry.term == state_.raft.term()) parts_.leases.begin_to_count_down(now);
    if (entry.type == raft::EntryType::normal && !entry.data.empty()) {
      if (!apply_command(now, entry, effects)) break;
    } else {
      state_.applied_index = entry.index;
      const std::optional<Waiting::Key> key = parts_.proposals.take(entry);
      if (entry.type == raft::EntryType::conf_change) {
        if (auto reply = parts_.changes.apply(entry, key, effects)) parts_.update_replies.add(*key, *std::move(reply));
      }
    }
    if (keeps_applied_) note_applied(entry.term, &entry);
    state_.unsaved_entries_bytes += raft::size_bytes(entry);
    // A new cluster's first entries take one step. After a part of them, the other members would seem removed.
    if (entry.term > Term(1)) bytes_left -= std::min(bytes_left, entry.data.size() + cost.bytes());
  }
  state_.raft.on_applied(state_.applied_index, parts_.checkpoints.written(), state_.memory.share(Use::log) / 2);
}

bool Replica::apply_command(Instant now, const raft::Entry& entry, Effects& effects) {
  if (state_.applier->is_half_applied()) {
    if (state_.holds.is_waiting(entry_holder)) return false;
    state_.holds.release(entry_holder);
  }
  const std::uint64_t in_use_bytes = kv::size_in_use(*state_.applier);
  const Revision revision = state_.store().current_revision();
  const std::uint64_t work_bytes = state_.applier->work_bytes();
  std::optional<kv::Applied> result =
      state_.applier->apply_some(entry.data.view(), state_.header(), now, state_.config.limits.apply_bytes_a_step);
  parts_.large_transactions.on_work(state_.applier->work_bytes() - work_bytes);
  entry_work_bytes_ += state_.applier->work_bytes() - work_bytes;
  if (!result.has_value()) {
    state_.holds.hold(entry_holder, state_.store().values(), state_.applier->needed());
    return false;
  }
  kv::Applied& applied = *result;
  state_.applied_index = entry.index;
  const std::optional<Waiting::Key> key = parts_.proposals.take(entry);
  if (key.has_value()) parts_.health.on_applied(*key);
  if (key.has_value()) calls_.report_work(*key, entry_work_bytes_);
  entry_work_bytes_ = 0;
  if (trail_) trail_->on_applied(entry, key, applied, state_.store(), revision);
  if (applied.is_raise) {
    // A watcher may have resumed at a revision of the lost history. When it resumes again, it is canceled.
    router_.end_endless_streams(effects);
    effects.log_lines.push_back({LogLevel::info,
                                 "raised the revision and compacted there, so that watchers list again",
                                 {{"from", revision.value()}, {"to", state_.store().current_revision().value()}}});
    if (get_as<kv::RevisionRaise>(kv::decode_command(entry.data.view())->body).to != store().current_revision()) {
      effects.log_lines.push_back({LogLevel::warn,
                                   "the clock has not raised the revision, so another recovery can repeat it. The "
                                   "clock is wrong, or the revision was bumped by hand",
                                   {}});
    }
  } else if (parts_.quotas.is_on() && state_.store().current_revision() != revision) {
    parts_.quotas.on_revision();
  }
  if (parts_.quotas.is_on() && key.has_value()) parts_.quotas.release(*key);
  parts_.space.on_size();
  calls_.watches.on_applied(state_.store());
  if (applied.member_attributes.has_value()) {
    parts_.publication.on_attributes(std::move(*applied.member_attributes), effects);
  }
  if (applied.cluster_version.has_value()) {
    parts_.comparison.on_baseline(now, applied.cluster_version->baseline, effects);
    parts_.publication.on_cluster_version(std::move(applied.cluster_version->version), effects);
  }
  if (applied.is_state_hash_point) parts_.comparison.hash_state(now, entry.index);
  if (applied.auth_line.has_value()) effects.log_lines.push_back(*applied.auth_line);
  if (!key.has_value() && is_conflict(applied)) calls_.watches.on_conflict_elsewhere();
  parts_.space.on_alarms(applied, effects);
  parts_.space.on_applied(applied, in_use_bytes, effects);
  if (key.has_value()) answer_proposal(*key, applied, effects);
  return true;
}

void Replica::answer_proposal(Waiting::Key key, kv::Applied& applied, Effects& effects) {
  if (parts_.logins.awaits(key)) return parts_.logins.on_applied(key, applied.reply, effects);
  if (!applied.reply.ok()) return calls_.answer(key, applied.reply.error(), effects);
  if (applied.waits_for_compaction && !state_.store().is_compacted()) {
    return parts_.compactions.answer_when_freed(key, std::move(applied.reply).value());
  }
  if (!applied.answer.has_value() || !calls_.waiting.contains(key)) {
    return calls_.answer(key, std::move(applied.reply).value(), effects);
  }
  const Asker asker = *calls_.waiting.take_asker(key);
  if (is_conflict(applied)) calls_.watches.on_read(asker.connection);
  calls_.large_answers.begin(state_.store(), asker, *std::move(applied.answer), effects);
}

void Replica::end_readers(Effects& effects) {
  // Requests that read the former state end with an error that lets clients repeat them.
  calls_.large_answers.end_all(ErrorCode::leader_changed, effects);
  for (const RequestId id : calls_.watches.streams_pinning_before(mvcc::unpinned)) {
    calls_.end_stream(id, ErrorCode::leader_changed, effects);
  }
  parts_.key_hashes.end_all(ErrorCode::leader_changed, effects);
  state_.holds.release_all(state_.applier->store().values());
  calls_.reads.resume_all();
}

void Replica::stop_serving_keys(Effects& effects) {
  calls_.large_answers.end_all(ErrorCode::stopped, effects);
  router_.end_endless_streams(effects);
  parts_.leases.stop_if_deposed();
  parts_.proposals.forget_committed();
}

void Replica::make_room_for_snapshot(Effects& effects) {
  if (!parts_.snapshots.is_receiving() || !state_.has_store) return;
  const Memory& memory = state_.memory;
  const std::uint64_t needed = memory.kept() + memory.of_clients() + parts_.snapshots.received_bytes();
  if (needed + 8 * memory.reserve() <= memory.usable()) return;
  if (!config().has_engine || state_.is_leader() || state_.applier->is_half_applied()) return;
  effects.log_lines.push_back({LogLevel::warn,
                               "the snapshot does not fit beside the store; serving no clients until it is installed",
                               {{"memory-limit", memory.limit_bytes()}}});
  state_.has_store = false;
  end_readers(effects);
  for (const RequestId id : calls_.streams.all()) calls_.end_stream(id, ErrorCode::stopped, effects);
  parts_.checkpoints.pause();
  state_.applier->store().discard();
  calls_.watches.on_replaced(state_.store());
}

void Replica::on_snapshot_installed(const ImageInstalled& event, Effects& effects) {
  Image image = parts_.snapshots.take_installed(event);
  end_readers(effects);
  state_.has_store = true;
  image.applier->continue_figures(*state_.applier);
  // Whatever revokes a token raises the revision.
  if (const auth::Accounts& accounts = image.applier->accounts();
      accounts.is_enabled() && accounts.revision() == state_.accounts().revision())
    image.applier->tokens() = std::move(state_.applier->tokens());
  image.applier->accounts().continue_passwords(state_.accounts());
  image.applier->lessor().set_note_interval(state_.config.lease_note_interval());
  state_.applier = std::move(image.applier);
  calls_.watches.access().follow(state_.accounts());
  state_.members = std::move(image.members);
  state_.cluster_version = std::move(image.cluster_version);
  state_.applied_index = image.applied.index;
  if (keeps_applied_) note_applied(image.applied.term, nullptr);
  with_all(parts_, [](auto&... part) { (part.on_replaced(), ...); });
  calls_.watches.on_replaced(state_.store());
  effects.log_lines.push_back({LogLevel::info,
                               "applied snapshot",
                               {{"index", state_.applied_index.value()},
                                {"revision", state_.store().current_revision().value()},
                                {"bytes", kv::size_in_use(*state_.applier)}}});
}

ReplicaMetrics Replica::metrics() const {
  const mvcc::Store& store = state_.store();
  return {.counts = state_.counts,
          .requests = state_.applier->counts(),
          .leases = state_.lessor().counts(),
          .compact_revision = store.compact_revision(),
          .keys = store.live_keys(),
          .records_compacted = store.freed_records(),
          .proposals_pending = calls_.waiting.proposals(),
          .watch_streams = calls_.watches.watchers().streams().size(),
          .watchers = calls_.watches.watchers().size(),
          .slow_watchers = calls_.watches.slow_watcher_count(),
          .events_sent = calls_.watches.events_sent(),
          .auth_revision = state_.applier->accounts().revision(),
          .cached_bytes = store.values().cached_bytes() + store.values().lent_bytes(),
          .missing_bytes = store.values().missing_bytes(),
          .fetched_bytes = state_.holds.fetched_bytes(),
          .is_defragmenting = parts_.defragmentation.is_under_way(),
          .is_installing = parts_.snapshots.is_installing()};
}

bool Replica::can_be_saved() const {
  return (config().has_engine || parts_.backups.is_idle()) && store().is_saved() &&
         store().is_freed_to(store().freed_revision()) && !state_.applier->is_half_applied() &&
         parts_.key_hashes.is_idle() && !parts_.snapshots.is_receiving() && state_.has_store;
}

std::optional<std::vector<Event>> Replica::change_host() {
  if (!parts_.snapshots.is_idle() || !parts_.backups.is_idle()) return std::nullopt;
  parts_.peers.on_replaced();
  parts_.health.on_new_host();
  state_.holds.repeat_fetches();
  std::vector<Event> owed;
  if (const auto write = state_.raft.unfinished_write()) owed.emplace_back(LogWritten{*write});
  if (parts_.checkpoints.is_under_way()) owed.emplace_back(CheckpointWritten{parts_.checkpoints.emitted()});
  owed.emplace_back(MemoryCharged{Use::answers, 0});
  for (const std::uint64_t connection : calls_.scheduler.full()) owed.emplace_back(ConnectionFull{connection, false});
  if (parts_.defragmentation.is_engine_told()) owed.emplace_back(Defragmented{});
  return owed;
}

void Replica::check_invariants() const {
  state_.raft.check_invariants();
  if (state_.has_store) state_.store().check_invariants();
  state_.lessor().check_invariants();
  calls_.watches.check_invariants();
  calls_.large_answers.check_invariants();
  ASSERT(state_.applied_index <= state_.raft.commit_index());
  parts_.changes.check_invariants();
}

void Replica::on_peer_message(Instant now, const Envelope& envelope, Effects& effects) {
  ASSERT(envelope.to == state_.config.member);
  const auto to_raft = [&](const auto& message) {
    state_.raft.on_message(now, envelope.from, message, state_.raft_output);
  };
  const Overloaded visitor{
      [&](const raft::AppendRequest& request) {
        calls_.watches.on_read_elsewhere(request.read_round);
        if (screen(state_, request, effects)) to_raft(request);
      },
      [&](const raft::ReadIndexRequest& request) {
        calls_.watches.on_read_elsewhere(request.context);
        to_raft(request);
      },
      [&](const raft::AppendReply& reply) {
        if (screen(state_, envelope.from, reply)) to_raft(reply);
      },
      [&](const LogReminder& reminder) { on_reminder(state_, reminder, effects); },
      [](const RejoinReply&) {},
      [&](const ReplacementRequest& request) { parts_.replacements.on_request(now, envelope.from, request); },
      [&](const ProposalForward& forward) { parts_.proposals.on_forward(now, envelope.from, forward); },
      [&](const ProposalRefused& refused) { parts_.proposals.on_refused(now, refused, effects); },
      [&](const LeaderCall& call) {
        const std::optional<ClientRequest> request = parts_.leader_calls.accept(envelope.from, call);
        if (!request.has_value()) return;
        if (request->method != kv::Method::lease_keep_alive) return router_.on_request(now, *request, effects);
        router_.open_stream(now, {.id = request->id, .method = request->method, .caller = request->caller}, effects);
        router_.on_stream_request(now, {request->id, request->message}, effects);
      },
      [&](const LeaderReply& reply) { parts_.leader_calls.on_reply(now, reply, effects); },
      [&](const StateHash& hash) { parts_.comparison.on_hash(envelope.from, hash); },
      [&](const raft::SnapshotReply& reply) { parts_.snapshots.on_reply(now, envelope.from, reply); },
      [&](const SnapshotPart& part) { parts_.snapshots.on_part(envelope.from, part); },
      to_raft,
  };
  visit(visitor, envelope.message);
}

}  // namespace metastore
