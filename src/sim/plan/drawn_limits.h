// Which limits of the product are drawn, and between which bounds. Tight limits make edge cases common. Each limit has
// its own stream of random numbers, so that adding one does not change the others.
#ifndef METASTORE_SIM_PLAN_DRAWN_LIMITS_H_
#define METASTORE_SIM_PLAN_DRAWN_LIMITS_H_

#include <cstdint>
#include <string_view>

#include "core/base/limits.h"

namespace metastore::sim {

/// The limits of a whole cluster.
Limits draw_limits(std::uint64_t seed);
/// Draws again the limits in which one member may differ from its cluster.
void redraw_limits(std::uint64_t seed, std::string_view stream, Limits& limits);
/// The lower bound of the draw for the limit with this name; 1 if it is not drawn.
std::uint64_t lowest_drawn(std::string_view name);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_PLAN_DRAWN_LIMITS_H_
