// storage/boots-or-refuses, for a start that is short of memory. It must erase the compacted records that do not fit,
// and load the same state as a start with enough memory. That also holds after a power cut in the middle.
#ifndef METASTORE_SIM_ORACLES_STORAGE_SHORT_START_H_
#define METASTORE_SIM_ORACLES_STORAGE_SHORT_START_H_

#include <string>

#include "core/replica/boundary/config.h"
#include "sim/world/counts.h"
#include "sim/world/files_sim.h"

namespace metastore::sim {

/// Starts on a copy of `disk`, which is whole. Returns what is wrong, or "".
std::string check_short_start(const FilesSim& disk, const Config& config, Prng& prng, Counts& counts);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_STORAGE_SHORT_START_H_
