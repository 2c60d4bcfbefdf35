// Counts how many recorded values fell between fixed bounds, for metrics. It does not measure anything itself; the
// caller chooses the unit. The form is Prometheus's histogram, whose bounds are inclusive.
#ifndef METASTORE_CORE_BASE_HISTOGRAM_H_
#define METASTORE_CORE_BASE_HISTOGRAM_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

#include "core/base/fields.h"

namespace metastore {

/// `count` bounds, each twice the previous one.
template <std::size_t count>
constexpr std::array<std::uint64_t, count> doubling_from(std::uint64_t first) {
  std::array<std::uint64_t, count> bounds{};
  for (std::uint64_t& bound : bounds) {
    bound = first;
    first *= 2;
  }
  return bounds;
}

/// Read access to any histogram.
struct HistogramView {
  std::span<const std::uint64_t> bounds;
  std::span<const std::uint64_t> counts;  ///< One more than `bounds`: the last counts values above all bounds.
  std::uint64_t sum = 0;
  /// The bits of the sum above the 64th. The nanoseconds of 50,000 streams reach them in four days.
  std::uint64_t sum_high = 0;
};

/// `bounds` is a constexpr std::array of rising numbers.
template <const auto& bounds>
class Histogram {
 public:
  void record(std::uint64_t value) {
    const auto bound = std::lower_bound(bounds.begin(), bounds.end(), value);
    ++counts_[static_cast<std::size_t>(bound - bounds.begin())];
    sum_ += value;
    sum_high_ += sum_ < value;
  }
  HistogramView view() const { return {bounds, counts_, sum_, sum_high_}; }

 private:
  std::array<std::uint64_t, bounds.size() + 1> counts_{};
  std::uint64_t sum_ = 0;
  std::uint64_t sum_high_ = 0;
  // No decision depends on sum_high_.
  METASTORE_FIELDS(sum_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_HISTOGRAM_H_
