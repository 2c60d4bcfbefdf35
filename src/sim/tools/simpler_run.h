// Simpler replacements for a failing run: the same run with fewer members, or with simpler requests. shrink.h finds out
// whether a replacement still fails.
#ifndef METASTORE_SIM_TOOLS_SIMPLER_RUN_H_
#define METASTORE_SIM_TOOLS_SIMPLER_RUN_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/plan/action.h"
#include "sim/plan/plan.h"

namespace metastore::sim {

/// A run as two lists from which any item can be removed.
struct ShrinkableRun {
  std::vector<std::string> settings;  ///< Without the seed.
  std::vector<Action> actions;
  std::uint64_t seed = 0;  ///< For the noise of disks and networks.

  std::size_t faults() const {
    return static_cast<std::size_t>(std::count_if(actions.begin(), actions.end(), is_fault));
  }
  std::size_t events() const { return actions.size() - faults(); }
  /// None if the settings contradict each other.
  std::optional<Plan> plan() const;
};

/// The same run on machines 1 to `left`. Actions on removed machines move to these. None if there are no more machines
/// than that.
std::optional<ShrinkableRun> with_members(const ShrinkableRun& run, std::uint64_t left);

/// `smaller` is `run` without some actions, the first of which was at `place`. Lowers the revisions that later actions
/// name by the number of removed writes. None if that changes nothing.
std::optional<ShrinkableRun> without_revisions(const ShrinkableRun& run, const ShrinkableRun& smaller,
                                               std::size_t place);

/// One branch of a transaction without its comparisons: the operations for success or for failure. None if the
/// transaction compares nothing and does not consist of a single operation.
std::optional<Request> unfolded(const Request& request, bool is_success);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TOOLS_SIMPLER_RUN_H_
