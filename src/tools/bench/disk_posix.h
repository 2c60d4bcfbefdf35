// The disk on which `metastore bench` runs.
#ifndef METASTORE_TOOLS_BENCH_DISK_POSIX_H_
#define METASTORE_TOOLS_BENCH_DISK_POSIX_H_

#include <optional>
#include <string>

#include "tools/bench/load_openssl.h"

namespace metastore::bench {

/// A running member or etcd that has locked a file on the same disk as `folder`, such as "etcd (process 812)". Other
/// partitions and volumes of that disk count. Processes that /proc hides are not found.
/// Requires: `folder` is ours alone.
std::optional<std::string> other_user_of_disk(const std::string& folder);

bool is_in_memory(const std::string& folder);

/// Overwrites 4 KiB of a file in `folder` and syncs it, again and again.
Report time_syncs(const std::string& folder, Clock::duration time);

}  // namespace metastore::bench

#endif  // METASTORE_TOOLS_BENCH_DISK_POSIX_H_
