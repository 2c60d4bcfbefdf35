// Limits what a client may send that costs the server much and the client little: pings and stream resets. It counts in
// the time that it is given, so the simulator's connections have the same limits.
// Source: grpc-go's server transport (handlePing); CVE-2023-44487 for resets.
#ifndef METASTORE_API_HTTP2_FLOOD_GUARD_H_
#define METASTORE_API_HTTP2_FLOOD_GUARD_H_

#include <optional>
#include <utility>

#include "api/calls/session_options.h"
#include "api/http2/token_bucket.h"
#include "core/base/time.h"

namespace metastore::api {

class FloodGuard {
 public:
  explicit FloodGuard(const SessionOptions& options)
      : ping_interval_min_(options.keepalive_min_time),
        resets_(options.limits.resets_burst_max, options.limits.resets_a_second) {}

  /// We have sent headers or data. That forgives the pings so far, because a client may ping to measure bandwidth.
  void on_sent() { has_sent_ = true; }
  /// False if there were too many pings.
  [[nodiscard]] bool on_ping(Instant now, bool has_streams) {
    const std::optional<Instant> previous = std::exchange(last_ping_at_, now);
    if (std::exchange(has_sent_, false)) {
      early_pings_ = 0;
      return true;
    }
    const Duration interval_min = has_streams ? ping_interval_min_ : idle_ping_interval_min;
    if (previous && now < *previous + interval_min) ++early_pings_;
    return early_pings_ <= early_pings_max;
  }
  /// False if there were too many resets.
  [[nodiscard]] bool on_reset(Instant now) { return resets_.take(now); }

 private:
  // Both are grpc-go's.
  static constexpr int early_pings_max = 2;
  static constexpr Duration idle_ping_interval_min = Duration::seconds(7200);

  const Duration ping_interval_min_;
  std::optional<Instant> last_ping_at_;
  int early_pings_ = 0;
  bool has_sent_ = false;
  TokenBucket resets_;
};

}  // namespace metastore::api

#endif  // METASTORE_API_HTTP2_FLOOD_GUARD_H_
