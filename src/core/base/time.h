// Instants and durations in integer nanoseconds. An Instant is monotonic, and its origin has no meaning. Nothing here
// reads a clock: time enters the core only as Input::now.
#ifndef METASTORE_CORE_BASE_TIME_H_
#define METASTORE_CORE_BASE_TIME_H_

#include <compare>
#include <cstdint>
#include <limits>

#include "core/base/fields.h"

namespace metastore {

class Duration {
 public:
  constexpr Duration() = default;
  static constexpr Duration nanoseconds(std::int64_t n) { return Duration(n); }
  static constexpr Duration microseconds(std::int64_t n) { return Duration(n * 1'000); }
  static constexpr Duration milliseconds(std::int64_t n) { return Duration(n * 1'000'000); }
  static constexpr Duration seconds(std::int64_t n) { return Duration(n * 1'000'000'000); }
  static constexpr Duration max() { return Duration(std::numeric_limits<std::int64_t>::max() / 4); }

  constexpr std::int64_t nanoseconds() const { return nanoseconds_; }
  constexpr std::int64_t microseconds() const { return nanoseconds_ / 1'000; }
  constexpr std::int64_t milliseconds() const { return nanoseconds_ / 1'000'000; }

  constexpr Duration operator+(Duration other) const { return Duration(nanoseconds_ + other.nanoseconds_); }
  constexpr Duration operator-(Duration other) const { return Duration(nanoseconds_ - other.nanoseconds_); }
  constexpr Duration operator*(std::int64_t factor) const { return Duration(nanoseconds_ * factor); }
  constexpr Duration operator/(std::int64_t divisor) const { return Duration(nanoseconds_ / divisor); }
  constexpr auto operator<=>(const Duration&) const = default;

 private:
  explicit constexpr Duration(std::int64_t n) : nanoseconds_(n) {}
  std::int64_t nanoseconds_ = 0;
};

class Instant {
 public:
  constexpr Instant() = default;
  static constexpr Instant from_nanoseconds(std::int64_t n) { return Instant(n); }
  /// Later than every instant of a clock; means "no deadline".
  static constexpr Instant never() { return Instant(std::numeric_limits<std::int64_t>::max()); }

  constexpr std::int64_t nanoseconds() const { return nanoseconds_; }
  constexpr Instant operator+(Duration d) const {
    return *this == never() ? never() : Instant(nanoseconds_ + d.nanoseconds());
  }
  constexpr Instant operator-(Duration d) const {
    return *this == never() ? never() : Instant(nanoseconds_ - d.nanoseconds());
  }
  constexpr Duration operator-(Instant other) const { return Duration::nanoseconds(nanoseconds_ - other.nanoseconds_); }
  constexpr auto operator<=>(const Instant&) const = default;

 private:
  explicit constexpr Instant(std::int64_t n) : nanoseconds_(n) {}
  std::int64_t nanoseconds_ = 0;
};

/// Nanoseconds since 1970, from a clock that can be set. For names, logs and raises of the revision.
struct WallTime {
  std::int64_t unix_nanoseconds = 0;
  auto operator<=>(const WallTime&) const = default;
  METASTORE_FIELDS(unix_nanoseconds);
};

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_TIME_H_
