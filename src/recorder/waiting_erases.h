// A queue of erases of compacted records, in a fifth of the size of their rows. It is not durable: a restart finds the
// records and frees them again.
#ifndef METASTORE_RECORDER_WAITING_ERASES_H_
#define METASTORE_RECORDER_WAITING_ERASES_H_

#include <deque>

#include "core/mvcc/store.h"
#include "core/replica/stored/checkpoint.h"

namespace metastore::recorder {

class WaitingErases {
 public:
  /// Takes the erases out of `checkpoint`, which was just taken of `store`.
  void take(Checkpoint& checkpoint, const mvcc::Store& store);
  /// Removes the oldest erases, and returns their rows. Requires, for these three: count() > 0.
  Bytes pop();
  /// The compactions that have caused the oldest and the newest erases.
  Revision oldest() const { return batches_.front().compacted; }
  Revision newest() const { return batches_.back().compacted; }

  std::uint64_t count() const { return count_; }
  /// The size of the records in the engine.
  std::uint64_t record_bytes() const { return record_bytes_; }
  std::uint64_t held_bytes() const { return held_bytes_ + batches_.size() * sizeof(Batch); }

 private:
  struct Batch {
    Revision compacted;
    std::string revisions = {};  ///< Each as its difference from the one before it.
    std::uint64_t record_bytes = 0;
  };

  std::deque<Batch> batches_;
  std::uint64_t count_ = 0;
  std::uint64_t record_bytes_ = 0;
  std::uint64_t held_bytes_ = 0;
  std::uint64_t freed_bytes_ = 0;  ///< Of the store, at the last batch.
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_WAITING_ERASES_H_
