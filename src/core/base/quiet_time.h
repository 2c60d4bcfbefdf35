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
/// After a small request, its client is expected to send the next one within this time.
inline constexpr Duration interactive_time = Duration::milliseconds(10);

/// When bulk work may go on, if a small request is under way until `busy_until`. At least `now`.
inline Instant rest_end(Instant now, Instant busy_until, const Limits& limits) {
  // Where threads share a processor, a busy loop keeps the log's thread and the next small request from coming in time.
  // So each quiet time begins with a short rest in any case.
  constexpr Duration opening = Duration::microseconds(400);
  const auto percent = static_cast<std::int64_t>(std::min<std::uint64_t>(limits.light_share_percent, 90));
  const Instant end = now + (quiet_period - Duration::nanoseconds(now.nanoseconds() % quiet_period.nanoseconds()));
  const Instant begin = end - quiet_period * percent / 100;
  if (now < begin || now > busy_until + interactive_time) return now;
  return std::clamp(std::max(busy_until, begin + opening), now, end);
}

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_QUIET_TIME_H_
