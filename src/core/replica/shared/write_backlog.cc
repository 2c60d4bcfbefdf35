#include "core/replica/shared/write_backlog.h"

#include <algorithm>

namespace metastore {

/// An entry stays in memory until its checkpoint, even if it has changed nothing.
std::uint64_t WriteBacklog::unsaved_bytes() const {
  return std::max(state_.store().unsaved_bytes(), state_.unsaved_entries_bytes);
}

/// On their way, writes take about four times their size. Fewer than checkpoint_bytes wait for the interval, not for
/// the engine.
std::uint64_t WriteBacklog::unsaved_bytes_max() const {
  return std::max(std::min(state_.memory.share(Use::log) / 4, limits_.checkpoint_waiting_bytes_max / 2),
                  limits_.checkpoint_bytes);
}

bool WriteBacklog::needs_checkpoint() const { return state_.unsaved_entries_bytes > unsaved_bytes_max(); }

bool WriteBacklog::slows_clients() const {
  // Entries pile up behind a large one. At the limit, even small requests would be refused.
  const std::uint64_t unapplied = state_.raft.last_index().value() - state_.applied_index.value();
  if (state_.applier->is_half_applied() && unapplied > limits_.unapplied_entries_max / 2) return true;
  return unsaved_bytes() > unsaved_bytes_max() || is_log_behind();
}

bool WriteBacklog::strains_engine() const {
  constexpr std::uint64_t checkpoints_waiting_max = 4;
  return state_.store().unsaved_bytes() / checkpoints_waiting_max > limits_.checkpoint_bytes;
}

bool WriteBacklog::threatens_memory() const {
  return unsaved_bytes() > std::max(state_.memory.share(Use::log) / 2, limits_.checkpoint_bytes);
}

Limit WriteBacklog::refusing_limit(std::uint64_t allowance, bool is_checkpoint_under_way) const {
  const std::uint64_t unapplied = state_.raft.commit_index().value() - state_.applied_index.value();
  if (unapplied > allowance * limits_.unapplied_entries_max) return &Limits::unapplied_entries_max;
  const std::uint64_t bytes = state_.raft.unapplied_bytes() + unsaved_bytes();
  if (bytes > std::max(state_.memory.share(Use::log), 4 * limits_.request_bytes_max)) return &Limits::memory_bytes_max;
  const bool is_overdue =
      is_checkpoint_under_way && state_.store().unsaved_bytes() > limits_.checkpoint_waiting_bytes_max;
  return is_overdue ? &Limits::checkpoint_waiting_bytes_max : nullptr;
}

}  // namespace metastore
