// Metrics of the disk since the start. The thread that does the work writes them. They are copied when the work is
// done, so that the loop never reads what a worker writes.
#ifndef METASTORE_STORAGE_DISK_COSTS_H_
#define METASTORE_STORAGE_DISK_COSTS_H_

#include <array>
#include <cstdint>

#include "core/base/histogram.h"
#include "core/base/time.h"

namespace metastore::storage {

/// In nanoseconds: from 1 ms to 8 s.
inline constexpr std::array<std::uint64_t, 14> disk_bounds = doubling_from<14>(1'000'000);

using DiskDurations = Histogram<disk_bounds>;

/// Source: warnSyncDuration in etcd's wal.go.
inline constexpr Duration slow_sync = Duration::seconds(1);

struct WalCosts {
  DiskDurations write_nanoseconds;
  DiskDurations sync_nanoseconds;
  std::uint64_t written_bytes = 0;  ///< Without the zeros that are written ahead.
  std::uint64_t slow_syncs = 0;
  Duration last_slow_sync;
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_DISK_COSTS_H_
