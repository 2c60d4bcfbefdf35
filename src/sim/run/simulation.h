// One run: virtual time, members on their machines, clients, nemeses and oracles, all created from a plan. In the
// first phase, requests and faults happen together. Then the faults end, for all members or first for a quorum, which
// must serve all clients within a bound. At the end, all members must be up and equal, every unknown result must be
// settled, and the whole history must be consistent. The same plan gives the same run, event by event, on every
// machine.
#ifndef METASTORE_SIM_RUN_SIMULATION_H_
#define METASTORE_SIM_RUN_SIMULATION_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/clients/clients.h"
#include "sim/clients/sequential_client.h"
#include "sim/clients/workload.h"
#include "sim/cluster/machine.h"
#include "sim/faults/faults.h"
#include "sim/faults/rare_moments.h"
#include "sim/history/history.h"
#include "sim/oracles/suite/oracles.h"
#include "sim/plan/action.h"
#include "sim/plan/plan.h"
#include "sim/run/final_phase.h"
#include "sim/run/liveness_checks.h"
#include "sim/transport/client_transport.h"
#include "sim/world/calling.h"
#include "sim/world/counts.h"
#include "sim/world/network_sim.h"
#include "sim/world/rolling_hash.h"
#include "sim/world/trace_log.h"
#include "sim/world/world.h"

namespace metastore::sim {

class Diagram;

struct Report {
  std::optional<Violation> violation;
  std::uint64_t members = 0;
  std::uint64_t operations = 0;  ///< Requests with a reply.
  std::uint64_t events = 0;
  Duration simulated;
  std::string hash;
  std::uint64_t file_operations = 0;
  Counts counts;
  std::optional<RecoveryTime> recovery;
};

class Simulation {
 public:
  /// `told_of_actions`, if any, runs before each action is performed; take_actions() then returns the action.
  /// `diagram`, if any, gets the inputs and effects of the replicas.
  explicit Simulation(const Plan& plan, bool is_trace_wanted = false, port::Task* told_of_actions = nullptr,
                      Diagram* diagram = nullptr);
  ~Simulation();
  Simulation(const Simulation&) = delete;
  Simulation& operator=(const Simulation&) = delete;

  /// Processes one event. False once the run is over.
  bool step();
  /// Runs all events to the end.
  Report run();

  /// Performs an action of a scenario at once. Requires: the plan is scripted but not sequential, and
  /// can_perform(action).
  void perform(const ActionKind& action, bool is_later = false);
  /// Performs actions at their times. Requires: they are ordered by time.
  /// In a sequential scenario, an action that takes longer delays all later ones. `before_each` may change
  /// next_action().
  void play(std::vector<Action> actions, port::Task* before_each = nullptr);
  Action& next_action() { return actions_ahead_.front(); }
  const SequentialClient& sequential_client() const { return sequential_client_; }
  bool has_played() const { return actions_ahead_.empty(); }
  /// Lets the run end once all actions are performed and all requests answered. Without this call, a scripted run never
  /// ends.
  void conclude();
  /// Clients send no new requests.
  void end_workload() { stage_.operations_left = 0; }
  /// Whether the plan has all members and clients that the action names.
  bool can_perform(const ActionKind& action) const;
  bool is_over() const { return is_over_; }
  bool is_idle(std::uint64_t client) const { return clients_.plain[client]->is_idle(); }

  std::deque<Action> take_actions() { return actions_.take(); }
  const std::vector<std::unique_ptr<Machine>>& machines() const { return machines_; }
  ClientTransports& transports() { return transports_; }
  const std::optional<Violation>& violation() const { return oracles_.violation(); }
  /// See Verdict::defer().
  const std::optional<Violation>& deferred() const { return oracles_.deferred(); }
  const std::deque<WatchSession>& watch_sessions() const { return oracles_.watch_sessions(); }
  std::uint64_t events() const { return world_.events(); }
  std::string hash() const { return hash_.text(); }
  Instant now() const { return world_.now(); }
  std::string take_trace() { return trace_.take(); }
  Report report() const;
  const History& history() const { return history_; }

 private:
  void play_next();
  void on_action_completed();
  void begin_final_phase_if_due();
  /// Collects the rows of all parts.
  Counts count() const;

  const Plan plan_;
  World world_;
  TraceLog trace_;
  RollingHash hash_;
  History history_;
  Workload workload_;
  Oracles oracles_;
  ActionLog actions_;
  Stage stage_;
  NetworkSim network_;
  ClientTransports transports_;
  std::vector<std::unique_ptr<Machine>> machines_;
  Faults faults_;
  Clients clients_;
  RareMoments rare_moments_{faults_.context, clients_};
  FinalPhase final_phase_{stage_, network_, transports_, machines_, faults_, clients_};
  LivenessChecks liveness_checks_{stage_, network_, machines_, faults_, clients_};
  bool is_over_ = false;
  std::deque<Action> actions_ahead_;  ///< The remaining actions of a scenario.
  Calling<&Simulation::play_next> playing_{*this};
  Calling<&Simulation::on_action_completed> completing_{*this};
  SequentialClient sequential_client_{stage_, transports_, machines_, completing_};
  port::Task* before_each_ = nullptr;
  Duration delay_;  ///< Of the last sequential action.
  bool is_end_wanted_ = false;
  Instant down_since_;  ///< No member has run since then, and no action was left to boot one.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_RUN_SIMULATION_H_
