// storage/salvages-the-rest: damages a log, and compares what `snapshot save --salvage` reads with the records that
// were written. The entries must be the beginning of a log that once existed. None may be missing that the remaining
// records prove to belong to it. The report must name the damage, and how far the log had reached.
#ifndef METASTORE_SIM_ORACLES_STORAGE_SALVAGE_H_
#define METASTORE_SIM_ORACLES_STORAGE_SALVAGE_H_

#include <string>

#include "sim/world/counts.h"
#include "sim/world/files_sim.h"

namespace metastore::sim {

/// Salvages copies of `disk`, which is whole. `is_alone`: its member never had a peer. Returns what is wrong, or "".
std::string check_salvage(const FilesSim& disk, bool is_alone, Prng& prng, Counts& counts);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_STORAGE_SALVAGE_H_
