// Serves the Snapshot RPC; it is called a backup here, because snapshots are what members send to each other. A call
// begins with a checkpoint of everything applied. The host then makes the file from the engine's rows, one slice at a
// time and no faster than the client reads. Meanwhile, checkpoints erase none of its records (etcd: Maintenance).
#ifndef METASTORE_CORE_REPLICA_MAINTENANCE_BACKUPS_H_
#define METASTORE_CORE_REPLICA_MAINTENANCE_BACKUPS_H_

#include <cstdint>
#include <map>
#include <optional>

#include "core/base/fields.h"
#include "core/replica/boundary/effects.h"
#include "core/replica/boundary/input.h"
#include "core/replica/requests/calls.h"
#include "core/replica/shared/replica_state.h"
#include "core/replica/snapshots/checkpoint_schedule.h"
#include "core/replica/stored/image_reader.h"

namespace metastore {

class Backups {
 public:
  Backups(ReplicaState& state, Calls& calls, CheckpointSchedule& checkpoints)
      : state_(state), calls_(calls), checkpoints_(checkpoints) {}

  void begin(Instant now, const StreamRequest& request, Effects& effects);
  void on_read(Instant now, const BackupRead& slice);
  void on_failed(const BackupFailed& failed, Effects& effects);
  void on_drained(Instant now, const StreamDrained& drained);
  /// The call has got a grant.
  void produce(RequestId id, Effects& effects);
  void run(Instant now, Effects& effects);
  /// Whether a compaction may free records now.
  bool may_free() const;
  /// A compaction has freed records of this size. The engine keeps them while a backup reads it.
  void on_freed(std::uint64_t bytes);
  bool is_idle() const { return backups_.empty(); }
  void on_replaced() {}
  Instant wake_at(Instant now) const;

 private:
  struct Backup {
    bool has_begun = false;
    std::optional<ImageReader> copying;  ///< Reads the rows from memory, if there is no engine.
    bool is_reading = false;             ///< The host owes a slice.
    LogIndex applied;                    ///< When the last slice came.
    Instant rests_until;
    Instant moved_at;  ///< When its client last took bytes, or had none to take.
    BackupRead unsent;
    Cursor cursor;
    std::uint64_t first_erase = 0;  ///< From this one on, erases wait for it.
    std::uint64_t kept_bytes = 0;   ///< The size of their records.
    bool has_unsent() const { return !unsent.pages.empty() || !unsent.digest.empty(); }
    // Empty whenever a replica can be saved: copying.
    METASTORE_FIELDS(has_begun, is_reading, applied, rests_until, unsent, cursor, first_erase, kept_bytes, moved_at);
  };

  bool is_open(RequestId id) const { return calls_.streams.find(id).has_value(); }
  /// Why the call cannot go on, if so. It logs a limit.
  std::optional<ErrorCode> failure(Instant now, const Backup& backup, Effects& effects) const;
  /// The first erase that must wait for a call.
  std::optional<std::uint64_t> first_kept_erase() const;
  /// Fixes the state that the waiting calls get.
  void begin_waiting(Instant now, Effects& effects);
  void copy(RequestId id, Backup& backup, Effects& effects);
  void advance(Instant now, RequestId id, Backup& backup, Effects& effects);

  ReplicaState& state_;
  Calls& calls_;
  CheckpointSchedule& checkpoints_;
  std::map<RequestId, Backup> backups_;  ///< A call that has ended stays while the host owes it a slice.
  METASTORE_FIELDS(backups_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MAINTENANCE_BACKUPS_H_
