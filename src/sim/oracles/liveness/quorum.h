// Draws the members that a cluster can lose. The others must still be able to commit. A change of members under way may
// or may not take effect, so they must be a majority in every configuration that may be in force.
#ifndef METASTORE_SIM_ORACLES_LIVENESS_QUORUM_H_
#define METASTORE_SIM_ORACLES_LIVENESS_QUORUM_H_

#include <cstddef>
#include <optional>
#include <vector>

#include "core/base/prng.h"
#include "core/base/tagged.h"

namespace metastore::sim {

/// `members` has an entry for each machine, empty if no member runs there. Returns drawn indexes into it, in rising
/// order, and in most cases as many as possible.
std::vector<std::size_t> draw_dispensable(const std::vector<std::optional<MemberId>>& members,
                                          const std::vector<std::vector<MemberId>>& configurations, Prng& prng);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_LIVENESS_QUORUM_H_
