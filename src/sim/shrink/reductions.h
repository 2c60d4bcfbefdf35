// The changes that make a draft smaller or easier to read. The caller finds out whether the result still fails.
#ifndef METASTORE_SIM_SHRINK_REDUCTIONS_H_
#define METASTORE_SIM_SHRINK_REDUCTIONS_H_

#include <vector>

#include "sim/shrink/draft.h"

namespace metastore::sim {

// These change the steps or settings from `begin` to before `end`.
void remove_pauses(Draft& draft, std::size_t begin, std::size_t end);
/// Rounds the pauses up to tenths of a second.
void round_pauses(Draft& draft, std::size_t begin, std::size_t end);
void remove_overlap(Draft& draft, std::size_t begin, std::size_t end);
void remove_settings(Draft& draft, std::size_t begin, std::size_t end);

/// Leaves machines 1 to `left`, and moves the actions of the others to them.
void keep_members(Draft& draft, std::uint64_t left);
/// Removes all settings except the numbers of members and clients.
void remove_noise(Draft& draft);
/// The same setting with a lower limit or more frequent noise, so that fewer actions cause a rare event.
std::optional<std::string> tightened(const std::string& setting);
/// One branch of a transaction without its comparisons. None if that is no simpler.
std::optional<Request> unfolded(const Request& request, bool is_success);
/// The action with one part less, or with a shorter value or a lower limit. The largest changes come first.
std::vector<ActionKind> simpler_actions(ActionKind action);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_SHRINK_REDUCTIONS_H_
