// The calls of each of the last seconds, for graphs: how many there were, and how long they took.
#ifndef METASTORE_API_ACCOUNTING_RATES_H_
#define METASTORE_API_ACCOUNTING_RATES_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include "api/accounting/tally.h"
#include "core/base/time.h"
#include "core/kv/method.h"

namespace metastore::api {

/// How far back the accounting reaches.
inline constexpr std::int64_t accounted_seconds = 300;

struct Second {
  Load load;
  std::uint64_t reads = 0;
  std::uint64_t writes = 0;
  // Of unary calls. The quantiles are up to an eighth too high.
  std::uint64_t p50_microseconds = 0;
  std::uint64_t p99_microseconds = 0;
  std::uint64_t max_microseconds = 0;
};

class Rates {
 public:
  void add(const Load& load) { current_.load += load; }
  void add_unary(kv::Method method, std::uint64_t nanoseconds);
  /// Ends the current second, and `count` - 1 in which nothing has happened.
  void end_seconds(std::int64_t count);
  /// The seconds that have ended, the oldest first.
  const std::deque<Second>& past() const { return past_; }

 private:
  std::uint64_t quantile(std::uint64_t percent) const;

  Second current_;
  std::array<std::uint32_t, 8 * 62> latencies_{};  ///< Eight buckets for each power of two of microseconds.
  std::deque<Second> past_;
};

}  // namespace metastore::api

#endif  // METASTORE_API_ACCOUNTING_RATES_H_
