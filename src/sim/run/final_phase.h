// The end of a run (liveness/quorum-serves). The faults end, for all members or first for a quorum, which must serve
// all clients within a bound. Then all members must catch up, the whole history is checked, and the checkup follows.
#ifndef METASTORE_SIM_RUN_FINAL_PHASE_H_
#define METASTORE_SIM_RUN_FINAL_PHASE_H_

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "sim/clients/checkup.h"
#include "sim/clients/client.h"
#include "sim/clients/clients.h"
#include "sim/cluster/machine.h"
#include "sim/faults/faults.h"
#include "sim/oracles/liveness/liveness.h"

namespace metastore::sim {

/// How soon a request was answered after the faults had ended.
struct RecoveryTime {
  Duration time;
  Duration election_timeout;
  bool is_by_quorum = false;  ///< The other members stayed broken.
};

class FinalPhase {
 public:
  FinalPhase(Stage& stage, NetworkSim& network, ClientTransports& transports,
             const std::vector<std::unique_ptr<Machine>>& machines, Faults& faults, Clients& clients)
      : stage_(stage),
        network_(network),
        transports_(transports),
        machines_(machines),
        faults_(faults),
        clients_(clients) {}

  void begin();
  bool has_begun() const { return liveness_.have_faults_ended(); }
  /// Call it after each step of the world, also before the phase begins. `has_happened`: there was an event.
  void on_event(bool has_happened);
  bool is_over() const { return is_over_; }
  /// Adds to a violation of liveness whether the disks would have allowed a recovery.
  Violation with_recoverability(Violation violation) const;
  std::optional<RecoveryTime> recovery() const;
  const Checkup& checkup() const { return checkup_; }
  /// Adds the rows of runs with several machines.
  void count(Counts& counts) const;

 private:
  bool has_everything_been_told() const;
  bool are_leases_audited() const;
  /// Whether all members are up and have applied what was committed at the first call, and removed members are gone.
  /// They need not be equal at any moment, because a leader continues to note the remaining time of leases.
  bool have_members_caught_up();
  /// Whether each member's archive can restore that entry too.
  bool have_archives_caught_up();
  /// Keeps members broken that a quorum does not need, and no others.
  void break_rest();
  void heal_rest();
  /// If the plan says so, writes continue until no member lags behind.
  void write_on();
  void see_who_lags();
  /// Adds many more requests after each write of the writer.
  void flood_beside_writer();
  /// Counts replies and recovered members that bring the run nearer to its end.
  std::uint64_t count_progress();
  void check();
  Duration final_bound() const;
  /// The sets of voters that the members use.
  std::vector<std::vector<MemberId>> configurations() const;

  Stage& stage_;
  NetworkSim& network_;
  ClientTransports& transports_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  Faults& faults_;
  Clients& clients_;
  LivenessOracle liveness_;
  Checkup checkup_{stage_, transports_, machines_};
  std::vector<std::size_t> rest_;  ///< Machines that stay broken while a quorum of the others serves.
  std::array<std::uint64_t, rest_kinds> rest_counts_ = {};
  LogIndex behind_;               ///< The commit index when all faults had ended.
  std::set<std::size_t> lags_;    ///< Machines that have not applied log entries beyond it. Snapshots do not count.
  std::optional<LogIndex> owed_;  ///< What all members must apply, once everything else has been served.
  std::uint64_t caught_up_ = 0;
  std::uint64_t level_learners_ = 0;
  std::uint64_t written_ = 0;   ///< By the writer, at the last check.
  std::uint64_t answers_ = 0;   ///< To the surveyor, the auditor and the watchers, at the last check.
  std::uint64_t progress_ = 0;  ///< Those of them that were not caused by new writes.
  bool is_over_ = false;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_RUN_FINAL_PHASE_H_
