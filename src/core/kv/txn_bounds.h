// The bounds within which a txn is applied, unless its entry is marked as unbounded (TxnRule in command.h). A member
// marks each txn. But a stored entry may lack the mark, and keeps its verdict for ever, so nothing here may change.
#ifndef METASTORE_CORE_KV_TXN_BOUNDS_H_
#define METASTORE_CORE_KV_TXN_BOUNDS_H_

#include <cstdint>
#include <vector>

#include "core/kv/request.h"
#include "core/mvcc/store.h"

namespace metastore::kv {

/// Adds up the work of a txn's comparisons, and then of its executed operations, on the state before it. It counts only
/// what is equal on all members and in every replay of the log, so never what a compaction may have freed.
class TxnBounds {
 public:
  static constexpr std::uint64_t keys_max = 100'000;
  static constexpr std::uint64_t bytes_max = 33'554'432;

  explicit TxnBounds(const mvcc::Store& store) : store_(store) {}

  /// `failing`: the first record of an interval that fails the comparison, if there is one.
  void add(const Compare& compare, mvcc::Record failing);
  /// Requires: its revision is readable.
  void add(const RangeRequest& request);
  /// Requires: `put` lives as long as this.
  void add(const PutRequest& put) { puts_.push_back(&put); }

  bool are_exceeded() const { return keys_ > keys_max || bytes_ > bytes_max; }
  std::uint64_t keys() const { return keys_; }

 private:
  /// Visits the records of `range` until `visit(Record)` returns false or the bounds are exceeded.
  template <typename Visit>
  void look_at(const mvcc::KeyRange& range, Revision revision, Visit&& visit);
  void add_count(const mvcc::KeyRange& range, Revision revision);

  const mvcc::Store& store_;
  std::uint64_t keys_ = 0;               ///< Keys that were looked at.
  std::uint64_t bytes_ = 0;              ///< The largest possible size of the returned records.
  std::vector<const PutRequest*> puts_;  ///< Later ranges may also find their records.
};

}  // namespace metastore::kv

#endif  // METASTORE_CORE_KV_TXN_BOUNDS_H_
