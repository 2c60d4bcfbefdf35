// Decides when a checkpoint goes to the engine. It never contains entries that this member's own log could lose (law
// 2), and none is taken while a snapshot replaces the engine's file (law 3). This class also tells when the engine is
// so far behind that proposals must be refused.
#ifndef METASTORE_CORE_REPLICA_SNAPSHOTS_CHECKPOINT_SCHEDULE_H_
#define METASTORE_CORE_REPLICA_SNAPSHOTS_CHECKPOINT_SCHEDULE_H_

#include <cstddef>
#include <cstdint>
#include <optional>

#include "core/base/fields.h"
#include "core/replica/boundary/effects.h"
#include "core/replica/shared/replica_state.h"
#include "core/replica/stored/checkpoint_builder.h"

namespace metastore {

class CheckpointSchedule {
 public:
  explicit CheckpointSchedule(ReplicaState& state);

  void take_if_due(Instant now, Effects& effects);
  /// Takes a checkpoint for a copy of the rows, even if nothing has changed. Returns false if none can be taken yet.
  bool take_now(Instant now, Effects& effects);
  /// Whether the engine has all that a checkpoint would write.
  bool is_current() const;
  void on_written(LogIndex applied_index) { checkpoints_.on_written(applied_index); }
  /// A snapshot is about to replace the engine's file: no checkpoint until on_replaced().
  void pause() { is_paused_ = true; }
  void on_replaced();
  bool is_paused() const { return is_paused_; }

  /// For a reader of the engine's rows; see CheckpointBuilder.
  std::uint64_t next_erase() const { return checkpoints_.next_erase(); }
  void keep_erases(std::optional<std::uint64_t> first) { checkpoints_.keep_erases(first); }
  bool may_free() const { return checkpoints_.may_free(state_.store(), state_.config.erases_wait); }

  LogIndex written() const { return checkpoints_.written(); }
  Revision written_revision() const { return checkpoints_.written_revision(); }
  LogIndex emitted() const { return checkpoints_.emitted(); }
  std::uint64_t bytes_under_way() const { return checkpoints_.bytes_under_way(); }
  bool is_under_way() const { return checkpoints_.is_under_way(); }
  /// The limit that is exceeded if too many entries wait to be applied, or too many changes for the engine. Else null.
  /// `allowance` multiplies the limit of entries.
  Limit overload(std::uint64_t allowance) const;
  Instant wake_at(Instant now) const;

 private:
  bool is_allowed() const;
  bool can_take() const;
  void take(Instant now, Effects& effects);

  ReplicaState& state_;
  CheckpointBuilder checkpoints_;
  bool is_paused_ = false;
  METASTORE_FIELDS(checkpoints_, is_paused_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_SNAPSHOTS_CHECKPOINT_SCHEDULE_H_
