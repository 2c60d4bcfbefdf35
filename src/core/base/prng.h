// Our own random number generator, because the standard library's output differs between implementations. The same seed
// must give the same run on every compiler. Each concern has its own stream, keyed by (seed, name), so that a new draw
// in one stream does not shift the others.
// Source: xoshiro256** and splitmix64 (Blackman and Vigna, 2018).
#ifndef METASTORE_CORE_BASE_PRNG_H_
#define METASTORE_CORE_BASE_PRNG_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "core/base/fields.h"
#include "core/base/time.h"

namespace metastore {

class Prng {
 public:
  Prng(std::uint64_t seed, std::string_view stream);

  std::uint64_t next();
  /// Uniform in [0, bound). Requires: bound > 0.
  std::uint64_t below(std::uint64_t bound);
  /// Uniform in [low, high], both included. Requires: low <= high.
  std::int64_t between(std::int64_t low, std::int64_t high);
  Duration between(Duration low, Duration high);
  /// True with probability `numerator` / `denominator`.
  bool chance(std::uint64_t numerator, std::uint64_t denominator);
  /// An index into `weights`, drawn in proportion to them. Requires: their sum > 0.
  std::size_t weighted(const std::uint32_t* weights, std::size_t count);

 private:
  std::array<std::uint64_t, 4> state_;
  METASTORE_FIELDS(state_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_PRNG_H_
