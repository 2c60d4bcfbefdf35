// The changes that make a draft smaller or easier to read. The caller finds out whether the result still fails.
#ifndef METASTORE_SIM_SHRINK_REDUCTIONS_H_
#define METASTORE_SIM_SHRINK_REDUCTIONS_H_

#include <vector>

#include "sim/shrink/draft.h"

namespace metastore::sim {

// These change the steps or settings from `begin` to before `end`.
void remove_steps(Draft& draft, std::size_t begin, std::size_t end);
/// Leaves the steps that others depend on: grants, compactions, streams, users, restarts and the failing call.
void remove_requests(Draft& draft, std::size_t begin, std::size_t end);
void remove_pauses(Draft& draft, std::size_t begin, std::size_t end);
/// Rounds the pauses up to tenths of a second.
void round_pauses(Draft& draft, std::size_t begin, std::size_t end);
void remove_settings(Draft& draft, std::size_t begin, std::size_t end);

/// The action with one part less, or with a shorter value or a lower limit. The largest changes come first.
std::vector<ActionKind> simpler_actions(ActionKind action);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_SHRINK_REDUCTIONS_H_
