// Compaction of the history. The leader proposes automatic compactions. After each compaction, every member frees the
// removed records in slices. Records that a reader has pinned stay until it is done. If they exceed
// the PinBounds, the oldest readers are ended. Watchers have a lower limit of their own, because a client that hangs
// would otherwise keep as much as the quota.
#ifndef METASTORE_CORE_REPLICA_MAINTENANCE_COMPACTIONS_H_
#define METASTORE_CORE_REPLICA_MAINTENANCE_COMPACTIONS_H_

#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/replica/maintenance/auto_compaction.h"
#include "core/replica/maintenance/backups.h"
#include "core/replica/requests/calls.h"
#include "core/replica/shared/pin_bounds.h"
#include "core/replica/shared/replica_state.h"
#include "core/replica/snapshots/snapshot_exchange.h"

namespace metastore {

class Compactions {
 public:
  Compactions(ReplicaState& state, Calls& calls, SnapshotExchange& snapshots, Backups& backups, Instant now)
      : state_(state),
        calls_(calls),
        snapshots_(snapshots),
        backups_(backups),
        automatic_(state.config.retention, state.config.limits, now),
        revision_(state.store().compact_revision()) {}

  void propose_if_due(Instant now, Effects& effects);
  /// Frees removed records, within the budget of a step.
  void run(Instant now, Effects& effects);
  /// Sends the reply to a compaction once all removed records are freed that no reader pins.
  void answer_when_freed(Waiting::Key key, Bytes reply) { waiting_.push_back({key, std::move(reply)}); }
  /// A snapshot has replaced the store.
  void on_replaced() { revision_ = state_.store().compact_revision(); }
  Instant wake_at(Instant now) const;

 private:
  struct Reply {
    Waiting::Key key;
    Bytes message;
    METASTORE_FIELDS(key, message);
  };

  PinBounds::Bound bound_of(Yields yields) const;
  PinBounds::Bound bound_of_watchers() const;
  bool has_greedy_watchers() const;
  /// The revision up to which records can be freed.
  Revision freeable() const;
  void free_some(Instant now, Effects& effects);
  void end_greedy_readers(Effects& effects);

  ReplicaState& state_;
  Calls& calls_;
  SnapshotExchange& snapshots_;
  Backups& backups_;
  AutoCompaction automatic_;
  std::vector<Reply> waiting_;
  Revision revision_;          ///< The revision of the last compaction.
  Instant began_;              ///< When the last compaction began.
  bool is_under_way_ = false;  ///< Its end is not reported yet.
  Instant continues_at_ = Instant::from_nanoseconds(0);
  /// When nothing was left to free. A response in progress costs only the room that later writes take.
  PinBounds::Footprint unpinned_;
  METASTORE_FIELDS(automatic_, waiting_, revision_, began_, is_under_way_, continues_at_, unpinned_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MAINTENANCE_COMPACTIONS_H_
