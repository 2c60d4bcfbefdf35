// Virtual time and the one queue of future events, ordered by time, then by the order in which they were scheduled.
// Every simulated clock, thread, socket, client and fault is a Task in this queue. Between two events no time passes
// and no code runs.
// It must never depend on addresses: where a Task lies in memory influences nothing.
#ifndef METASTORE_SIM_WORLD_WORLD_H_
#define METASTORE_SIM_WORLD_WORLD_H_

#include <cstdint>
#include <vector>

#include "core/base/time.h"
#include "core/host/port/loop.h"

namespace metastore::sim {

class World {
 public:
  /// Identifies one scheduled run of a task. The default value identifies none. Keep it in a Timer.
  struct Ticket {
    World* world = nullptr;
    std::uint32_t slot = 0;
    std::uint32_t generation = 0;
  };

  Instant now() const { return now_; }
  std::uint64_t events() const { return events_; }

  /// Runs `task` at time `at`, or now if that is past. A task may be scheduled several times.
  Ticket at(Instant at, port::Task& task);
  Ticket after(Duration delay, port::Task& task) { return at(now_ + delay, task); }
  /// Cancels a scheduled run. Does nothing if it has already happened or was canceled.
  void cancel(Ticket ticket);
  bool is_pending(Ticket ticket) const;

  /// Runs the next event. Returns false if there is none.
  bool step();

 private:
  struct Slot {
    port::Task* task = nullptr;  ///< Null if canceled.
    std::uint32_t generation = 1;
  };
  struct Appointment {
    Instant at;
    std::uint64_t order = 0;
    std::uint32_t slot = 0;
  };
  static bool is_later(const Appointment& a, const Appointment& b) {
    return a.at != b.at ? a.at > b.at : a.order > b.order;
  }

  Instant now_ = Instant::from_nanoseconds(0);
  std::uint64_t next_order_ = 0;
  std::uint64_t events_ = 0;
  std::vector<Appointment> heap_;
  std::vector<Slot> slots_;
  std::vector<std::uint32_t> free_slots_;
};

/// Owns one scheduled run. It cancels that run when it gets another one, and when it is destroyed.
class Timer {
 public:
  Timer() = default;
  explicit Timer(World::Ticket ticket) : ticket_(ticket) {}
  ~Timer() { cancel(); }
  Timer(const Timer&) = delete;
  Timer& operator=(const Timer&) = delete;

  Timer& operator=(World::Ticket ticket) {
    cancel();
    ticket_ = ticket;
    return *this;
  }
  void cancel() {
    if (ticket_.world != nullptr) ticket_.world->cancel(ticket_);
  }
  bool is_pending() const { return ticket_.world != nullptr && ticket_.world->is_pending(ticket_); }

 private:
  World::Ticket ticket_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_WORLD_WORLD_H_
