// kv/strictly-serializable: all answers together are those of a single store that executed one request at a time, in an
// order that no client's clock contradicts. The revision in each reply gives that order, so one pass over the history
// suffices. A survey shows what each revision without a reply changed. Each such revision needs its own write with an
// unknown outcome that explains it.
// Source: "mod_revision gives the order of writes" (etcd's robustness tests check the same with Porcupine's search).
#ifndef METASTORE_SIM_ORACLES_KV_SERIALIZABILITY_H_
#define METASTORE_SIM_ORACLES_KV_SERIALIZABILITY_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "sim/history/history.h"
#include "sim/oracles/models/model.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

struct SerializabilityCounts {
  std::uint64_t replies_checked = 0;
  std::uint64_t unknown_writes_placed = 0;
  std::uint64_t lease_ends_placed = 0;
};

/// The keys of a lease were deleted in a revision of their own.
struct LeaseEnd {
  std::int64_t lease = 0;
  std::int64_t revision = 0;
};

/// What happened, according to a history that was checked.
struct Truth {
  Model model;
  std::vector<LeaseEnd> lease_ends;  ///< Those that no write explains.
};

/// Requires: every revision up to history.newest_revision() is settled.
/// Ensures: `truth`, if given, contains all writes and all ends of leases. Whether a lease was allowed to end at that
/// time is not checked here.
/// Bounds: O(operations log operations), plus the size of the state for each write with an unknown outcome and each
/// revision without a reply.
std::optional<Violation> check_serializability(const History& history, std::uint64_t txn_operations_max,
                                               SerializabilityCounts& counts, Truth* truth = nullptr);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_KV_SERIALIZABILITY_H_
