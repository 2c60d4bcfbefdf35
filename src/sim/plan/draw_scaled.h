// Draws numbers that are spread over orders of magnitude. Edge cases lie at small numbers, and a uniform draw would
// hardly ever produce them. All randomness comes from the given generator.
#ifndef METASTORE_SIM_PLAN_DRAW_SCALED_H_
#define METASTORE_SIM_PLAN_DRAW_SCALED_H_

#include <algorithm>
#include <cstdint>

#include "core/base/prng.h"
#include "core/base/time.h"

namespace metastore::sim {

/// Returns a number in [low, high]; each doubling of `low` is equally likely. Requires: 0 < low <= high.
inline std::uint64_t draw_scaled(Prng& prng, std::uint64_t low, std::uint64_t high) {
  std::uint64_t octaves = 0;
  while (low << octaves < high) ++octaves;
  const std::uint64_t begin = low << prng.below(octaves + 1);
  return std::min(high, begin + prng.below(begin));
}

/// The same in whole microseconds.
inline Duration draw_scaled(Prng& prng, Duration low, Duration high) {
  return Duration::microseconds(static_cast<std::int64_t>(draw_scaled(
      prng, static_cast<std::uint64_t>(low.microseconds()), static_cast<std::uint64_t>(high.microseconds()))));
}

}  // namespace metastore::sim

#endif  // METASTORE_SIM_PLAN_DRAW_SCALED_H_
