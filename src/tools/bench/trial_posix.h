// The loads of `metastore bench`. The servers take turns in each of them. A failure ends this process.
#ifndef METASTORE_TOOLS_BENCH_TRIAL_POSIX_H_
#define METASTORE_TOOLS_BENCH_TRIAL_POSIX_H_

#include <cstdint>
#include <string>

#include "core/base/time.h"
#include "tools/bench/results.h"

namespace metastore::bench {

struct Trial {
  std::string folder;
  std::string etcd;  ///< Empty: only MetaStore runs.
  Duration duration;

  /// The most that its files take.
  std::uint64_t disk_bytes() const;
  /// It shows its progress on standard error.   Requires: this process has no other thread.
  Results run() const;
};

}  // namespace metastore::bench

#endif  // METASTORE_TOOLS_BENCH_TRIAL_POSIX_H_
