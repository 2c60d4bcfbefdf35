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
  /// Both require: it is behind. The rate is at least 1.
  Duration pause(Instant now) const { return now - moved_at_; }
  std::uint64_t bytes_a_second(Instant now) const {
    return lap_moved_bytes_ * 1'000 / static_cast<std::uint64_t>((now - lap_began_at_).milliseconds() + 1) + 1;
  }

 private:
  Instant moved_at_ = Instant::never();
  Instant lap_began_at_ = Instant::never();
  std::uint64_t lap_bytes_ = 0;
  std::uint64_t lap_moved_bytes_ = 0;
};

/// A stream or a connection that holds memory of a pool.
struct Holder {
  static constexpr std::uint64_t keeps_up = UINT64_MAX;

  std::uint64_t connection = 0;
  std::int32_t stream = 0;  ///< 0: the whole connection.
  std::uint64_t bytes = 0;
  std::uint64_t bytes_a_second = keeps_up;  ///< 0: it is stalled. A slow stream has the rate of its connection.
  Duration pause = {};

  bool is_stalled() const { return bytes_a_second == 0; }
  bool is_slow() const { return !is_stalled() && bytes_a_second != keeps_up; }
};

}  // namespace metastore::api

#endif  // METASTORE_API_CALLS_PROGRESS_H_
