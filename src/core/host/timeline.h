// How far the log and the rounds of reads had come in the last turns, to the millisecond. From this, the waits of a
// slow call are worked out when it ends. So no call is traced, and the core knows nothing of it.
#ifndef METASTORE_CORE_HOST_TIMELINE_H_
#define METASTORE_CORE_HOST_TIMELINE_H_

#include <cstddef>
#include <cstdint>
#include <deque>

#include "core/base/time.h"
#include "core/host/port/waits.h"

namespace metastore {

/// The state after a turn.
struct Milestones {
  Instant at;  ///< When the turn began.
  bool has_leader = true;
  bool is_leader = true;
  // Indexes of the log.
  std::uint64_t appended = 0;
  std::uint64_t persisted = 0;
  std::uint64_t committed = 0;
  std::uint64_t applied = 0;
  // Contexts of rounds.
  std::uint64_t begun = 0;
  std::uint64_t confirmed = 0;
  std::uint64_t ready = 0;
};

class Timeline {
 public:
  void record(const Milestones& turn);
  /// Of a call that ends now.   Ensures: they add up to its time.
  port::Waits waits(port::Awaited awaited, Instant began, Instant now) const;

 private:
  /// More than the seven seconds after which a call times out by default. Earlier time counts as `queue`.
  static constexpr std::size_t turns_max = 8'192;

  std::deque<Milestones> turns_;  ///< Of the turns within one millisecond, only the last.
  Instant merges_until_ = Instant::from_nanoseconds(0);
  Instant led_since_ = Instant::never();  ///< Since when a leader is known.
};

}  // namespace metastore

#endif  // METASTORE_CORE_HOST_TIMELINE_H_
