// Measures how long a block of code takes, for metrics only. Code that uses the disk reports its duration this way, so
// that pure code never reads a clock.
#ifndef METASTORE_STORAGE_POSIX_STOPWATCH_POSIX_H_
#define METASTORE_STORAGE_POSIX_STOPWATCH_POSIX_H_

#include <chrono>

#include "core/base/time.h"

namespace metastore::storage {

class Stopwatch {
 public:
  /// Writes its time, added to `before`, to `took` when it is destroyed.
  explicit Stopwatch(Duration& took, Duration before = {}) : took_(took), before_(before) {}
  ~Stopwatch() {
    const auto passed = std::chrono::steady_clock::now() - began_;
    took_ = before_ + Duration::nanoseconds(std::chrono::nanoseconds(passed).count());
  }
  Stopwatch(const Stopwatch&) = delete;
  Stopwatch& operator=(const Stopwatch&) = delete;

 private:
  Duration& took_;
  const Duration before_;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_POSIX_STOPWATCH_POSIX_H_
