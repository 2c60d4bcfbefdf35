// The member that the oracles of one machine look at, and what they share with the rest of the run. The oracles only
// read the member.
#ifndef METASTORE_SIM_ORACLES_SUBJECT_H_
#define METASTORE_SIM_ORACLES_SUBJECT_H_

#include <cstdint>

#include "server/member.h"
#include "sim/history/history.h"
#include "sim/oracles/verdict.h"
#include "sim/plan/plan.h"
#include "sim/world/counts.h"
#include "sim/world/files_sim.h"
#include "sim/world/loop_sim.h"
#include "sim/world/world.h"

namespace metastore::sim {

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
  server::LocalMember* member = nullptr;
  const LoopSim* loop = nullptr;  ///< The member's own clock.
  const FilesSim* files = nullptr;

  const Replica& replica() const { return member->replica(); }
};

/// A mark of the member's own compaction releases log segments. The mark of a snapshot does not.
inline bool marks_snapshot(const raft::LogWrite& write) { return write.mark && write.release_to == LogIndex(); }

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_SUBJECT_H_
