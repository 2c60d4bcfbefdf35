// Small requests and bulk work share the loop by the clock. In the last part of each period, bulk work rests if a small
// request is under way. The gateway and the replica both follow this, so they rest at the same time.
#ifndef METASTORE_CORE_BASE_QUIET_TIME_H_
#define METASTORE_CORE_BASE_QUIET_TIME_H_

#include <algorithm>
#include <cstdint>

#include "core/base/limits.h"
#include "core/base/time.h"

namespace metastore {

inline constexpr Duration quiet_period = Duration::milliseconds(4);

/// When bulk work may go on, if a small request is expected to be under way until `busy_until`. At least `now`.
inline Instant rest_end(Instant now, Instant busy_until, const Limits& limits) {
  const auto percent = static_cast<std::int64_t>(std::min<std::uint64_t>(limits.light_share_percent, 90));
  const Duration left = quiet_period - Duration::nanoseconds(now.nanoseconds() % quiet_period.nanoseconds());
  return left > quiet_period * percent / 100 ? now : std::clamp(busy_until, now, now + left);
}

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_QUIET_TIME_H_
