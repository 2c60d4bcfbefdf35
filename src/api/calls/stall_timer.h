// Whether a client does what its connection waits for: taking answers, or sending the rest of its requests. A trickle
// is no progress, or a few bytes a second could keep megabytes for ever.
#ifndef METASTORE_API_CALLS_STALL_TIMER_H_
#define METASTORE_API_CALLS_STALL_TIMER_H_

#include <cstdint>

#include "core/base/time.h"

namespace metastore::api {

class StallTimer {
 public:
  void on_moved(std::uint64_t bytes) { moved_bytes_ += bytes; }
  /// `is_awaited`: the connection waits for the client. `held_bytes`: the memory that waits with it.
  void update(bool is_awaited, std::uint64_t held_bytes, Instant now) {
    if (is_awaited && since_ != Instant::never() && moved_bytes_ <= held_bytes / steps_max) return;
    since_ = is_awaited ? now : Instant::never();
    moved_bytes_ = 0;
  }
  /// Never, if the client owes nothing.
  Instant lacking_since() const { return since_; }

 private:
  /// One step of progress moves at least one of so many parts of what is held.
  static constexpr std::uint64_t steps_max = 256;

  Instant since_ = Instant::never();
  std::uint64_t moved_bytes_ = 0;
};

}  // namespace metastore::api

#endif  // METASTORE_API_CALLS_STALL_TIMER_H_
