// Keeps the store's large values within their budget, and moves them between memory and the engine (decisions:
// Values past a budget). It drops a value only when its checkpoint is durable. It fetches what readers hold, and fills
// free room with the newest missing values. Old values that clients read by key again and again may take a quarter of
// the budget.
#ifndef METASTORE_CORE_REPLICA_VALUES_VALUE_CACHE_H_
#define METASTORE_CORE_REPLICA_VALUES_VALUE_CACHE_H_

#include <cstdint>
#include <optional>

#include "core/replica/boundary/effects.h"
#include "core/replica/boundary/input.h"
#include "core/replica/shared/replica_state.h"
#include "core/replica/snapshots/checkpoint_schedule.h"
#include "core/replica/values/rereads.h"

namespace metastore {

class ValueCache {
 public:
  ValueCache(ReplicaState& state, const CheckpointSchedule& checkpoints) : state_(state), checkpoints_(checkpoints) {}

  /// Returns the reader that now has all that it holds, if there is one.
  std::optional<mvcc::Holder> on_fetched(const Fetched& event, Effects& effects);
  /// The reader has fetched what a client has asked for by its key, and not as a part of a list.
  void on_read_by_key(mvcc::Holder holder);
  /// Called at the very end of a turn, when no reader holds or releases any more.
  void run(Effects& effects);
  void on_replaced() {}
  Instant wake_at(Instant now) const;

 private:
  mvcc::Values& values() const { return state_.applier->store().values(); }
  std::uint64_t budget_bytes() const { return state_.memory.budget(Use::cache); }
  std::uint64_t favorite_bytes_max() const { return budget_bytes() / 4; }
  bool must_drop() const;
  void warm();

  ReplicaState& state_;
  const CheckpointSchedule& checkpoints_;
  bool is_warming_ = false;
  Rereads rereads_;

  METASTORE_FIELDS(is_warming_, rereads_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_VALUES_VALUE_CACHE_H_
