// Locks and elections as clients build them from transactions, watches and leases. A client that was told that it holds
// a lock keeps it until its key is deleted, and no other client is told before that it holds the lock. Checked against
// the state that kv/strictly-serializable has derived from all answers, in the order of revisions. This also finds
// clients that forget to check their own key.
#ifndef METASTORE_SIM_ORACLES_LOCK_LOCKS_H_
#define METASTORE_SIM_ORACLES_LOCK_LOCKS_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "sim/history/history.h"
#include "sim/oracles/models/model.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

/// In the history, the requests of a member's services are those of this client plus the member's number.
inline constexpr std::uint64_t first_service_client = 1'000;

struct LockCounts {
  std::uint64_t claims = 0;
  std::uint64_t passed_on = 0;  ///< Claims that follow a claim of another client.
  std::uint64_t reported = 0;   ///< Responses of the services that name a holder.
  std::uint64_t releases = 0;   ///< Keys that the services deleted.
};

/// Requires: `truth` contains all writes and all ends of leases.
std::optional<Violation> check_locks(const std::vector<Claim>& claims, const Model& truth, LockCounts& counts);

/// The first holder of a report must be the oldest key of its name at the report's revision. The others must be the
/// values that the holders had next, in order. Some may be left out only if `compacted` lies behind the first.
std::optional<Violation> check_report(const HolderReport& report, const Model& truth, std::int64_t compacted,
                                      LockCounts& counts);

/// The services delete the key of a call that has succeeded, or of a campaign that still waits, only for an Unlock, or
/// for a Resign of the same term of office. So the clean-up or the Resign of an earlier call never harms a later one.
std::optional<Violation> check_releases(const History& history, const Model& truth, LockCounts& counts);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_LOCK_LOCKS_H_
