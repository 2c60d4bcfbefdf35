// Replays the traces of a cluster side by side up to their first failure, and writes them down as a draft.
#ifndef METASTORE_SIM_SHRINK_TRACES_POSIX_H_
#define METASTORE_SIM_SHRINK_TRACES_POSIX_H_

#include "sim/shrink/trials_posix.h"

namespace metastore::sim {

/// The failure has no oracle if the traces pass. Prints an error and returns none if they cannot be judged.
std::optional<std::pair<Draft, Failure>> draft_of_traces(Options options);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_SHRINK_TRACES_POSIX_H_
