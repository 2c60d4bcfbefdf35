#include "core/host/host.h"

#include <utility>

#include "core/base/assert.h"
#include "core/host/election_lines.h"
#include "core/host/port/remedy.h"

namespace metastore {
namespace {

Milestones milestones_of(const Replica& replica, Instant at) {
  const raft::Raft& raft = replica.raft();
  const Reads& reads = replica.calls().reads;
  const ReplicaProgress progress = replica.progress();
  return {.at = at,
          .has_leader = raft.leader() != MemberId(),
          .is_leader = progress.is_leader,
          .appended = raft.last_index().value(),
          .persisted = raft.persisted_index().value(),
          .committed = raft.commit_index().value(),
          .applied = progress.applied.value(),
          .begun = reads.begun(),
          .confirmed = reads.confirmed(),
          .ready = reads.taken()};
}

}  // namespace

Host::Host(port::Loop& loop, const TurnTimes& times) : loop_(loop), times_(times) {}

Host::~Host() { loop_.cancel(*this); }

void Host::start(const Executors& executors, std::unique_ptr<Replica> replica) {
  ASSERT(replica_ == nullptr);
  executors_ = std::make_unique<Executors>(executors);
  replica_ = std::move(replica);
  loop_.run_soon(*this);
}

void Host::archive_with(port::AppliedSink& archive) {
  archive_ = &archive;
  replica_->keep_applied();
  archive.take(replica_->take_applied());
}

void Host::post(Event event) {
  if (failed_) return;
  inbox_.push_back({Instant(), std::move(event)});
  if (replica_ != nullptr) loop_.run_soon(*this);
}

void Host::post_for_next_turn(Event event) {
  // A member without a deadline may have no next turn.
  constexpr std::size_t waiting_max = 256;
  if (inbox_.size() >= waiting_max) return post(std::move(event));
  inbox_.push_back({Instant(), std::move(event)});
}

void Host::storage_failed(const port::StorageError& error) {
  if (failed_) return;
  failed_ = true;
  loop_.cancel(*this);
  executors_->supervisor.member_failed(error);
}

void Host::run() {
  if (failed_) return;
  const Instant now = loop_.now();
  turn_.swap(inbox_);
  if (now >= wake_at_) turn_.insert(turn_.begin(), {now, Woken{}});
  executors_->meter.measure(now, turn_);
  if (failed_) return;
  turn_.push_back({now, BatchEnded{}});
  for (Input& input : turn_) input.now = now;
  if (recorder_ != nullptr) recorder_->begin_turn(turn_);
  Effects effects;
  const ReplicaProgress before = replica_->progress();
  for (const Input& input : turn_) {
    if (executors_->observer != nullptr) executors_->observer->on_input(input);
    replica_->step(input, effects);
  }
  const ReplicaProgress after = replica_->progress();
  const MemberId self = replica_->config().member;
  if (auto line = times_.record(before, after, loop_.now() - now)) effects.log_lines.push_back(*std::move(line));
  std::vector<LogLine> lines;
  if (before.is_leader && now > wake_at_) times_.record_delay(now - wake_at_, self, replica_->members(), lines);
  add_election_lines(self, before, after, lines);
  if (!lines.empty()) executors_->logger.log(lines);
  timeline_.record(milestones_of(*replica_, now));
  // The replica does not ask for these turns, because its effects must not depend on the accounting.
  if (replica_->store().can_recount()) loop_.run_soon(*this);
  execute(std::move(effects));
}

void Host::execute(Effects effects) {
  if (executors_->observer != nullptr) executors_->observer->on_effects(effects);
  if (recorder_ != nullptr) recorder_->end_turn(effects);
  turn_.clear();
  wake_at_ = effects.wake_at;
  loop_.run_at(*this, wake_at_);
  if (!effects.log_lines.empty()) executors_->logger.log(effects.log_lines);
  if (effects.outvoted) executors_->supervisor.member_outvoted();
  if (failed_) return;
  if (effects.log_loss == LogLoss::own) return storage_failed(port::outdated_error());
  if (effects.log_loss == LogLoss::of_leader) return storage_failed(port::diverged_error());
  if (effects.lacks_store) {
    return storage_failed(
        {"the store was freed for a snapshot that is too large, or was not completed. The data directory is whole: "
         "start the member again, with a larger --memory-limit"});
  }
  if (!effects.log_writes.empty()) executors_->log.write(std::move(effects.log_writes));
  for (const raft::LogRead& read : effects.log_reads) executors_->log_reads->read(read);
  if (!effects.fetches.empty()) executors_->fetches->fetch(std::move(effects.fetches));
  if (effects.checkpoint) executors_->checkpoints.write(std::move(*effects.checkpoint));
  if (!effects.backup_steps.empty()) executors_->backups.take(std::move(effects.backup_steps));
  if (!effects.image_steps.empty()) executors_->checkpoints.stage(std::move(effects.image_steps));
  if (effects.defragment) executors_->checkpoints.defragment();
  if (effects.peers) executors_->peers.set_peers(std::move(*effects.peers));
  if (effects.reports) executors_->peers.set_reports(*effects.reports);
  if (!effects.messages.empty()) executors_->peers.send(std::move(effects.messages));
  if (effects.serve) {
    executors_->clients.serve();
    executors_->supervisor.member_ready();
  }
  if (effects.send_away) executors_->clients.send_away(*effects.send_away);
  if (effects.stale_watches) executors_->clients.set_stale(*effects.stale_watches);
  // Clients must learn of the shutdown first, so that they repeat refused calls at another member.
  if (effects.leave) executors_->supervisor.member_removed();
  executors_->clients.on_turn(
      {replica_->memory(), replica_->is_engine_behind(), replica_->calls().demand(), effects.executed, effects.work});
  if (archive_ != nullptr) std::erase_if(effects.replies, [&](const Reply& reply) { return archive_->claim(reply); });
  if (!effects.replies.empty()) executors_->clients.reply(std::move(effects.replies));
  if (!effects.chunks.empty() || !effects.stream_ends.empty()) {
    executors_->clients.stream(std::move(effects.chunks), std::move(effects.stream_ends));
  }
  if (!effects.password_checks.empty()) executors_->passwords.check(std::move(effects.password_checks));
  if (const auto applied = replica_->take_applied(); !applied.empty()) archive_->take(applied);
  if (effects.lost_record) {
    storage_failed(port::damage_error("member/db is damaged: it lacks a record of revision " +
                                      std::to_string(effects.lost_record->main.value())));
  }
  if (effects.stop_as_corrupt == Corruption::in_memory)
    storage_failed({"a key has changed in memory without a write", "check the machine's memory, and start again"});
  if (effects.stop_as_corrupt == Corruption::outvoted) {
    storage_failed({"found data inconsistency with peers", "start the member again, and --auto-rejoin replaces it",
                    port::StorageError::Kind::damage});
  }
}

}  // namespace metastore
