// How much memory a compaction at some revision releases. The history has such a sum only of the encoded bytes, which
// say little about memory. A second sum with each record would make every store larger, so this keeps a few marks.
#ifndef METASTORE_CORE_MVCC_RELEASED_MEMORY_H_
#define METASTORE_CORE_MVCC_RELEASED_MEMORY_H_

#include <algorithm>
#include <cstdint>
#include <deque>

#include "core/base/fields.h"
#include "core/mvcc/revision.h"

namespace metastore::mvcc {

class ReleasedMemory {
 public:
  /// The changes of `revision` have replaced records of this size.
  void add(Revision revision, std::uint64_t bytes) {
    sum_ += bytes;
    if (sum_ >= marks_.back().sum + step_bytes) marks_.push_back({revision, sum_});
  }
  /// All is freed that a compaction at `revision` releases.
  void on_freed(Revision revision) {
    while (marks_.size() > 1 && marks_[1].revision <= revision) marks_.pop_front();
  }

  /// What a compaction at `compacted` releases and is not freed yet.
  std::uint64_t unfreed(Revision compacted) const { return sum_at(compacted) - marks_.front().sum; }
  /// The oldest revision whose readers keep no more than `bytes` of that.
  Revision oldest_within(Revision compacted, std::uint64_t bytes) const {
    if (unfreed(compacted) <= bytes) return never_compacted;
    return std::ranges::lower_bound(marks_, sum_at(compacted) - bytes, {}, &Mark::sum)->revision;
  }

 private:
  /// The results may be wrong by so much. The marks take a thousandth of the memory that they describe.
  static constexpr std::uint64_t step_bytes = 16'384;

  struct Mark {
    Revision revision;
    std::uint64_t sum = 0;
    METASTORE_FIELDS(revision, sum);
  };

  std::uint64_t sum_at(Revision revision) const {
    return std::prev(std::ranges::upper_bound(marks_.begin() + 1, marks_.end(), revision, {}, &Mark::revision))->sum;
  }

  std::uint64_t sum_ = 0;
  std::deque<Mark> marks_ = std::deque<Mark>(1);  ///< The first one is the last that is freed.
  METASTORE_FIELDS(sum_, marks_);
};

}  // namespace metastore::mvcc

#endif  // METASTORE_CORE_MVCC_RELEASED_MEMORY_H_
