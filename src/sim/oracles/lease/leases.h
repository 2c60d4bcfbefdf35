// lease/expires-on-time: a lease lives as long as promised, and not much longer. It never ends before the time that its
// grant or a keep-alive gave it, unless a client revokes it. It ends soon after that time, once no request can have
// renewed it. Answers about it (times, keys, lists, errors) agree with this. Its keys are deleted with it, in one
// revision and never earlier. A lease that has ended does not come back. Checked by the clients' answers, because all
// clients share the one clock of the run.
#ifndef METASTORE_SIM_ORACLES_LEASE_LEASES_H_
#define METASTORE_SIM_ORACLES_LEASE_LEASES_H_

#include <cstdint>
#include <optional>

#include "core/base/time.h"
#include "sim/history/history.h"
#include "sim/oracles/kv/serializability.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

/// The guarantees that the members of a run must keep.
struct LeaseTerms {
  bool is_alone = true;              ///< There is only one member, so every answer shows its own state.
  std::int64_t clock_pace_ppm = 0;   ///< How much faster or slower a member's clock may be than the clients'.
  std::int64_t ttl_seconds_min = 0;  ///< Shorter times to live are raised to this.
  /// A new leader gives every lease its full time again, plus this.
  Duration grace;
  /// How long a member may take to end an expired lease, or to execute a request: a fixed time, plus a time for each
  /// request that no client waits for any more, because such requests may delay it.
  Duration slack_at_least;
  Duration slack_a_request;
  Duration repeats_after;  ///< A follower repeats an unanswered keep-alive after so long.
  Duration underway;       ///< The longest delay of a forwarded keep-alive. `slack_at_least` includes it.
  bool has_fast_keep_alives = false;
  /// By how much a member's clock may deviate in `meanwhile`.
  Duration drift(Duration meanwhile) const {
    if (meanwhile <= Duration()) return Duration();
    return Duration::microseconds(meanwhile.milliseconds() * clock_pace_ppm / 1'000 + (clock_pace_ppm > 0 ? 1 : 0));
  }
  Duration slack(const History& history) const {
    return slack_at_least + slack_a_request * static_cast<std::int64_t>(history.forsaken());
  }
};

struct LeaseCounts {
  std::uint64_t promises = 0;
  std::uint64_t ends = 0;      ///< How often a lease was found to have ended.
  std::uint64_t expiries = 0;  ///< Of these leases, those that no client revoked.
  std::uint64_t times_to_live = 0;
  std::uint64_t keys = 0;
  std::uint64_t lists = 0;
};

/// Requires: check_serializability() found no violation and filled in `truth`.
std::optional<Violation> check_leases(const History& history, const Truth& truth, const LeaseTerms& terms,
                                      LeaseCounts& counts);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_LEASE_LEASES_H_
