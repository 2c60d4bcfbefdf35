// Shows the whole cluster to the oracles of liveness during a run: the faults of its network, its running members and
// their connections, and the clients that wait. It only looks, and schedules no event, so it changes no run.
#ifndef METASTORE_SIM_RUN_LIVENESS_CHECKS_H_
#define METASTORE_SIM_RUN_LIVENESS_CHECKS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "sim/clients/clients.h"
#include "sim/cluster/machine.h"
#include "sim/faults/faults.h"

namespace metastore::sim {

class LivenessChecks {
 public:
  LivenessChecks(Stage& stage, const NetworkSim& network, const std::vector<std::unique_ptr<Machine>>& machines,
                 const Faults& faults, Clients& clients)
      : stage_(stage), network_(network), machines_(machines), faults_(faults), clients_(clients) {}

  /// Call it after each event. Returns a violation of liveness/quorum-serves, and defers all others.
  std::optional<Violation> on_event();

 private:
  void check_connections();
  /// During a move, two members must keep the connections that they had. They must open new ones once both run at their
  /// new URLs, and one of them knows these.
  bool can_meet(const Machine& one, const Machine& other, Instant disturbed_at);
  void check_promptness();
  std::vector<RunningMember> running_members() const;

  Stage& stage_;
  const NetworkSim& network_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  const Faults& faults_;
  Clients& clients_;
  const Duration silence_bound_ = silence_bound(stage_.plan);
  std::map<ConnectionOracle::Pair, Instant> connected_at_;
  Instant looks_at_;
  std::uint64_t message_faults_ = 0;  ///< The number of faults of messages between members at the last event.
  Instant cut_at_;                    ///< NetworkSim::changed_at() at the last event.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_RUN_LIVENESS_CHECKS_H_
