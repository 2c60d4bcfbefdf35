// How long the turns of a replica take, for metrics and warnings. The core has no clock, so the host times a turn as a
// whole; the share of one request is unknown. No decision reads these figures.
#ifndef METASTORE_CORE_HOST_TURN_TIMES_H_
#define METASTORE_CORE_HOST_TURN_TIMES_H_

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "core/base/histogram.h"
#include "core/base/log_line.h"
#include "core/base/time.h"
#include "core/replica/boundary/metrics.h"
#include "core/replica/stored/members.h"

namespace metastore {

/// In nanoseconds: from 1 ms to 4 s.
inline constexpr std::array<std::uint64_t, 13> turn_bounds = doubling_from<13>(1'000'000);

struct TurnTimes {
  /// Returns a warning if the turn was slow.
  std::optional<LogLine> record(const ReplicaProgress& before, const ReplicaProgress& after, Duration took);
  /// A leader's turn has begun `late` after the time that it asked for. Warns for each peer, if a heartbeat is missed.
  void record_delay(Duration late, MemberId self, const Members& members, std::vector<LogLine>& lines);

  Duration slow_apply = Duration::max();  ///< A turn that applies entries is slow beyond this time.
  Duration heartbeat_interval = Duration::max();
  std::uint64_t slow_applies = 0;
  std::uint64_t missed_heartbeats = 0;
  Histogram<turn_bounds> compaction_nanoseconds;
};

}  // namespace metastore

#endif  // METASTORE_CORE_HOST_TURN_TIMES_H_
