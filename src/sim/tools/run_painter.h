// Draws the members, clients and watchers of a simulated run on a diagram. It must never change the run.
#ifndef METASTORE_SIM_TOOLS_RUN_PAINTER_H_
#define METASTORE_SIM_TOOLS_RUN_PAINTER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "sim/page/diagram.h"
#include "sim/run/simulation.h"

namespace metastore::sim {

/// `number` is that of one of the simulation's machines.
MemberState state_of(const Simulation& simulation, std::uint64_t number);

class RunPainter {
 public:
  explicit RunPainter(Diagram& diagram) : diagram_(diagram) {}

  /// Must be called after each step of the simulation.
  void after_step(const Simulation& simulation);

 private:
  void look_at_clients(const Simulation& simulation);
  void look_at_watches(const Simulation& simulation);

  Diagram& diagram_;
  std::size_t operations_seen_ = 0;
  std::map<std::size_t, std::size_t> pending_;  ///< The moments at which requests without an answer were sent.
  std::vector<std::size_t> watch_events_seen_;  ///< By session.
  bool has_told_deferred_ = false;
  bool has_told_violation_ = false;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TOOLS_RUN_PAINTER_H_
