// Decides which records the answer to a range contains, in which order, and with which fields (etcd: Ranges), and which
// records meet a comparison. It looks only at requests and records, never at the store.
#ifndef METASTORE_CORE_KV_SELECTION_H_
#define METASTORE_CORE_KV_SELECTION_H_

#include <cstdint>

#include "core/kv/request.h"
#include "core/kv/response.h"
#include "core/mvcc/record.h"

namespace metastore::kv {

bool has_filters(const RangeRequest& request);
/// Whether the record passes the revision filters of the request.
bool passes(const RangeRequest& request, mvcc::Record record);

/// How many records to read in key order before filters and sort are applied.
std::uint64_t fetch_limit(const RangeRequest& request);

/// Whether the answer is in key order, so that nothing must be sorted.
bool is_in_key_order(const RangeRequest& request);

/// What a record is sorted by. It is decoded once, and not for each comparison.
struct SortKey {
  SortKey() = default;
  /// `place_` rises with the keys of the records that are compared.
  /// Requires, for a sort by value: the value stays in memory as long as this is used.
  SortKey(const RangeRequest& request, mvcc::Record of, std::uint64_t place_);

  std::int64_t number = 0;
  BytesView text;
  std::uint64_t place = 0;
  mvcc::Record record;
};
/// The order of the answer. It is total: equal records stay in the order of their keys, which are unique.
inline bool precedes(const RangeRequest& request, const SortKey& a, const SortKey& b) {
  const auto order = a.number != b.number ? a.number <=> b.number : a.text <=> b.text;
  return order == 0 ? a.place < b.place : (order < 0) == (request.sort_order != SortOrder::descend);
}

Shown shown(const RangeRequest& request);

/// `record` may be none. Then every number is 0, and a comparison of its value fails.
bool holds(const Compare& compare, mvcc::Record record);

}  // namespace metastore::kv

#endif  // METASTORE_CORE_KV_SELECTION_H_
