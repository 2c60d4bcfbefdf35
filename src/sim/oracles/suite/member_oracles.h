// Shows each input and each turn of one machine's member to the oracles, and gives their violations to the run's
// Verdict. It lives as long as the machine, through all runs of the member. A sequential scenario has only the
// oracles of a replay, because the others assume the workload of a seed.
#ifndef METASTORE_SIM_ORACLES_SUITE_MEMBER_ORACLES_H_
#define METASTORE_SIM_ORACLES_SUITE_MEMBER_ORACLES_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "sim/oracles/calls/backlog.h"
#include "sim/oracles/calls/leaderless.h"
#include "sim/oracles/calls/limit_duties.h"
#include "sim/oracles/calls/quotas.h"
#include "sim/oracles/calls/refusals.h"
#include "sim/oracles/calls/streams.h"
#include "sim/oracles/calls/whole_responses.h"
#include "sim/oracles/cost/cost.h"
#include "sim/oracles/lease/late_renewals.h"
#include "sim/oracles/lease/lease_observer.h"
#include "sim/oracles/liveness/false_alarms.h"
#include "sim/oracles/liveness/promptness_observer.h"
#include "sim/oracles/liveness/service_observer.h"
#include "sim/oracles/lock/recipe_steps.h"
#include "sim/oracles/lock/waiters.h"
#include "sim/oracles/membership/changes.h"
#include "sim/oracles/memory/memory.h"
#include "sim/oracles/raft/leadership.h"
#include "sim/oracles/raft/raft_observer.h"
#include "sim/oracles/raft/transfers.h"
#include "sim/oracles/storage/defragments.h"
#include "sim/oracles/storage/differences.h"
#include "sim/oracles/subject.h"
#include "sim/oracles/suite/oracles.h"
#include "sim/oracles/suite/twin.h"

namespace metastore::sim {

class MemberOracles {
 public:
  MemberOracles(const Subject& subject, Oracles& oracles) : subject_(subject), oracles_(oracles) {}

  /// `boots` counts the starts of the machine, this one included.
  void on_booted(const MemberSettings& settings, std::uint64_t boots);
  void on_input(const Input& input, BytesView encoded);
  void on_turn(const ReplicaStatus& status, const Effects& effects);
  void on_paused() { service_.on_paused(); }
  void on_resumed(Duration paused);
  /// The member is about to go down, with or without the machine's power.
  void on_stopping(bool has_power);
  RunningMember running_member() const;
  const PromptnessObserver& promptness() const { return promptness_; }
  LogIndex checkpointed() const { return backlog_.checkpointed(); }
  const Pressure& pressure() const { return pressure_; }
  void count(Counts& counts) const;

 private:
  void check_twin(std::string complaint);
  void check_as_replay(const Effects& effects);
  /// The one clock of the run, as a recording's wall clock.
  WallTime wall_now() const { return {(subject_.world.now() - Instant()).nanoseconds()}; }
  Allegiance allegiance() const;
  /// Requires: the ServiceObserver has not seen this turn yet.
  void check_causes(const ReplicaStatus& status, const Effects& effects);
  /// The entries that were committed at the boot may be acknowledged writes, so no client must come before them.
  void check_readiness(const ReplicaStatus& status);
  void check_replies(const Effects& effects);
  void check_backlog(const ReplicaStatus& status, const Effects& effects);
  void check_refusals(const ReplicaStatus& status, const Effects& effects);
  void check_log_files();
  void check_install(const Effects& effects);
  void check_hashes(const ReplicaStatus& status, const Effects& effects);
  void hear_of_change(const ClientRequest& request, Instant now);
  void check_changes(const Effects& effects);
  void check_streams(const ReplicaStatus& status, const Effects& effects);
  /// Requires: the ReplyOracle has not seen the replies of this turn yet.
  void check_ends(const Effects& effects);
  /// Reports an automatic compaction to the history before it removes anything.
  void announce_compactions();
  void announce_raises(const Effects& effects);

  const Subject& subject_;
  Oracles& oracles_;
  Pressure pressure_{subject_};
  RaftObserver raft_{subject_, oracles_.raft()};
  LeaseObserver leases_{subject_, oracles_.lease_log(), oracles_.access()};
  ServiceObserver service_{subject_, oracles_.service(), oracles_.raft()};
  WholeResponseOracle answers_{subject_, pressure_};
  PromptnessObserver promptness_{subject_, pressure_, oracles_.promptness()};
  MemoryOracles memory_{subject_};
  QuotaOracle quotas_{subject_};
  LimitDutyOracle limits_{subject_};
  WaiterOracle waiters_{subject_, pressure_};
  TransferOracle handover_{subject_};
  LateRenewalOracle late_renewals_{subject_};
  DefragmentOracle defragments_{subject_};
  DifferenceOracle differences_{subject_};
  CostOracle cost_{subject_};
  Twin twin_{Prng(subject_.plan.seed, "twin"),
             !subject_.plan.is_sequential && subject_.machine == 1 + subject_.plan.seed % subject_.plan.members,
             oracles_.recordings(), subject_.machine, !subject_.plan.is_sequential};
  RecipeSteps recipe_steps_{subject_.history, oracles_.durability(), oracles_, subject_.machine};
  std::optional<RefusalOracle> refusals_;
  // A forked member has neither, because its causes lie in the recording.
  std::optional<LeadershipOracle> leadership_;
  std::optional<ExcuseOracle> excuses_;
  FalseAlarmOracle false_alarms_;
  LogIndex committed_at_boot_;
  LeaderlessOracle leaderless_;
  ChangeOracle changes_{MemberId(), Duration()};
  StreamOracle streams_;
  BacklogOracle backlog_{Limits()};
  std::map<RequestId, Request> hashes_asked_;  ///< Without a reply yet.
  std::set<RequestId> backups_;                ///< Those that have begun.
  std::uint64_t life_ = 0;                     ///< Tells this run of the member from all runs on all machines.
  std::uint64_t turns_ = 0;
  std::uint64_t invariants_due_ = 0;  ///< The turn of the next check of invariants.
  std::uint64_t half_applied_ = 0;    ///< Turns that ended within an entry.
  std::uint64_t overloaded_turns_ = 0;
  std::uint64_t log_reads_ = 0;
  bool is_staged_damaged_ = false;  ///< The snapshot of which it has last acknowledged a part.
  // The counts of former runs of the member.
  std::uint64_t changes_checked_ = 0;
  std::uint64_t streams_expired_ = 0;
  BacklogCounts backlog_counts_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_SUITE_MEMBER_ORACLES_H_
