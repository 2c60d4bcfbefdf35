// lease/expires-on-time for one run of a member, simulated or recorded: shows its LeaseClock what the member renews and
// proposes. A leader must end each lease that is not renewed, and none before the time that it has promised.
#ifndef METASTORE_SIM_ORACLES_LEASE_COUNTDOWN_H_
#define METASTORE_SIM_ORACLES_LEASE_COUNTDOWN_H_

#include <set>

#include "core/replica/replica.h"
#include "sim/oracles/lease/lease_clocks.h"

namespace metastore::sim {

/// Whether the member leads, and has applied an entry of its term.
bool counts_leases(const Replica& replica, const ReplicaStatus& status);

class Countdown {
 public:
  Countdown(const LeaseLog& log, const Config& config);

  /// The member has run for some time. Its own deadlines stand for what it has promised so far.
  void on_anchor(const Replica& replica, Instant now);
  void on_input(const Input& input);
  /// Requires: the log has all facts that the member has applied.
  std::optional<Violation> on_turn(const Replica& replica, const ReplicaStatus& status, const Effects& effects,
                                   Instant now);
  void on_log_rewritten() { clock_.on_log_rewritten(); }
  const LeaseClock& clock() const { return clock_; }

 private:
  /// Returns whether the member counts leases down.
  bool begin_turn(const Replica& replica, const ReplicaStatus& status, Instant now);
  /// Returns the lease that the entry ends as expired, or 0.
  LeaseId on_entry(const raft::Entry& entry);

  LeaseClock clock_;
  std::set<RequestId> keep_alives_;  ///< Open keep-alive streams.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_LEASE_COUNTDOWN_H_
