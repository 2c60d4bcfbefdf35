// How well a client does what the member waits for: taking responses, or sending the rest of its requests. Any byte is
// progress. A lap ends when the client has moved the bytes that waited at its start, so the length of a lap is how long
// bytes wait for this client.
#ifndef METASTORE_API_CALLS_PROGRESS_H_
#define METASTORE_API_CALLS_PROGRESS_H_

#include <cstdint>

#include "core/base/time.h"

namespace metastore::api {

class Progress {
 public:
  /// The client has moved `moved_bytes`, and `waiting_bytes` still wait for it.
  void update(std::uint64_t moved_bytes, std::uint64_t waiting_bytes, Instant now) {
    if (waiting_bytes == 0) {
      *this = {};
      return;
    }
    if (moved_bytes > 0 || moved_at_ == Instant::never()) moved_at_ = now;
    lap_moved_bytes_ += moved_bytes;
    if (lap_moved_bytes_ < lap_bytes_) return;
    lap_began_at_ = now;
    lap_bytes_ = waiting_bytes;
    lap_moved_bytes_ = 0;
  }

  /// Whether it has moved nothing since then.
  bool is_stalled(Instant since) const { return moved_at_ <= since; }
  /// Whether bytes have waited since then. A stalled client is behind too.
  bool is_behind(Instant since) const { return lap_began_at_ <= since; }
  /// Both require: it is behind.
  Duration pause(Instant now) const { return now - moved_at_; }
  std::uint64_t bytes_a_second(Instant now) const {
    return lap_moved_bytes_ * 1'000 / static_cast<std::uint64_t>((now - lap_began_at_).milliseconds() + 1);
  }

 private:
  Instant moved_at_ = Instant::never();
  Instant lap_began_at_ = Instant::never();
  std::uint64_t lap_bytes_ = 0;
  std::uint64_t lap_moved_bytes_ = 0;
};

/// A stream or a connection that holds memory of a pool.
struct Holder {
  /// In the order of eviction.
  enum class Kind : std::uint8_t {
    stalled_stream,
    stalled_connection,
    slow_stream,
    slow_connection,
    keeps_up
  };

  Kind kind = Kind::keeps_up;
  std::uint64_t connection = 0;
  std::int32_t stream = 0;  ///< 0: the whole connection.
  std::uint64_t bytes = 0;
  Duration pause = {};
  std::uint64_t bytes_a_second = 0;  ///< Of all slow streams of its connection.
  bool is_paused =
      false;  ///< A stream has moved nothing for one stall time. With a large window, it is only slow so far.

  bool is_stalled() const { return kind <= Kind::stalled_connection; }
  bool is_slow() const { return kind == Kind::slow_stream || kind == Kind::slow_connection; }
};

}  // namespace metastore::api

#endif  // METASTORE_API_CALLS_PROGRESS_H_
