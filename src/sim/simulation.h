// One run: virtual time, members on their machines, clients, nemeses and a judge, all created from a plan. In the first
// phase, requests and faults happen together. Then the faults end, for all members or first for a quorum, which must
// serve all clients within a bound. At the end, all members must be up and equal, every unknown result must be settled,
// and the whole history must be consistent. The same plan gives the same run, event by event, on every machine.
#ifndef METASTORE_SIM_SIMULATION_H_
#define METASTORE_SIM_SIMULATION_H_

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/access/users.h"
#include "sim/action.h"
#include "sim/backups/backup_client.h"
#include "sim/checkers/liveness.h"
#include "sim/clients/client.h"
#include "sim/clients/client_transport.h"
#include "sim/clients/lease_client.h"
#include "sim/clients/lock_client.h"
#include "sim/clients/watcher.h"
#include "sim/clients/workload.h"
#include "sim/faults/deposed_leader.h"
#include "sim/faults/disasters.h"
#include "sim/faults/elect_during_install.h"
#include "sim/faults/leader_transfer.h"
#include "sim/faults/nemesis.h"
#include "sim/faults/operator.h"
#include "sim/faults/partitions.h"
#include "sim/faults/sender_loss.h"
#include "sim/faults/split_brain.h"
#include "sim/history/history.h"
#include "sim/judge.h"
#include "sim/machine.h"
#include "sim/plan.h"
#include "sim/rolling_hash.h"
#include "sim/world/calling.h"
#include "sim/world/counts.h"
#include "sim/world/network_sim.h"
#include "sim/world/trace_log.h"
#include "sim/world/world.h"

namespace metastore::sim {

class Timeline;

/// How soon a request was answered after the faults had ended.
struct Recovery {
  Duration time;
  Duration election_timeout;
  bool is_by_quorum = false;  ///< The other members stayed broken.
};

struct Report {
  std::optional<Violation> violation;
  std::uint64_t members = 0;
  std::uint64_t operations = 0;  ///< Requests with a reply.
  std::uint64_t events = 0;
  Duration simulated;
  std::string hash;
  std::uint64_t file_operations = 0;
  Counts counts;
  std::optional<Recovery> recovery;
};

class Simulation {
 public:
  /// `told_of_actions`, if any, runs before each action is performed; take_actions() then returns the action.
  /// `timeline`, if any, gets the inputs and effects of the replicas.
  explicit Simulation(const Plan& plan, bool is_trace_wanted = false, port::Task* told_of_actions = nullptr,
                      Timeline* timeline = nullptr);
  ~Simulation();
  Simulation(const Simulation&) = delete;
  Simulation& operator=(const Simulation&) = delete;

  /// Processes one event. False once the run is over.
  bool step();
  /// Runs all events to the end.
  Report run();

  /// Performs an action of a scenario at once. Requires: the plan is scripted, and can_perform(action).
  void perform(const ActionKind& action);
  /// Performs actions at their times. Requires: they are ordered by time.
  void play(std::vector<Action> actions);
  bool has_played() const { return actions_ahead_.empty(); }
  /// Lets the run end once all actions are performed and all requests answered. Without this call, a scripted run never
  /// ends.
  void conclude() { is_end_wanted_ = true; }
  /// Clients send no new requests.
  void end_workload() { stage_.operations_left = 0; }
  /// Whether the plan has all members and clients that the action names.
  bool can_perform(const ActionKind& action) const;
  bool is_over() const { return is_over_; }
  bool is_idle(std::uint64_t client) const { return clients_[client]->is_idle(); }

  std::deque<Action> take_actions() { return actions_.take(); }
  const std::vector<std::unique_ptr<Machine>>& machines() const { return machines_; }
  const std::optional<Violation>& violation() const { return judge_.violation(); }
  const std::deque<WatchSession>& watch_sessions() const { return judge_.watch_sessions(); }
  std::uint64_t events() const { return world_.events(); }
  std::string hash() const { return hash_.text(); }
  Instant now() const { return world_.now(); }
  std::string take_trace() { return trace_.take(); }
  Report report() const;
  const History& history() const { return history_; }

 private:
  void play_next();
  bool is_everybody_idle() const;
  bool is_workload_over() const;
  bool has_everything_been_told() const;
  bool are_leases_audited() const;
  /// Whether all members are up and have applied what was committed at the first call, and removed members are gone.
  /// They need not be equal at any moment, because a leader continues to note the remaining time of leases.
  bool have_members_caught_up();
  void begin_final_phase();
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
  void judge_final_phase();
  /// Checks O8 during the run.
  void judge_service();
  std::vector<RunningMember> running_members() const;
  /// Adds the result of O9 to the message of an O8 violation.
  Violation with_recoverability(Violation violation) const;
  Duration final_bound() const;
  /// The sets of voters that the members use.
  std::vector<std::vector<MemberId>> configurations() const;
  /// Collects the rows of all parts.
  Counts count() const;

  const Plan plan_;
  World world_;
  TraceLog trace_;
  RollingHash hash_;
  History history_;
  Workload workload_;
  Judge judge_;
  ActionLog actions_;
  Stage stage_;
  NetworkSim network_;
  ClientTransports transports_;
  std::vector<std::unique_ptr<Machine>> machines_;
  std::vector<std::unique_ptr<Nemesis>> nemeses_;  ///< One for each machine.
  Partitions partitions_;
  Disasters disasters_;
  Operator operator_;
  LeaderTransfer leader_transfer_;
  SplitBrain split_brain_;
  ElectDuringInstall elect_during_install_;
  SenderLoss sender_loss_;
  DeposedLeader deposed_leader_;
  BackupClient backup_client_{stage_, transports_, machines_};
  Users users_;
  std::vector<std::unique_ptr<Client>> clients_;  ///< The surveyor is the first. The clients of lock clients come last.
  Client auditor_;
  Client writer_;
  std::vector<std::unique_ptr<Watcher>> watchers_;
  std::vector<std::unique_ptr<LeaseClient>> lease_clients_;
  std::vector<std::unique_ptr<LockClient>> lock_clients_;
  LivenessChecker liveness_;
  std::uint64_t message_faults_ = 0;  ///< The number of faults of messages between members at the last check.
  std::uint64_t cuts_ = 0;            ///< The same for cuts and repairs of the network.
  std::vector<std::size_t> rest_;     ///< Machines that stay broken while a quorum of the others serves.
  std::array<std::uint64_t, rest_kinds> rest_counts_ = {};
  LogIndex behind_;               ///< The commit index when all faults had ended.
  std::set<std::size_t> lags_;    ///< Machines that have not applied log entries beyond it. Snapshots do not count.
  std::optional<LogIndex> owed_;  ///< What all members must apply, once everything else has been served.
  std::uint64_t caught_up_ = 0;
  std::uint64_t written_ = 0;   ///< By the writer, at the last check.
  std::uint64_t answers_ = 0;   ///< To the surveyor and the auditor, at the last check.
  std::uint64_t progress_ = 0;  ///< Those of them that were not caused by new writes.
  bool is_over_ = false;
  std::deque<Action> actions_ahead_;  ///< The remaining actions of a scenario.
  Calling<&Simulation::play_next> playing_{*this};
  bool is_end_wanted_ = false;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_SIMULATION_H_
