// Costs against the quota. A request costs what etcd computes for it: what a write adds, without subtracting what it
// replaces (etcd: Quota and alarms). The state costs its encoded size. The quota itself is not known here.
#ifndef METASTORE_CORE_KV_COST_H_
#define METASTORE_CORE_KV_COST_H_

#include <cstdint>

#include "core/kv/applier.h"
#include "core/kv/request.h"

namespace metastore::kv {

std::uint64_t cost(const PutRequest& request);
/// The cost of the more expensive branch. A nested txn counts as one of its operations.
std::uint64_t cost(const TxnRequest& request);
std::uint64_t cost(const LeaseGrantRequest& request);
/// All other requests are free, so that a full store can always be made smaller.
template <typename Body>
std::uint64_t cost(const Body&) {
  return 0;
}

/// The cost of a received message that is not checked yet; 0 if it cannot be read.
std::uint64_t cost(Method method, BytesView message);

/// The large values that a request would store again by ignore_value, if it were applied now. They are not in its
/// message, and the quota does not count them. For a txn, it is the larger branch. Each such put counts at least
/// `bytes_min`.
std::uint64_t rewritten_bytes(const mvcc::Store& store, const PutRequest& request, std::uint64_t bytes_min = 0);
std::uint64_t rewritten_bytes(const mvcc::Store& store, const TxnRequest& request, std::uint64_t bytes_min = 0);
template <typename Body>
std::uint64_t rewritten_bytes(const mvcc::Store&, const Body&, std::uint64_t = 0) {
  return 0;
}

/// dbSizeInUse. It depends only on applied entries, so it is equal on all members.
std::uint64_t size_in_use(const Applier& applier);
/// The bytes of the state that must stay in memory.
std::uint64_t resident_bytes(const Applier& applier, bool has_engine);
inline constexpr std::uint64_t resident_bytes_a_lease = 192;
/// Whether leases take more than a quarter of the resident bytes.
bool is_filled_by_leases(const Applier& applier);

}  // namespace metastore::kv

#endif  // METASTORE_CORE_KV_COST_H_
