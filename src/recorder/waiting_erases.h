// Erases of compacted records that anchors still need. An anchor has no records; it takes them from the engine. So
// erases leave their checkpoint, and return to a later one in the same order. A restart finds the records and frees
// them again.
#ifndef METASTORE_RECORDER_WAITING_ERASES_H_
#define METASTORE_RECORDER_WAITING_ERASES_H_

#include <deque>

#include "core/mvcc/store.h"
#include "core/replica/stored/checkpoint.h"

namespace metastore::recorder {

class WaitingErases {
 public:
  /// Takes the erases out of `checkpoint`, which was just taken of `store`. Puts in some of those that compactions up
  /// to `unneeded` have caused, or all of them if `is_urgent`.
  void exchange(Checkpoint& checkpoint, const mvcc::Store& store, Revision unneeded, bool is_urgent = false);
  /// A snapshot replaces the store and the engine's file.
  void clear() { *this = {}; }

  /// What the waiting costs: the size of the records, or a fixed weight for each if that is more.
  std::uint64_t weight() const { return weight_; }
  void weigh_each_by(std::uint64_t weight) { weight_each_ = weight; }
  /// The size of the records in the engine.
  std::uint64_t record_bytes() const;
  std::uint64_t held_bytes() const { return held_bytes_; }
  /// Anchors from before this compaction may have lost records.
  Revision released() const { return released_; }

 private:
  struct Batch {
    Revision compacted;
    std::string revisions = {};  ///< Each as its difference from the one before it. That takes a fifth of its row.
    std::uint64_t weight = 0;
    std::uint64_t record_bytes = 0;
  };

  void take(BytesView erases, const mvcc::Store& store);

  std::deque<Batch> batches_;
  std::uint64_t weight_ = 0;
  std::uint64_t weight_each_ = 0;
  std::uint64_t held_bytes_ = 0;
  std::uint64_t freed_bytes_ = 0;  ///< Of the store, at the last batch.
  Revision released_ = mvcc::never_compacted;
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_WAITING_ERASES_H_
