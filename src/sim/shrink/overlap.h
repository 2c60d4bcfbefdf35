// A race needs calls that overlap, and messages and syncs that take time. This file gives a draft of a trace both. The
// trace does not say how long each message and each sync took on other members, so each attempt draws them anew.
#ifndef METASTORE_SIM_SHRINK_OVERLAP_H_
#define METASTORE_SIM_SHRINK_OVERLAP_H_

#include <cstdint>

#include "sim/shrink/draft.h"

namespace metastore::sim {

/// Each step then begins when its call arrived, and waits only for the calls that had ended by then.
void restore_overlap(Draft& draft);
/// Sets the seed, the cuts, and the delays of disks, links and tasks around those of the trace. Later attempts also try
/// longer ones.
void draw_delays(Draft& draft, std::uint64_t attempt);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_SHRINK_OVERLAP_H_
