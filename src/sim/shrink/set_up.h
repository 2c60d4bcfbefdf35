// Builds a recorded state again by ordinary requests: at an anchor, after a gap in the trace, or after a snapshot.
// Compacted history is unknown, so a key whose first versions are gone gets only one put in their place.
#ifndef METASTORE_SIM_SHRINK_SET_UP_H_
#define METASTORE_SIM_SHRINK_SET_UP_H_

#include <vector>

#include "core/replica/replica.h"
#include "sim/shrink/draft.h"

namespace metastore::sim {

/// A write for each revision after `known` that the store still has. They have no times.
std::vector<DraftStep> writes_after(const Replica& replica, std::int64_t known);
/// The calls that lead from the first users and roles to the second.
std::vector<CallAuth> calls_between(const auth::Accounts& from, const auth::Accounts& to);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_SHRINK_SET_UP_H_
