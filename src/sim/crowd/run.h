// Runs one real member with default limits, and the clients of a plan. It uses only the member's ports, and reads
// nothing inside the member but its total memory and the recount of its bytes.
#ifndef METASTORE_SIM_CROWD_RUN_H_
#define METASTORE_SIM_CROWD_RUN_H_

#include <cstdint>
#include <deque>
#include <string>

#include "sim/crowd/client.h"
#include "sim/crowd/plan.h"

namespace metastore::sim::crowd {

/// All that can be seen of a run from outside.
struct Observed {
  std::deque<Call> calls;  ///< They point into the plan.
  Instant began;           ///< The end of the set-up.
  Instant ended;
  std::uint64_t memory_bytes_peak = 0;
  std::uint64_t kernel_bytes_peak = 0;
  std::uint64_t orphaned_bytes_peak = 0;  ///< In sockets that the member has closed.
  bool has_named_holder = false;          ///< In a log line with api::holders_message.
  std::string failure;                    ///< Of the member itself.
  std::string log;                        ///< Its warnings and errors.
};

Observed run_crowd(const CrowdPlan& plan);

}  // namespace metastore::sim::crowd

#endif  // METASTORE_SIM_CROWD_RUN_H_
