#include "core/replica/snapshots/checkpoint_schedule.h"

#include "core/replica/shared/write_backlog.h"

namespace metastore {

CheckpointSchedule::CheckpointSchedule(ReplicaState& state)
    : state_(state), checkpoints_(state.config.checkpoint_interval, state.config.limits, state.applied_index) {}

void CheckpointSchedule::take_if_due(Instant now, Effects& effects) {
  if (wake_at(now) == Instant::never()) return;
  const std::uint64_t records = state_.config.checkpoint_records;
  const bool is_full =
      (records > 0 && state_.store().unsaved_count() >= records) || WriteBacklog(state_).needs_checkpoint();
  const bool is_awaited = !may_free() && !state_.store().is_compacted();
  if (is_full || is_awaited || checkpoints_.is_due(now, state_.applied_index, state_.store())) take(now, effects);
}

bool CheckpointSchedule::take_now(Instant now, Effects& effects) {
  if (!can_take()) return false;
  take(now, effects);
  return true;
}

bool CheckpointSchedule::is_current() const {
  return can_take() && checkpoints_.due_at(state_.applied_index, state_.store()) == Instant::never();
}

bool CheckpointSchedule::can_take() const {
  return is_allowed() && !is_under_way() && state_.applied_index != LogIndex();
}

void CheckpointSchedule::take(Instant now, Effects& effects) {
  state_.unsaved_entries_bytes = 0;
  effects.checkpoint = checkpoints_.take(now, state_.raft.mark_at(state_.applied_index), *state_.applier,
                                         state_.members, state_.cluster_version);
}

void CheckpointSchedule::on_replaced() {
  is_paused_ = false;
  state_.unsaved_entries_bytes = 0;
  checkpoints_.on_replaced(state_.applied_index);
}

Limit CheckpointSchedule::overload(std::uint64_t allowance) const {
  return WriteBacklog(state_).refusing_limit(allowance, is_under_way());
}

bool CheckpointSchedule::is_allowed() const {
  return !is_paused_ && state_.applied_index <= state_.raft.persisted_index();
}

Instant CheckpointSchedule::wake_at(Instant) const {
  if (!is_allowed()) return Instant::never();
  return checkpoints_.due_at(state_.applied_index, state_.store());
}

}  // namespace metastore
