// The flight recorder of a simulated member, with a disk of its own that can fail and stall. Turns are never read. But
// the recorder changes what the engine holds at a restart, and each base is checked against its anchors.
#ifndef METASTORE_SIM_CLUSTER_TRACE_DISK_H_
#define METASTORE_SIM_CLUSTER_TRACE_DISK_H_

#include "recorder/recorder.h"
#include "server/member.h"
#include "sim/plan/plan.h"
#include "sim/world/loop_sim.h"
#include "storage/files_memory.h"

namespace metastore::sim {

class TraceDisk {
 public:
  TraceDisk(const Plan& plan, const std::string& name) : tuning_(plan.tuning), prng_(plan.seed, "trace of " + name) {}

  void start(server::LocalMember& member, port::Loop& loop, std::unique_ptr<WorkerSim> worker, port::Logger& log);
  /// Requires: the member is gone.
  void stop();
  /// Draws a fault when a copy may be about to begin.
  void on_effects(const Effects& effects);
  /// What is wrong with a base that this run has just copied, or "".
  std::string check_base(const std::string& name);

 private:
  const Tuning& tuning_;
  Prng prng_;
  storage::MemoryFiles files_;
  std::uint64_t earlier_files_ = 0;  ///< The last one of earlier runs. A rollback repeats their incarnations.
  std::unique_ptr<recorder::Recorder> recorder_;
  std::unique_ptr<WorkerSim> worker_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLUSTER_TRACE_DISK_H_
