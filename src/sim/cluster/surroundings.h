// What all machines of a run share. The simulation owns it, and it outlives the machines.
#ifndef METASTORE_SIM_CLUSTER_SURROUNDINGS_H_
#define METASTORE_SIM_CLUSTER_SURROUNDINGS_H_

#include "sim/history/history.h"
#include "sim/oracles/suite/oracles.h"
#include "sim/plan/plan.h"
#include "sim/world/network_sim.h"
#include "sim/world/rolling_hash.h"
#include "sim/world/trace_log.h"
#include "sim/world/world.h"

namespace metastore::sim {

class Diagram;

struct Surroundings {
  const Plan& plan;
  World& world;
  NetworkSim& network;
  Oracles& oracles;
  History& history;
  RollingHash& hash;
  TraceLog& trace;
  Diagram* diagram = nullptr;  ///< Null unless a tool prints it.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLUSTER_SURROUNDINGS_H_
