// Whether the connection of a channel is alive, and how far the peer has read it. Pings are numbered, and a pong proves
// that the peer has read everything before its ping.
#ifndef METASTORE_NET_PEER_PING_TRACKER_H_
#define METASTORE_NET_PEER_PING_TRACKER_H_

#include <algorithm>
#include <optional>
#include <utility>

#include "core/base/time.h"

namespace metastore::net {

class PingTracker {
 public:
  static constexpr Duration interval = Duration::milliseconds(500);

  explicit PingTracker(Duration silence_max) : silence_max_(silence_max) {}

  /// Earlier pings get no pong on a new connection.
  void on_connected() { settling_ = answered_ = next_ - 1; }
  void on_messages_sent() { settling_ = next_; }
  /// Returns the number of the ping.
  std::uint64_t on_ping_sent(Instant now) {
    if (timed_ <= answered_) {
      timed_ = next_;
      timed_at_ = now;
    }
    return settling_ = next_++;
  }
  /// Returns the round trip, if this pong ends a measurement.
  std::optional<Duration> on_pong(Instant now, std::uint64_t number, bool confirms) {
    confirmed_ = confirms ? number : 0;
    const std::uint64_t before = std::exchange(answered_, std::clamp(number, answered_, next_ - 1));
    return before < timed_ && timed_ <= answered_ ? std::optional(now - timed_at_) : std::nullopt;
  }
  bool is_dead(Instant now, Instant heard_at) const { return now - heard_at >= silence_max_; }
  bool is_settled() const { return has_answered(settling_); }

  /// Makes the next ping a probe, and returns its number.
  std::uint64_t begin_probe() { return probe_ = next_; }
  bool is_probing() const { return !has_answered(probe_); }
  bool has_answered(std::uint64_t probe) const { return answered_ >= probe; }
  /// Whether the last pong is no older than the probe, and confirms this run as the member.
  bool has_confirmed(std::uint64_t probe) const { return confirmed_ >= probe; }

  /// Linux shrinks the congestion window of a connection that is idle for a retransmission timeout, which is 200 ms or
  /// more (RFC 2861; decisions: Pings after large messages). Returns true if pings become more frequent now.
  bool keep_warm(Instant now) { return std::exchange(warm_until_, now + Duration::seconds(10)) <= now; }
  Instant next_ping_at(Instant now) const { return now + (now < warm_until_ ? Duration::milliseconds(150) : interval); }

 private:
  const Duration silence_max_;
  std::uint64_t next_ = 1;
  std::uint64_t settling_ = 0;  ///< The first ping after everything that was sent.
  std::uint64_t answered_ = 0;
  std::uint64_t confirmed_ = 0;
  std::uint64_t probe_ = 0;
  std::uint64_t timed_ = 0;  ///< One ping at a time measures the round trip.
  Instant timed_at_;
  Instant warm_until_;
};

}  // namespace metastore::net

#endif  // METASTORE_NET_PEER_PING_TRACKER_H_
