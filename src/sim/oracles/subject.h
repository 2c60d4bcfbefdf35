// The member that the oracles of one machine look at, and what they share with the rest of the run. The oracles only
// read the member.
#ifndef METASTORE_SIM_ORACLES_SUBJECT_H_
#define METASTORE_SIM_ORACLES_SUBJECT_H_

#include <cstdint>
#include <vector>

#include "core/kv/command.h"
#include "server/member.h"
#include "sim/history/history.h"
#include "sim/oracles/verdict.h"
#include "sim/plan/plan.h"
#include "sim/world/counts.h"
#include "sim/world/files_sim.h"
#include "sim/world/loop_sim.h"
#include "sim/world/network_sim.h"
#include "sim/world/world.h"

namespace metastore::sim {

/// The worker threads of a running member.
struct WorkerView {
  const WorkerSim* log = nullptr;
  const WorkerSim* engine = nullptr;
  const WorkerSim* light_fetches = nullptr;
  const WorkerSim* bulk_fetches = nullptr;
  const WorkerSim* crypto = nullptr;
};

struct Subject {
  const Plan& plan;
  const World& world;
  History& history;
  Verdict& verdict;
  const std::uint64_t machine;  ///< Its number.
  // The rest describes the current run of the member. The pointers are valid while it runs.
  MemberId id = {};
  bool is_on_own_disk = true;
  bool is_corrupt = false;  ///< Its state differs on purpose.
  bool is_damaged = false;  ///< A fault has changed its files.
  server::LocalMember* member = nullptr;
  const NetworkSim* network = nullptr;
  const LoopSim* loop = nullptr;  ///< The member's own clock.
  const FilesSim* files = nullptr;
  WorkerView workers = {};
  Limits limits = {};                          ///< As the plan says. The member itself may have an inflated one.
  std::vector<kv::Command> own_commands = {};  ///< Of this turn; see raft/own_commands.h.
  Instant steady_since = {};                   ///< Its boot, or the end of its last pause.

  const Replica& replica() const { return member->replica(); }
  /// The least memory that the plan leaves for requests, and for responses.
  std::uint64_t pool_bytes_min() const { return std::min(limits.clients_bytes_max, limits.memory_bytes_max / 32); }
  /// Whether clients can fill it.
  bool has_small_budget() const { return pool_bytes_min() < no_bound / 32; }
};

/// A mark of the member's own compaction releases log segments. The mark of a snapshot does not.
inline bool marks_snapshot(const raft::LogWrite& write) { return write.mark && write.release_to == LogIndex(); }

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_SUBJECT_H_
