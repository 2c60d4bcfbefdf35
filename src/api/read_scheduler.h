// Decides which connections are read from, and how much, in a turn of the loop. Small requests are served before large
// ones: bytes of a client that sends little are looked at as they arrive, everything else waits for its share of a
// turn. In the quiet time (quiet_time.h), the others and new connections also rest while a small request is under way.
// The scheduler sees connections as numbers and reads no bytes itself.
#ifndef METASTORE_API_READ_SCHEDULER_H_
#define METASTORE_API_READ_SCHEDULER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "core/base/limits.h"
#include "core/base/time.h"

namespace metastore::api {

class ReadScheduler {
 public:
  enum class Waiting : std::uint8_t {
    arrived,   ///< Served last in, first out, so that a crowd does not keep a new client waiting.
    remaining  ///< Left over from an earlier share: first in, first out, in turn with those that arrived.
  };

  explicit ReadScheduler(const Limits& limits) : limits_(limits) {}

  /// Whether `bytes` that have just arrived may be looked at now. Otherwise the connection must be queued.
  /// `has_asked`: it has made a request before.
  bool admits(std::uint64_t connection, bool has_asked, std::uint64_t bytes, Instant now);
  /// The connection has been sent an answer.
  void on_answered(std::uint64_t connection, Instant now);
  /// Charges a new connection. Returns how long the next one must wait.
  Duration rest_after_accept(Instant now);
  /// When the bulk work of this connection may go on. At least `now`.
  Instant rest_end_of(std::uint64_t connection, Instant now) const;
  /// Requires: the connection is not queued.
  void queue(std::uint64_t connection, Waiting waiting);

  void begin_turn(Instant now);
  /// Those that are queued, closed ones included.
  std::size_t queued() const { return arrived_.size() + remaining_.size(); }
  /// The one that is served next. Requires: one is queued.
  std::uint64_t front() const { return takes_arrived() ? arrived_.back() : remaining_.front(); }
  void pop_front();
  /// How many bytes may be read from the front. Nothing if it must wait for a later turn, and all others with it.
  std::optional<std::uint64_t> share_of_front(bool is_in_large_request);
  /// Charges the cost of the last share.
  void charge(std::uint64_t bytes);
  /// When the next turn is due for those that are still queued.
  Instant next_turn_at() const { return next_turn_at_; }

 private:
  /// The client that last sent a small request, and is expected to send more.
  struct Interactive {
    std::uint64_t connection = 0;
    Instant at;
    Instant others_at;  ///< When another one did, before it.
  };

  bool takes_arrived() const { return !arrived_.empty() && (remaining_.empty() || arrived_is_next_); }
  /// Whether a client other than this one is expected to send a small request soon.
  bool yields(std::uint64_t connection, Instant now) const;

  void add_to_burst(std::uint64_t bytes, Instant now);

  const Limits& limits_;
  Interactive interactive_;
  std::vector<std::uint64_t> arrived_;
  std::deque<std::uint64_t> remaining_;
  bool arrived_is_next_ = true;
  std::uint64_t admitted_bytes_ = 0;  ///< Since the last turn, without small requests.
  Instant rest_until_;                ///< Until then a small request counts as under way.
  Instant shared_at_;                 ///< Of the last share.
  std::uint64_t burst_bytes_ = 0;     ///< Of the shares since the last pause.

  // The current turn.
  Instant now_;
  Instant next_turn_at_;
  std::uint64_t read_bytes_ = 0;
};

}  // namespace metastore::api

#endif  // METASTORE_API_READ_SCHEDULER_H_
