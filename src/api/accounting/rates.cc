#include "api/accounting/rates.h"

#include <algorithm>
#include <bit>
#include <numeric>
#include <utility>

namespace metastore::api {

void Rates::add_unary(kv::Method method, std::uint64_t nanoseconds) {
  current_.reads += method == kv::Method::range || method == kv::Method::range_stream ? 1 : 0;
  current_.writes +=
      method == kv::Method::put || method == kv::Method::delete_range || method == kv::Method::txn ? 1 : 0;
  const std::uint64_t microseconds = nanoseconds / 1'000;
  current_.max_microseconds = std::max(current_.max_microseconds, microseconds);
  const auto shift = static_cast<std::size_t>(std::bit_width(microseconds | 8)) - 4;
  ++latencies_[8 * shift + (microseconds >> shift)];
}

std::uint64_t Rates::quantile(std::uint64_t percent) const {
  const std::uint64_t calls = std::accumulate(latencies_.begin(), latencies_.end(), std::uint64_t{0});
  std::size_t bucket = 0;
  for (std::uint64_t below = latencies_[0]; below * 100 < calls * percent;) below += latencies_[++bucket];
  const std::size_t shift = std::max<std::size_t>(bucket / 8, 1) - 1;
  return std::min<std::uint64_t>(((bucket - 8 * shift + 1) << shift) - 1, current_.max_microseconds);
}

void Rates::end_seconds(std::int64_t count) {
  current_.p50_microseconds = quantile(50);
  current_.p99_microseconds = quantile(99);
  latencies_ = {};
  for (count = std::min(count, accounted_seconds + 1); count > 0; --count) {
    if (past_.size() == accounted_seconds) past_.pop_front();
    past_.push_back(std::exchange(current_, {}));
  }
}

}  // namespace metastore::api
