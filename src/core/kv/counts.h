// Counters of executed requests, as in etcd's mvcc metrics: puts, deletes and ranges, alone or in a transaction. They
// are for metrics only and start again at 0 with each start; no decision may depend on them.
#ifndef METASTORE_CORE_KV_COUNTS_H_
#define METASTORE_CORE_KV_COUNTS_H_

#include <cstdint>

#include "core/base/fields.h"
#include "core/kv/request.h"

namespace metastore::kv {

struct Counts {
  std::uint64_t puts = 0;
  std::uint64_t put_bytes = 0;  ///< The size of keys and values.
  std::uint64_t deletes = 0;    ///< Delete requests, and keys that were deleted with their lease.
  std::uint64_t ranges = 0;
  std::uint64_t txns = 0;  ///< Requests of clients; a nested txn is not counted separately.

  void add(const RangeRequest&) { ++ranges; }
  void add(const PutRequest& put) {
    ++puts;
    put_bytes += put.key.size() + put.value.size();
  }
  void add(const DeleteRangeRequest&) { ++deletes; }
  METASTORE_FIELDS(puts, put_bytes, deletes, ranges, txns);
};

}  // namespace metastore::kv

#endif  // METASTORE_CORE_KV_COUNTS_H_
