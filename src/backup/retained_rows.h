// Reads the records that a store had at one revision from its engine, slice by slice, while checkpoints go on. The
// engine may still have compacted ones: for a slow reader, for an earlier backup, or for the flight recorder. A first
// pass finds them, and the later passes leave them out. No other record may be erased meanwhile.
#ifndef METASTORE_BACKUP_RETAINED_ROWS_H_
#define METASTORE_BACKUP_RETAINED_ROWS_H_

#include <string>

#include "backup/survivors.h"
#include "core/host/port/engine.h"
#include "core/mvcc/revision.h"

namespace metastore::backup {

class RetainedRows final : private port::RowVisitor {
 public:
  RetainedRows(Revision current, Revision compacted)
      : current_(current),
        compacted_(compacted),
        is_surveying_(compacted != mvcc::never_compacted),
        survivors_(compacted) {}

  /// What the visitor gets of a large record.
  enum class Values : std::uint8_t {
    whole,
    unread,   ///< Its outline.
    fetched,  ///< Its outline, but its value counts toward the slice, because the visitor fetches that.
  };
  /// Reads about `bytes` of rows. Returns true once `visitor` has seen them all; the next call begins again.
  port::StorageResult<bool> read_some(port::Engine& engine, std::size_t bytes, Values values,
                                      port::RowVisitor& visitor);

 private:
  port::StorageStatus row(BytesView key, BytesView value) override;
  BytesView first_key() const override { return first_key_; }
  bool wants_more() const override { return wants_more_; }
  bool wants_outlines() const override { return values_ != Values::whole; }

  const Revision current_;
  const Revision compacted_;
  bool is_surveying_;  ///< In the first pass.
  Survivors survivors_;
  std::string next_key_;  ///< Where the pass continues; empty at its beginning and end.
  // Of one slice.
  std::string first_key_;
  port::RowVisitor* visitor_ = nullptr;
  std::size_t bytes_left_ = 0;
  Values values_ = Values::whole;
  bool wants_more_ = true;
};

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_RETAINED_ROWS_H_
