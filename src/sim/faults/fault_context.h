// What the faults of the cluster act on. Each of them derives from it. The machines and their nemeses are created after
// the faults, so a constructor must not use them.
#ifndef METASTORE_SIM_FAULTS_FAULT_CONTEXT_H_
#define METASTORE_SIM_FAULTS_FAULT_CONTEXT_H_

#include <memory>
#include <vector>

#include "sim/clients/client.h"
#include "sim/faults/nemesis.h"

namespace metastore::sim {

class FaultContext {
 public:
  FaultContext(Stage& stage, NetworkSim& network, ClientTransports& transports,
               std::vector<std::unique_ptr<Machine>>& machines, std::vector<std::unique_ptr<Nemesis>>& nemeses)
      : stage_(stage), network_(network), transports_(transports), machines_(machines), nemeses_(nemeses) {}

 protected:
  /// Machines are numbered from 1.
  Machine& machine_at(std::uint64_t number) const { return *machines_[number - 1]; }
  Nemesis& nemesis_at(std::uint64_t number) const { return *nemeses_[number - 1]; }
  /// Adds a drawn action to the scenario of this run.
  void record(const ActionKind& action) const { stage_.actions.add(world_.now(), action); }

  Stage& stage_;
  const Plan& plan_ = stage_.plan;
  World& world_ = stage_.world;
  TraceLog& trace_ = stage_.trace;
  NetworkSim& network_;
  ClientTransports& transports_;
  std::vector<std::unique_ptr<Machine>>& machines_;
  std::vector<std::unique_ptr<Nemesis>>& nemeses_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_FAULT_CONTEXT_H_
