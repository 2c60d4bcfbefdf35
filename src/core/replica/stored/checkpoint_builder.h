// Takes checkpoints: all rows that changed since the last one, together with the last applied entry (decisions: LMDB
// for checkpoints). At most one checkpoint is under way. state_rows.h defines the rows.
#ifndef METASTORE_CORE_REPLICA_STORED_CHECKPOINT_BUILDER_H_
#define METASTORE_CORE_REPLICA_STORED_CHECKPOINT_BUILDER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/fields.h"
#include "core/base/limits.h"
#include "core/base/time.h"
#include "core/kv/applier.h"
#include "core/mvcc/revision.h"
#include "core/raft/types.h"
#include "core/replica/stored/checkpoint.h"
#include "core/replica/stored/members.h"

namespace metastore {

class CheckpointBuilder {
 public:
  CheckpointBuilder(Duration interval, const Limits& limits, LogIndex recovered)
      : interval_(interval), limits_(limits), written_(recovered), emitted_(recovered) {}

  /// The last applied entry in the engine's durable state.
  LogIndex written() const { return written_; }
  /// The last revision in the engine's durable state.
  Revision written_revision() const { return written_revision_; }
  void on_written(LogIndex applied_index);
  bool is_under_way() const { return is_under_way_; }
  std::uint64_t bytes_under_way() const { return is_under_way_ ? rows_bytes_ : 0; }
  /// The last applied entry in the newest checkpoint, durable or not.
  LogIndex emitted() const { return emitted_; }
  /// A snapshot has replaced the engine's state. Requires: !is_under_way().
  void on_replaced(LogIndex applied_index);

  /// Whether a checkpoint is due, `applied` being the last applied entry.
  bool is_due(Instant now, LogIndex applied, const mvcc::Store& store) const;
  /// When the next checkpoint is due if no further entry is applied.
  Instant due_at(LogIndex applied, const mvcc::Store& store) const;

  /// Erases are numbered from 0. This is the number of the first one that take() has not seen.
  std::uint64_t next_erase() const { return first_kept_ + kept_erases_.size(); }
  /// Checkpoints leave out the erases from `first` on, so that a reader of the engine finds all that it began with.
  /// Requires, if none were kept: nothing was applied or freed since take().
  void keep_erases(std::optional<std::uint64_t> first) { keeps_from_ = first; }
  /// Whether a compaction may free records. While erases are kept, a tombstone must be in a checkpoint before it is
  /// freed. Otherwise the engine would keep the records before it without it, and a restart would bring the key back.
  bool may_free(const mvcc::Store& store, bool do_erases_wait = false) const {
    return (!keeps_from_.has_value() && !do_erases_wait) || store.compact_revision() <= revision_;
  }

  /// Requires: !is_under_way().
  Checkpoint take(Instant now, const raft::Mark& applied, kv::Applier& applier, const Members& members,
                  std::string_view cluster_version);

 private:
  const Duration interval_;
  const Limits limits_;
  LogIndex written_;
  LogIndex emitted_;
  Instant emitted_at_;
  bool is_under_way_ = false;
  Revision revision_;  ///< Of the last checkpoint.
  Revision written_revision_;
  std::optional<std::uint64_t> keeps_from_;
  std::uint64_t first_kept_ = 0;
  std::deque<mvcc::RevisionPair> kept_erases_;
  RowWriter rows_;
  std::uint64_t rows_bytes_ = 0;  ///< Of the last checkpoint.
  std::uint64_t members_version_ = 0;
  std::string cluster_version_;
  // Empty between turns: rows_.
  METASTORE_FIELDS(rows_bytes_, written_, emitted_, emitted_at_, is_under_way_, revision_, written_revision_,
                   keeps_from_, first_kept_, kept_erases_, members_version_, cluster_version_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_STORED_CHECKPOINT_BUILDER_H_
