#include "core/replica/replica.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/assert.h"
#include "core/base/limit_line.h"
#include "core/base/overloaded.h"
#include "core/base/refusal_lines.h"
#include "core/kv/command.h"
#include "core/kv/cost.h"
#include "core/kv/first_key.h"
#include "core/raft/log.h"
#include "core/replica/members/log_loss.h"
#include "core/replica/reply_cost.h"
#include "core/replica/requests/responses.h"
#include "core/replica/shared/write_backlog.h"
#include "core/replica/stored/cluster_version.h"

namespace metastore {
namespace {

constexpr mvcc::Holder entry_holder{mvcc::Holder::Kind::entry};

/// What is left of `room` after the tombstones of a request. It reads no more keys than fit.
template <typename Body>
std::uint64_t room_after(const Body&, const mvcc::Store&, std::uint64_t room) {
  return room;
}

std::uint64_t room_after(const kv::DeleteRangeRequest& deletion, const mvcc::Store& store, std::uint64_t room) {
  store.range(deletion.range, store.current_revision(), [&room](mvcc::Record record) {
    room = left_of(room, mvcc::deletion_bytes(1, record.key().size()));
    return room > 0;
  });
  return room;
}

/// Both branches count, because the comparisons come later.
std::uint64_t room_after(const kv::TxnRequest& txn, const mvcc::Store& store, std::uint64_t room) {
  for (const auto* branch : {&txn.success, &txn.failure}) {
    for (const kv::Operation& operation : *branch)
      room = visit([&](const auto& body) { return room_after(body, store, room); }, operation.request);
  }
  return room;
}

/// Under a lowered limit, the store may lack the room for all its tombstones. An entry that stops the member would do
/// so again at each start, so the client must delete in parts. Each part may take half of the room.
bool do_tombstones_fit(const kv::Request& request, const ReplicaState& state) {
  constexpr std::uint64_t harmless_bytes = 1 << 20;
  const std::uint64_t room = std::max(harmless_bytes, left_of(state.memory.loadable(), state.memory.kept()));
  if (state.store().deletion_bytes() <= room) return true;
  return visit([&](const auto& body) { return room_after(body, state.store(), room / 2); }, request.body()) > 0;
}

/// After a failed txn, kube-apiserver waits for the progress of its watch before it retries.
bool is_conflict(const kv::Applied& applied, const Config& config) {
  return applied.answer.has_value() && applied.answer->is_of_failed_txn() && !config.is_before_0_6;
}

}  // namespace

Replica::Parts::Parts(ReplicaState& state, Calls& calls, Instant now)
    : checkpoints(state),
      snapshots(state, checkpoints),
      leader(state, calls),
      changes(state, calls),
      proposals(state, calls, changes, checkpoints),
      large_transactions(state, calls.waiting),
      leader_calls(state, calls),
      logins(state, calls, proposals),
      leases(state, calls, leader_calls),
      space(state, calls, proposals, changes),
      comparison(state, calls, proposals, now),
      key_hashes(state, calls),
      backups(state, calls, checkpoints),
      compactions(state, calls, snapshots, backups, now),
      defragmentation(state, calls, space, checkpoints),
      transfers(state, calls),
      publication(state, calls, proposals, leader),
      peers(state),
      prefetcher(state, calls.watches),
      values(state, checkpoints),
      pace(state, changes),
      replacements(state, changes, transfers),
      quotas(state, calls),
      health(state, calls, changes, publication, replacements),
      initial_root(state) {}

Replica::Replica(const Config& config, Recovered recovered, Instant now)
    : state_(config, std::move(recovered), now),
      calls_(state_.config, state_.holds, state_.memory),
      parts_(state_, calls_, now) {
  calls_.watches.on_applied(state_.store());
  charge_memory();
}

Replica::~Replica() = default;

void Replica::step(const Input& input, Effects& effects) {
  const Instant now = input.now;
  const Overloaded visitor{
      [&](const Woken&) { state_.raft.on_woken(now, state_.raft_output); },
      [&](const Stopping&) {
        is_stopping_ = true;
        parts_.health.on_stopping();
        parts_.transfers.resign(now);
        for (const RequestId id : calls_.streams.all()) {
          if (calls_.streams.find(id) != kv::Method::snapshot) calls_.end_stream(id, ErrorCode::stopped, effects);
        }
      },
      [&](const Envelope& envelope) { on_peer_message(now, envelope, effects); },
      [&](const LogWritten& event) {
        parts_.snapshots.on_log_written(event.id);
        parts_.health.on_log_written(now);
        state_.raft.on_log_written(now, event.id, state_.raft_output);
      },
      [&](const EntriesRead& event) { parts_.snapshots.on_entries_read(now, event); },
      [&](const ClientRequest& event) { on_request(now, event, effects); },
      [&](const BatchEnded&) { end_turn(now, effects); },
      [&](const StreamOpened& event) { open_stream(now, event, effects); },
      [&](const StreamRequest& event) { on_stream_request(now, event, effects); },
      [&](const StreamRequestsEnded& event) { end_requests(event, effects); },
      [&](const StreamDrained& event) {
        if (calls_.streams.find(event.id) == kv::Method::watch) return calls_.watches.drained(event.id, event.bytes);
        calls_.large_answers.drained(event.id, event.bytes);
        parts_.backups.on_drained(event);
      },
      [&](const StreamClosed& event) { calls_.close(event.id); },
      [&](const RequestCanceled& event) { calls_.cancel(event.id, effects); },
      [&](const MemoryCharged& event) { state_.memory.charge(event.use, event.bytes); },
      [&](const MemoryResized& event) {
        state_.memory.resize(event.bytes);
        effects.log_lines.push_back({LogLevel::info, "the memory limit has changed", {{"memory-limit", event.bytes}}});
      },
      [&](const ConnectionFull& event) {
        calls_.set_full(event.connection, event.is_full, store().values().lent_bytes() > 0);
      },
      [&](const CheckpointWritten& event) { parts_.checkpoints.on_written(event.applied_index); },
      [&](const Defragmented& event) { parts_.defragmentation.on_done(now, event, effects); },
      [&](const PeerConnected& event) {
        parts_.changes.on_connected(event.peer, now);
        parts_.proposals.on_connected(now, event.peer);
      },
      [&](const PeerLost& event) { parts_.changes.on_disconnected(event.peer); },
      [&](const PeerUnreachable& event) {
        parts_.changes.on_disconnected(event.peer);
        parts_.health.on_unreachable(event.peer);
        state_.raft.on_peer_unreachable(now, event.peer, state_.raft_output);
      },
      [&](const PeerReported& event) { parts_.health.on_report(now, event); },
      [&](const Expelled&) { parts_.peers.on_expelled(now); },
      [&](const RejoinAsked& event) { parts_.replacements.on_asked(now, event); },
      [&](const BackupRead& event) { parts_.backups.on_read(now, event); },
      [&](const ImageStaged& event) { parts_.snapshots.on_staged(event); },
      [&](const ImageInstalled& event) { on_snapshot_installed(event, effects); },
      [&](const Fetched& event) { on_fetched(event, effects); },
      [&](const PasswordChecked& event) { parts_.logins.on_checked(now, event, effects); },
  };
  visit(visitor, input.event);
}

void Replica::end_turn(Instant now, Effects& effects) {
  for (const Waiting::Key key : std::exchange(admitted_, {})) {
    if (const auto id = calls_.waiting.take(key)) admit(now, *id, effects);
  }
  for (PrefixQuotas::Write& write : parts_.quotas.take_admitted())
    submit(now, std::move(write.proposal), write.is_large, effects);

  if (is_stopping_) parts_.transfers.resign(now);
  make_room_for_snapshot(effects);
  // Apply committed entries first: they change the state, which can make new proposals due.
  parts_.leases.stop_if_deposed();
  parts_.proposals.forget_committed();
  apply_committed(now, effects);
  state_.expire_tokens(now);
  parts_.compactions.run(now, effects);
  charge_memory();
  // Keep-alives that have waited for a lease checkpoint go first. On a slow log, the next checkpoint is already due.
  parts_.leases.answer_keep_alives(now, effects);
  parts_.leases.count_down(now);
  parts_.replacements.run(now, effects);
  parts_.proposals.append_held(now, effects);
  parts_.proposals.repeat_forward(now);
  if (auto taken = parts_.large_transactions.take(now, parts_.proposals.proposed_at())) {
    parts_.proposals.append(now, *std::move(taken), effects);
  }
  parts_.compactions.propose_if_due(now, effects);
  parts_.space.run(now, effects);
  parts_.comparison.run(now, effects);
  parts_.publication.run(now, effects);
  parts_.initial_root.run(now, effects);

  // Everything that the turn gathered leaves together: one log write, one message per peer, one ReadIndex round.
  parts_.publication.begin_round(now);
  if ((calls_.reads.has_gathered() || parts_.health.needs_read()) && state_.has_leader()) {
    ASSERT(state_.raft.read_index(now, calls_.reads.begin_round(), state_.raft_output).ok());
  }
  parts_.leader_calls.send(now, effects);
  parts_.snapshots.run(now, effects);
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
  parts_.pace.run(effects.messages);

  // Answer requests and streams, within this step's budget.
  take_confirmed_reads();
  serve_reads(now, effects);
  parts_.leases.answer_keep_alives(now, effects);
  parts_.key_hashes.run(now);
  parts_.transfers.answer_finished(effects);
  calls_.expire_canceled(now, effects);
  refuse_late(now, effects);
  for (const RequestId id : calls_.streams.expired(now)) {
    calls_.end_stream(id, ErrorCode::deadline_exceeded, effects);
  }
  parts_.leader.end_leaderless_streams(now, effects);
  std::vector<watch::Response> responses;
  calls_.watches.flush(state_.store(), state_.header(), now, responses);
  Calls::send(std::move(responses), effects);
  calls_.large_answers.expire(now, effects);
  grant(effects);
  parts_.leader_calls.reply_to_peers(effects);
  if (parts_.comparison.may_serve() && !parts_.initial_root.is_pending()) parts_.publication.serve_if_ready(effects);
  parts_.health.run(now, effects);
  parts_.prefetcher.run();
  parts_.values.run(effects);
  charge_memory();
  // Only a new start can load the former store again.
  effects.lacks_store = !has_store_ && (!parts_.snapshots.is_receiving() || state_.is_leader() ||
                                        parts_.snapshots.received_bytes() > state_.memory.usable());
  effects.wake_at = wake_at(now);
  if (keeps_trail_) last_trail_ = std::exchange(trail_, {});
}

void Replica::grant(Effects& effects) {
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
    }
  }
  Calls::send(std::move(responses), effects);
}

void Replica::charge_memory() {
  Memory& memory = state_.memory;
  const bool has_engine = config().has_engine;
  memory.charge(Use::store, kv::resident_bytes(applier(), has_engine) + quota_usage().memory_bytes());
  memory.reserve_for_deletion(has_store_ ? store().deletion_bytes() : 0);
  memory.charge(Use::cache, has_engine ? store().values().cached_bytes() : 0);
  memory.charge(Use::log, state_.raft.applied_bytes() + state_.raft.unapplied_bytes() + store().unsaved_bytes() +
                              parts_.checkpoints.bytes_under_way() + parts_.snapshots.received_bytes() +
                              parts_.snapshots.window_bytes());
  memory.charge(Use::reads, store().values().lent_bytes() + calls_.large_answers.held_bytes());
  memory.charge(Use::calls, calls_.held_bytes());
  memory.charge(Use::watchers, calls_.watches.watchers().held_bytes());
}

bool Replica::is_engine_behind() const { return WriteBacklog(state_).slows_clients(); }

Instant Replica::wake_at(Instant now) const {
  const bool can_apply = has_store_ && state_.applied_index < state_.raft.commit_index() &&
                         !parts_.snapshots.is_installing() && !state_.holds.is_waiting(entry_holder) &&
                         !calls_.watches.awaits_values();
  const bool can_confirm = state_.has_leader() && calls_.reads.has_gathered();
  if (can_apply || can_confirm || calls_.reads.has_ready() || calls_.watches.has_more() ||
      calls_.scheduler.has_more() || !admitted_.empty()) {
    return now;
  }
  // The binding names every part, so that a new part does not compile without its own wake_at().
  const auto& [checkpoints, snapshots, leader, changes, proposals, large_transactions, leader_calls, logins, leases,
               space, comparison, key_hashes, backups, compactions, defragmentation, transfers, publication, peers,
               prefetcher, values, pace, replacements, quotas, health, initial_root] = parts_;
  const auto earliest = [now](const auto&... part) { return std::min({part.wake_at(now)...}); };
  return std::min(
      {earliest(checkpoints, snapshots, leader, changes, proposals, large_transactions, leader_calls, logins, leases,
                space, comparison, key_hashes, backups, compactions, defragmentation, transfers, publication, peers,
                prefetcher, values, pace, replacements, quotas, health, initial_root),
       state_.raft.wake_at(), calls_.waiting.next_deadline(), calls_.streams.next_deadline(), calls_.watches.wake_at(),
       calls_.large_answers.wake_at()});
}

void Replica::on_fetched(const Fetched& event, Effects& effects) {
  using Kind = mvcc::Holder::Kind;
  const std::optional<mvcc::Holder> holder = parts_.values.on_fetched(event, effects);
  if (!holder.has_value()) return;
  // The other holders look at the end of the turn whether they still wait.
  if (holder->kind == Kind::read) calls_.reads.resume(holder->id);
  if (holder->kind == Kind::outbox) calls_.watches.drained(RequestId(holder->id), 0);
  if (holder->kind == Kind::answer || holder->kind == Kind::small_answer) {
    calls_.large_answers.on_fetched(state_.store(), RequestId(holder->id), effects);
  }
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
  if (parts_.snapshots.is_installing() || !has_store_) return;
  // An entry that has taken several steps ends its last one, so that the rest of the turn sees a whole state.
  std::uint64_t bytes_left = state_.applier->is_half_applied() ? 1 : state_.config.limits.apply_bytes_a_step;
  const auto key_at = [this](std::size_t number) {
    return kv::first_key_of_command(state_.raft.entry(state_.applied_index.plus(number + 1)).data.view());
  };
  const LogIndex commit = state_.raft.commit_index();
  for (std::size_t warmed = 0; state_.applied_index < commit && bytes_left > 0 && !calls_.watches.is_busy(); --warmed) {
    if (warmed == 0) warmed = state_.store().warm(commit.value() - state_.applied_index.value(), key_at);
    const raft::Entry& entry = state_.raft.entry(state_.applied_index.next());
    const ReplyCost cost(effects, *state_.applier);
    if (entry.term == state_.raft.term()) parts_.leases.begin_to_count_down(now);
    if (entry.type == raft::EntryType::normal && !entry.data.empty()) {
      if (!apply_command(now, entry, effects)) break;
    } else {
      state_.applied_index = entry.index;
      const std::optional<Waiting::Key> key = parts_.proposals.take(entry);
      if (entry.type == raft::EntryType::conf_change) parts_.changes.apply(entry, key, effects);
    }
    if (keeps_applied_) note_applied(entry.term, &entry);
    state_.unsaved_entries_bytes += raft::size_bytes(entry);
    bytes_left -= std::min(bytes_left, entry.data.size() + cost.bytes());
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
  if (!result.has_value()) {
    state_.holds.hold(entry_holder, state_.applier->needed());
    return false;
  }
  kv::Applied& applied = *result;
  state_.applied_index = entry.index;
  const std::optional<Waiting::Key> key = parts_.proposals.take(entry);
  if (key.has_value()) parts_.health.on_applied(*key);
  if (keeps_trail_) trail_.on_applied(entry, key, applied, state_.store(), revision);
  if (parts_.quotas.is_on() && state_.store().current_revision() != revision) parts_.quotas.on_revision();
  parts_.space.on_size();
  calls_.watches.on_applied(state_.store());
  if (applied.member_attributes.has_value()) {
    parts_.publication.on_attributes(std::move(*applied.member_attributes), effects);
  }
  if (applied.cluster_version.has_value()) {
    parts_.comparison.on_baseline(now, applied.cluster_version->baseline, effects);
    parts_.publication.on_cluster_version(std::move(applied.cluster_version->version), effects);
  }
  if (applied.is_state_hash_point) parts_.comparison.hash_state(entry.index);
  if (applied.auth_line.has_value()) effects.log_lines.push_back(*applied.auth_line);
  if (!key.has_value() && is_conflict(applied, config())) calls_.watches.on_conflict_elsewhere();
  parts_.space.on_alarms(applied, effects);
  if (!parts_.space.exceeds(applied, in_use_bytes, key, effects) && key.has_value()) {
    answer_proposal(*key, applied, effects);
  }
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
  if (is_conflict(applied, config())) calls_.watches.on_read(asker.connection);
  calls_.large_answers.begin(state_.store(), asker, *std::move(applied.answer), effects);
}

void Replica::end_readers(Effects& effects) {
  // Requests that read the former state end with an error that lets clients repeat them.
  calls_.large_answers.end_all(ErrorCode::leader_changed, effects);
  for (const RequestId id : calls_.watches.streams_pinning_before(mvcc::unpinned)) {
    calls_.end_stream(id, ErrorCode::leader_changed, effects);
  }
  parts_.key_hashes.end_all(ErrorCode::leader_changed, effects);
  state_.holds.release_all();
  calls_.reads.resume_all();
}

void Replica::make_room_for_snapshot(Effects& effects) {
  if (!parts_.snapshots.is_receiving() || !has_store_) return;
  const Memory& memory = state_.memory;
  const std::uint64_t needed = memory.kept() + memory.of_clients() + parts_.snapshots.received_bytes();
  if (needed + 8 * memory.reserve() <= memory.usable()) return;
  if (!config().has_engine || state_.is_leader() || state_.applier->is_half_applied()) return;
  effects.log_lines.push_back({LogLevel::warn,
                               "the snapshot does not fit beside the store; serving no clients until it is installed",
                               {{"memory-limit", memory.limit_bytes()}}});
  has_store_ = false;
  end_readers(effects);
  for (const RequestId id : calls_.streams.all()) calls_.end_stream(id, ErrorCode::stopped, effects);
  parts_.checkpoints.pause();
  state_.applier->store().discard();
  calls_.watches.on_replaced(state_.store());
}

void Replica::on_snapshot_installed(const ImageInstalled& event, Effects& effects) {
  Image image = parts_.snapshots.take_installed(event);
  end_readers(effects);
  has_store_ = true;
  // The snapshot skips the entries that would show the outcome of earlier proposals. These time out at their deadlines.
  parts_.proposals.forget_all();
  image.applier->continue_figures(*state_.applier);
  image.applier->lessor().set_note_interval(state_.config.lease_note_interval());
  state_.applier = std::move(image.applier);
  state_.members = std::move(image.members);
  state_.cluster_version = std::move(image.cluster_version);
  state_.applied_index = image.applied.index;
  if (keeps_applied_) note_applied(image.applied.term, nullptr);
  parts_.quotas.on_replaced();
  parts_.peers.on_replaced();
  parts_.checkpoints.on_replaced();
  parts_.space.on_file(0);
  parts_.compactions.on_replaced();
  calls_.watches.on_replaced(state_.store());
  effects.log_lines.push_back({LogLevel::info,
                               "applied snapshot",
                               {{"index", state_.applied_index.value()},
                                {"revision", state_.store().current_revision().value()},
                                {"bytes", kv::size_in_use(*state_.applier)}}});
}

void Replica::refuse_late(Instant now, Effects& effects) {
  bool any = false;
  // A removed member learns the outcome of no more requests.
  if (parts_.peers.has_left()) parts_.proposals.refuse_lost(effects);
  while (parts_.peers.has_left() && !calls_.waiting.empty()) {
    any = true;
    const RequestId id = calls_.waiting.take_expired(Instant::never())->request;
    const bool has_not_begun = calls_.admissions.holds(id) && !calls_.streams.find(id).has_value();
    calls_.refuse(id, has_not_begun ? ErrorCode::no_leader : ErrorCode::stopped, effects);
  }
  while (const auto expired = calls_.waiting.take_expired(now)) {
    any = true;
    ++(expired->what == Waiting::For::proposal ? state_.counts.proposals_failed : state_.counts.reads_late);
    calls_.refuse(expired->request, explain_timeout(*expired), effects);
  }
  if (!any) return;
  parts_.proposals.forget_late();
  parts_.leader_calls.forget_late();
  parts_.logins.forget_late();
  parts_.quotas.forget_late();
  parts_.large_transactions.forget_late();
  calls_.reads.forget_late(calls_.waiting);
}

ErrorCode Replica::explain_timeout(const Waiting::Expired& expired) const {
  if (expired.error != ErrorCode::timeout || expired.what != Waiting::For::proposal) return expired.error;
  // As in etcd, a change of leader explains the timeout of a proposal made up to two election timeouts before it.
  const Instant led_since = parts_.leader.led_since();
  const bool is_of_former_leader =
      expired.since > led_since - state_.config.election_timeout * 2 && expired.since < led_since;
  if (is_of_former_leader) return ErrorCode::leader_failed;
  if (!state_.has_leader()) return expired.error;
  const auto was_connected = [&](MemberId id) { return parts_.changes.is_connected(id, expired.since); };
  if (!state_.is_leader()) {
    return was_connected(state_.raft.leader()) ? expired.error : ErrorCode::connection_lost;
  }
  const std::vector<MemberId>& voters = state_.raft.conf_state().voters;
  const auto connected = static_cast<std::size_t>(std::count_if(voters.begin(), voters.end(), was_connected));
  return connected * 2 > voters.size() ? expired.error : ErrorCode::connection_lost;
}

ReplicaStatus Replica::status() const {
  return {.leader = state_.raft.leader(),
          .is_leader = state_.is_leader(),
          .is_learner = state_.is_learner(),
          .term = state_.raft.term(),
          .commit_index = state_.raft.commit_index(),
          .applied_index = state_.applied_index,
          .revision = state_.store().current_revision(),
          .size_in_use_bytes = kv::size_in_use(*state_.applier),
          .size_bytes = parts_.space.quota().size_bytes(),
          .quota_bytes = parts_.space.quota().bytes(),
          .alarms = state_.applier->alarms().list(kv::AlarmType::none),
          .cluster_version = state_.cluster_version,
          .is_published = state_.is_published(),
          .is_idle = calls_.waiting.empty() && calls_.large_answers.size() == 0 && parts_.backups.is_idle(),
          .is_handing_over = state_.raft.transferee() != MemberId(),
          .is_removed = parts_.peers.has_left()};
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
         parts_.key_hashes.is_idle() && !parts_.snapshots.is_receiving() && has_store_;
}

std::optional<std::vector<Event>> Replica::change_host() {
  if (!parts_.snapshots.is_idle() || !parts_.backups.is_idle()) return std::nullopt;
  parts_.peers.on_replaced();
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
  if (has_store_) state_.store().check_invariants();
  state_.lessor().check_invariants();
  calls_.watches.check_invariants();
  calls_.large_answers.check_invariants();
  ASSERT(state_.applied_index <= state_.raft.commit_index());
  parts_.changes.check_invariants();
}

// Each request of a client or another member is validated and passed to the part that serves it. Most are answered at
// the end of the turn.

bool Replica::turns_away(RequestId id, Effects& effects) {
  if (has_store_ && calls_.held_bytes() <= state_.memory.share(Use::calls)) return false;
  if (has_store_) {
    calls_.refuse_at(&Limits::memory_bytes_max, id, effects);
  } else {
    calls_.refuse(id, ErrorCode::stopped, effects);
  }
  return true;
}

void Replica::on_request(Instant now, const ClientRequest& client, Effects& effects) {
  // The last member may have published its level a moment ago.
  const bool may_be_capable = kv::is_auth(client.method) && !state_.can_change_accounts();
  if (!state_.is_behind(client.caller) && !may_be_capable && !state_.denies_on_arrival(now, client))
    return dispatch(now, client, effects);
  if (hold(now, client.id, client.deadline, effects)) calls_.admissions.add(client.id, client);
}

bool Replica::hold(Instant now, RequestId id, Instant deadline, Effects& effects) {
  if (calls_.refuse_if_crowded(Waiting::For::read, id, effects)) return false;
  const Waiting::Key key = calls_.waiting.add(id, Waiting::For::read, now, deadline);
  calls_.admissions.begin(id, key);
  calls_.reads.gather({.key = key, .request = {kv::Method::status, {}, kv::StatusRequest{}}, .is_barrier = true});
  return true;
}

void Replica::admit(Instant now, RequestId id, Effects& effects) {
  const Overloaded resume{
      [&](const ClientRequest& client) { dispatch(now, client, effects); },
      [&](const StreamRequest& message) { on_stream_request(now, message, effects); },
      [&](const StreamRequestsEnded& end) { end_requests(end, effects); },
      [](const auto&) { UNREACHABLE(); },
  };
  const std::optional<Admissions::Held> held = calls_.admissions.take(id);
  for (const Event& event : held->events) visit(resume, event);
}

void Replica::dispatch(Instant now, const ClientRequest& client, Effects& effects) {
  // A health check must not fail for the load of clients.
  const bool is_probe = client.caller.kind == auth::Caller::Kind::member;
  if (!is_probe && turns_away(client.id, effects)) return;
  Result<kv::Request> decoded = kv::decode(client.method, client.message, state_.config.limits);
  if (!decoded) {
    // The quota is checked before the form, so an invalid write on a full member is told about the quota first.
    if (!parts_.space.has_room(kv::cost(client.method, client.message.view()))) {
      return parts_.space.refuse(now, client, effects);
    }
    return effects.replies.push_back({client.id, decoded.error()});
  }
  const kv::Request& request = decoded.value();
  if (state_.is_learner() && !is_probe && request.method() != kv::Method::status &&
      (request.method() != kv::Method::range || request.consistency() != kv::Consistency::local)) {
    return effects.replies.push_back({client.id, ErrorCode::learner});
  }
  // Reads are judged when they are served, and commands when they are applied.
  const kv::Consistency consistency = request.consistency();
  if (consistency == kv::Consistency::local || consistency == kv::Consistency::configured) {
    if (const auto denial = state_.denial(now, client.caller, request.body()))
      return calls_.refuse(client.id, *denial, effects);
  }
  // Only an entry of the log compares keys in several steps, so a large txn becomes one even if it only reads.
  const auto* txn = get_if<kv::TxnRequest>(&request.body());
  switch (consistency != kv::Consistency::proposed && is_large(txn) ? kv::Consistency::proposed : consistency) {
    case kv::Consistency::local:
      if (const auto* hash = get_if<kv::HashKvRequest>(&request.body())) {
        return parts_.key_hashes.begin(now, client, *hash, effects);
      }
      if (request.method() == kv::Method::defragment) return parts_.defragmentation.begin(now, client, effects);
      [[fallthrough]];
    case kv::Consistency::linearizable: {
      const bool is_local = consistency == kv::Consistency::local;
      if (!is_probe && calls_.refuse_if_crowded(Waiting::For::read, client.id, effects)) return;
      const Waiting::Key key =
          calls_.waiting.add(client.id, Waiting::For::read, now, client.deadline, client.caller.connection);
      if (client.method == kv::Method::lease_time_to_live && !state_.is_leader()) {
        return parts_.leader_calls.ask({key, client.method, client.message, client.caller});
      }
      Read read{key, std::move(decoded).value(), client.caller};
      return is_local ? calls_.reads.serve_later(std::move(read)) : calls_.reads.gather(std::move(read));
    }
    case kv::Consistency::proposed: {
      const std::uint64_t cost = visit([](const auto& body) { return kv::cost(body); }, request.body());
      if (!parts_.space.has_room(cost)) return parts_.space.refuse(now, client, effects);
      if ((cost > 0 && state_.memory.is_crowded()) || !do_tombstones_fit(request, state_))
        return calls_.refuse_at(&Limits::memory_bytes_max, client.id, effects);
      if (const auto* grant = get_if<kv::LeaseGrantRequest>(&request.body())) {
        return propose(now, parts_.leases.complete(client, *grant), request, effects);
      }
      return propose(now, client, request, effects);
    }
    case kv::Consistency::configured:
      return change_members(now, client, request, effects);
  }
  UNREACHABLE();
}

bool Replica::is_large(const kv::TxnRequest* txn) const {
  const std::uint64_t at_once = state_.config.limits.txn_keys_at_once;
  return txn != nullptr && kv::keys_to_compare(state_.store(), *txn, at_once) > at_once;
}

void Replica::propose(Instant now, const ClientRequest& client, const kv::Request& request, Effects& effects) {
  const auto* txn = get_if<kv::TxnRequest>(&request.body());
  const Limits& limits = state_.config.limits;
  const std::uint64_t allowance = parts_.proposals.allowance(client.method == kv::Method::lease_revoke);
  const std::uint64_t pending = calls_.waiting.size() + calls_.large_answers.of_proposals();
  if (calls_.refuse_if_crowded(Waiting::For::proposal, pending / allowance, client.id, effects)) return;
  if (const Limit limit = parts_.proposals.overload(allowance)) return calls_.refuse_at(limit, client.id, effects);
  const auth::Caller caller = state_.identify(now, client.caller);
  if (caller.kind == auth::Caller::Kind::bad_token)
    return calls_.refuse(client.id, ErrorCode::invalid_auth_token, effects);
  if (state_.denies_on_arrival(now, client)) return calls_.refuse(client.id, ErrorCode::permission_denied, effects);
  if (kv::is_auth(client.method) && !state_.can_change_accounts())
    return calls_.refuse(client.id, ErrorCode::not_capable, effects);
  if (kv::command_size(client.method, client.message.size()) > limits.request_bytes_max) {
    return effects.replies.push_back({client.id, ErrorCode::request_too_large});
  }
  // All other entries stay as the released versions know them, so that a member can go back to one.
  const bool is_unbounded = txn != nullptr && kv::TxnBounds::may_refuse(*txn, limits.request_bytes_max) &&
                            do_all_know(state_.members, CommandLevel::unbounded_txns);
  Bytes command = kv::encode_command(state_.next_proposal_id(), client.method, client.message.view(), caller,
                                     is_unbounded ? kv::TxnRule::unbounded : kv::TxnRule::bounded);
  Proposal proposal{
      .key = calls_.waiting.add(client.id, Waiting::For::proposal, now, client.deadline, client.caller.connection),
      .command = std::move(command)};
  if (keeps_trail_) trail_.proposed.emplace_back(proposal.key, client.id);
  if (parts_.quotas.is_on() && parts_.quotas.may_exceed(request))
    return parts_.quotas.hold({std::move(proposal), is_large(txn)}, request, caller);
  submit(now, std::move(proposal), is_large(txn), effects);
}

void Replica::submit(Instant now, Proposal&& proposal, bool is_large_txn, Effects& effects) {
  if (is_large_txn) return parts_.large_transactions.add(std::move(proposal));
  parts_.proposals.on_client_proposal(now);
  parts_.health.on_proposed(now, proposal.key, proposal.command.size());
  parts_.proposals.append(now, std::move(proposal), effects);
}

void Replica::change_members(Instant now, const ClientRequest& client, const kv::Request& request, Effects& effects) {
  const MembershipChange change = membership_change(request, client.asked_at);
  if (const auto reason = parts_.changes.unsafe(now, change)) return effects.replies.push_back({client.id, *reason});
  if (calls_.refuse_if_crowded(Waiting::For::proposal, client.id, effects)) return;
  const Bytes command = encode(change, state_.next_proposal_id());
  parts_.proposals.append(now,
                          {.key = calls_.waiting.add(client.id, Waiting::For::proposal, now, client.deadline),
                           .command = kv::with_caller(command.view(), state_.identify(now, client.caller)),
                           .type = raft::EntryType::conf_change},
                          effects);
}

void Replica::open_stream(Instant now, const StreamOpened& stream, Effects& effects) {
  // A stopping member may still lead. It then expires leases, so it must serve the keep-alives that its peers forward.
  if (is_stopping_ && stream.method != kv::Method::snapshot && !LeaderCalls::is_from_peer(stream.id)) {
    return effects.stream_ends.push_back({stream.id, ErrorCode::stopped});
  }
  if (state_.is_learner() && stream.method != kv::Method::snapshot) {
    return effects.stream_ends.push_back({stream.id, ErrorCode::learner});
  }
  const bool lacks_leader = stream.require_leader && !state_.has_leader();
  if (lacks_leader) {
    const Instant until = awaits_leader_until(now, stream.deadline);
    if (until <= now) return effects.stream_ends.push_back({stream.id, ErrorCode::no_leader});
    parts_.leader.await(stream.id, until);
  }
  switch (stream.method) {
    case kv::Method::watch:
      calls_.watches.open(stream.id, stream.caller.connection, stream.takes_bundles);
      break;
    case kv::Method::lease_keep_alive:
      calls_.keep_alives.open(stream.id);
      break;
    case kv::Method::health_watch:
    case kv::Method::snapshot:
      break;
    default:
      UNREACHABLE();
  }
  calls_.streams.open(stream);
  if (lacks_leader || state_.is_behind(stream.caller)) hold(now, stream.id, Instant::never(), effects);
}

void Replica::on_stream_request(Instant now, const StreamRequest& message, Effects& effects) {
  const std::optional<kv::Method> method = calls_.streams.find(message.id);
  if (!method.has_value()) return;  // The stream has ended, and the client does not know it yet.
  if (turns_away(message.id, effects)) return;
  if (calls_.admissions.holds(message.id)) {
    if (calls_.admissions.stream_bytes() < state_.config.limits.admission_bytes_max)
      return calls_.admissions.add(message.id, message);
    return calls_.refuse_at(&Limits::admission_bytes_max, message.id, effects);
  }
  if (*method == kv::Method::lease_keep_alive) return parts_.leases.keep_alive(now, message, effects);
  if (*method == kv::Method::health_watch) return watch_health(message, effects);
  if (*method == kv::Method::snapshot) return parts_.backups.begin(now, message, effects);
  ASSERT(*method == kv::Method::watch);
  request_watch(now, message, effects);
}

void Replica::end_requests(const StreamRequestsEnded& end, Effects& effects) {
  // A watch continues, because its client still reads events.
  if (calls_.streams.find(end.id) != kv::Method::lease_keep_alive) return;
  if (calls_.admissions.holds(end.id)) return calls_.admissions.add(end.id, end);
  calls_.keep_alives.end_requests(end.id);
  if (calls_.keep_alives.is_finished(end.id)) calls_.end_stream(end.id, std::nullopt, effects);
}

void Replica::request_watch(Instant now, const StreamRequest& message, Effects& effects) {
  const auto request = watch::decode(message.message.view());
  if (!request.has_value()) return calls_.end_stream(message.id, ErrorCode::undecodable, effects);
  std::optional<ErrorCode> denial;
  if (const auto* create = get_if<watch::CreateRequest>(&*request)) {
    denial = state_.denial(now, calls_.streams.caller(message.id), kv::RangeRequest{create->range()});
    if (denial == ErrorCode::permission_denied && create->range_end == auth::no_end) {
      const auth::Caller& caller = calls_.streams.caller(message.id);
      effects.log_lines.push_back(refusal_line(denied_call_message, kv::path(kv::Method::watch),
                                               state_.identify(now, caller).name.view(), caller.address.view(),
                                               text(*denial)));
    }
  }
  std::vector<watch::Response> responses;
  if (denial.has_value()) {
    calls_.watches.deny(message.id, *denial, state_.store(), state_.header(), responses);
  } else {
    const std::uint64_t refusals = calls_.watches.refusals();
    calls_.watches.request(message.id, *request, state_.store(), state_.header(), now, responses);
    if (calls_.watches.refusals() > refusals)
      effects.log_lines.push_back(limit_line(state_.memory.limit(Use::watchers)));
  }
  Calls::send(std::move(responses), effects);
  if (calls_.watches.is_flooded(message.id)) calls_.refuse_at(&Limits::admission_bytes_max, message.id, effects);
}

void Replica::watch_health(const StreamRequest& message, Effects& effects) {
  const Result<kv::Request> request = kv::decode(kv::Method::health_watch, message.message, state_.config.limits);
  if (!request) return calls_.end_stream(message.id, request.error(), effects);
  // The stream stays open until the client or this member ends it.
  const bool is_known = get_as<kv::HealthCheckRequest>(request.value().body()).service.empty();
  if (is_known) calls_.streams.follow_health(message.id);
  const Bytes response = health_response(is_known ? parts_.defragmentation.health() : HealthStatus::service_unknown);
  effects.chunks.push_back({message.id, response.size(), {response}});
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
        if (request->method != kv::Method::lease_keep_alive) return on_request(now, *request, effects);
        open_stream(now, {.id = request->id, .method = request->method, .caller = request->caller}, effects);
        on_stream_request(now, {request->id, request->message}, effects);
      },
      [&](const LeaderReply& reply) { parts_.leader_calls.on_reply(now, reply, effects); },
      [&](const StateHash& hash) { parts_.comparison.on_hash(envelope.from, hash); },
      [&](const raft::SnapshotReply& reply) { parts_.snapshots.on_reply(now, envelope.from, reply); },
      [&](const SnapshotPart& part) { parts_.snapshots.on_part(envelope.from, part); },
      to_raft,
  };
  visit(visitor, envelope.message);
}

// Reads are served at the end of a turn, once they are confirmed, and within the budget of a step.

void Replica::take_confirmed_reads() {
  for (Read& read : calls_.reads.take_ready(state_.applied_index)) {
    if (read.is_barrier) {
      admitted_.push_back(read.key);
      continue;
    }
    if (read.request.method() == kv::Method::lease_keep_alive) {
      if (const auto stream = calls_.waiting.find(read.key)) calls_.keep_alives.confirm(*stream, read.key);
      continue;
    }
    calls_.reads.serve_later(std::move(read));
  }
  if (!state_.config.has_fast_keep_alives || !state_.lessor().is_primary()) return;
  calls_.reads.take_early([&](const Read& read) {
    const auto* asked = get_if<kv::LeaseKeepAliveRequest>(&read.request.body());
    if (asked == nullptr || !state_.lessor().exists(LeaseId(asked->id))) return false;
    if (const auto stream = calls_.waiting.find(read.key)) calls_.keep_alives.confirm(*stream, read.key);
    return true;
  });
}

void Replica::serve_reads(Instant now, Effects& effects) {
  std::uint64_t bytes_left = state_.config.limits.range_bytes_a_step;
  const auto key_at = [this](std::size_t number) {
    const kv::Request& request = calls_.reads.ready()[number].request;
    return kv::has_keys(request.method()) ? kv::first_key(request.method(), request.message()) : BytesView();
  };
  const auto is_of_client = [this](const Read& read) {
    const std::optional<RequestId> id = calls_.waiting.find(read.key);
    return id.has_value() && !LeaderCalls::is_from_peer(*id);
  };
  for (std::size_t warmed = 0; calls_.reads.has_ready() && bytes_left > 0; --warmed) {
    if (warmed == 0) warmed = state_.store().warm(calls_.reads.ready().size(), key_at);
    Read read = calls_.reads.take_next();
    const ReplyCost cost(effects, *state_.applier);
    const kv::Method method = read.request.method();
    state_.holds.release({mvcc::Holder::Kind::read, read.key});
    if (state_.applier->is_half_applied() &&
        (method == kv::Method::lease_time_to_live || method == kv::Method::lease_leases)) {
      // The keys of leases would show that entry. Another round waits for it.
      calls_.reads.gather(std::move(read));
    } else if (parts_.quotas.holds(read.key)) {
      decide_write(now, read, effects);
    } else if (!has_store_ && read.caller.kind != auth::Caller::Kind::member) {
      calls_.answer(read.key, ErrorCode::stopped, effects);
    } else if (const auto denial = state_.denial(now, read.caller, read.request.body())) {
      calls_.answer(read.key, *denial, effects);
    } else if (!read.leaders_answer.empty()) {
      calls_.answer(read.key, parts_.leader_calls.with_keys(read), effects);
    } else if (method == kv::Method::lease_time_to_live && !state_.is_leader() && is_of_client(read)) {
      // This member has lost leadership since the call came, so the new leader must answer.
      parts_.leader_calls.ask({read.key, method, Bytes::copy_of(read.request.message()), read.caller});
    } else if (method == kv::Method::authenticate && calls_.waiting.contains(read.key)) {
      parts_.logins.begin(read.key, get_as<kv::AuthRequest>(read.request.body()).user, effects);
    } else if (awaits_values(read, effects)) {
      // It is served again when they have come.
    } else if (const auto asker = calls_.waiting.take_asker(read.key)) {
      if (kv::has_keys(method)) calls_.watches.on_read(read.caller.connection);
      if (is_large_get(read)) {
        list(read.request, *asker, effects);
        bytes_left -= std::min<std::uint64_t>(bytes_left, 256);
        continue;
      }
      serve(now, read.request, *asker, effects);
    }
    bytes_left -= std::min(bytes_left, cost.bytes());
  }
  reads_are_behind_ = calls_.reads.has_ready();
}

void Replica::decide_write(Instant now, Read& read, Effects& effects) {
  const Waiting::Key key = read.key;
  if (const auto error = has_store_ ? state_.denial(now, read.caller, read.request.body()) : ErrorCode::stopped) {
    calls_.answer(key, *error, effects);
  } else if (!parts_.quotas.can_compare(read.request) || !awaits_values(read, effects)) {
    parts_.quotas.decide(read, effects);
  }
  if (!calls_.waiting.contains(key)) parts_.quotas.forget(key);
}

bool Replica::awaits_values(Read& read, Effects& effects) {
  const mvcc::Store& store = state_.store();
  if (!store.values().has_missing() || !calls_.waiting.contains(read.key)) return false;
  const std::vector<mvcc::Record> records = state_.applier->values_to_read(read.request);
  std::uint64_t bytes = 0;
  for (const mvcc::Record record : records) bytes += record.is_missing() ? record.size() : 0;
  if (const Limit limit = state_.memory.exceeded(Use::reads, bytes, &Limits::held_values_bytes_max)) {
    calls_.refuse_at(limit, *calls_.waiting.take(read.key), effects);
  } else if (bytes > 0) {
    // Its keys may change meanwhile. Their new values stay in memory, so that it never waits twice.
    state_.holds.hold({mvcc::Holder::Kind::read, read.key}, records, store.current_revision());
    calls_.reads.suspend(std::move(read));
  }
  return bytes > 0;
}

bool Replica::is_large_get(const Read& read) const {
  // With credit, the budget of a step bounds large gets. But many would keep small reads waiting.
  if (!reads_are_behind_ && calls_.scheduler.has_credit(read.caller.connection)) return false;
  const auto* get = get_if<kv::RangeRequest>(&read.request.body());
  if (get == nullptr || !get->range.is_single()) return false;
  const mvcc::Record record = state_.store().get(get->range.key, state_.store().current_revision());
  return record && record.size() > calls_.scheduler.reply_bytes_max(read.caller.connection);
}

void Replica::serve(Instant now, const kv::Request& request, const Asker& asker, Effects& effects) {
  const RequestId id = asker.id;
  const auto reply = [&](Bytes response) { effects.replies.push_back({id, std::move(response)}); };
  switch (request.method()) {
    case kv::Method::member_list:
      return reply(members_response(state_.header(), state_.members));
    case kv::Method::status:
      return reply(status_response(state_.header(), status()));
    case kv::Method::health_check:
      if (!get_as<kv::HealthCheckRequest>(request.body()).service.empty()) {
        return calls_.refuse(id, ErrorCode::unknown_service, effects);
      }
      return reply(health_response(parts_.defragmentation.health()));
    case kv::Method::txn:
    case kv::Method::range_stream:
      return list(request, asker, effects);
    case kv::Method::range:
      if (get_if<kv::RangeRequest>(&request.body())->range.is_single()) break;
      return list(request, asker, effects);
    case kv::Method::hash:
      return reply(hash_response(state_.header(), state_.store().current_revision(), hash()));
    case kv::Method::downgrade:
      if (state_.cluster_version.empty()) return calls_.refuse(id, ErrorCode::cluster_version_unavailable, effects);
      // A downgrade is refused, because no earlier release can read this one's data.
      if (const auto& asked = get_as<kv::DowngradeRequest>(request.body());
          asked.action != kv::DowngradeAction::cancel) {
        // Clients compare etcd's texts, so only a refusal that etcd would not give has our advice.
        const bool is_valid = is_downgrade_target(asked.version, state_.cluster_version);
        return calls_.refuse(
            id, is_valid ? ErrorCode::downgrade_needs_revert : ErrorCode::invalid_downgrade_target_version, effects);
      }
      return reply(downgrade_response(state_.header(), state_.store().current_revision(), state_.cluster_version));
    case kv::Method::move_leader:
      return parts_.transfers.begin(now, get_as<kv::MoveLeaderRequest>(request.body()), id, asker.deadline, effects);
    default:
      break;
  }
  Result<Bytes> response = state_.applier->read(request, state_.header(), now);
  if (!response) return effects.replies.push_back({id, response.error()});
  reply(std::move(response).value());
}

void Replica::list(const kv::Request& request, const Asker& asker, Effects& effects) {
  const RequestId id = asker.id;
  const std::uint64_t pending = calls_.large_answers.size() - calls_.large_answers.of_proposals();
  if (calls_.refuse_if_crowded(Waiting::For::read, pending, id, effects)) return;
  Result<kv::Answer> answer = state_.applier->list(request, state_.header());
  if (!answer) return effects.replies.push_back({id, answer.error()});
  calls_.large_answers.begin(state_.store(), asker, std::move(answer).value(), effects);
}

}  // namespace metastore
