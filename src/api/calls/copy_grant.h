// The permission to convert one long message as a whole, for a watcher of the key API. Streams share an event, so the
// replica's grant covers it only once. Each such copy therefore waits for room, like a response that has not begun
// (docs/internals/backpressure.md).
#ifndef METASTORE_API_CALLS_COPY_GRANT_H_
#define METASTORE_API_CALLS_COPY_GRANT_H_

#include <cstdint>

#include "api/calls/memory_budget.h"
#include "core/host/port/loop.h"

namespace metastore::api {

class CopyGrant {
 public:
  /// Both outlive this. `on_granted` runs when a wait is over.
  CopyGrant(Account& account, port::Task& on_granted) : account_(account), on_granted_(on_granted) {}
  ~CopyGrant() { release(); }
  CopyGrant(const CopyGrant&) = delete;
  CopyGrant& operator=(const CopyGrant&) = delete;

  /// Whether a message of this size may be copied now. If not, the call waits for room.
  bool ask(std::uint64_t bytes);
  bool is_waiting() const { return state_ == State::waiting; }
  /// The text is made, and counts among the responses.
  void on_converted();
  /// The session has sent all text. Only now may the next copy exceed a short pool.
  void on_sent() {
    if (state_ == State::converted) release();
  }
  void release();
  /// Serves the calls that wait, as far as there is room.
  static void hand_out(MemoryBudget& budget);

  std::uint64_t reserved_bytes() const { return reservation_.bytes(); }
  void check(Recount& recount) const { reservation_.check(recount); }

 private:
  enum class State : std::uint8_t { none, waiting, granted, converted };

  void stop_waiting();
  void grant();
  void reserve(std::uint64_t bytes);

  Account& account_;
  port::Task& on_granted_;
  State state_ = State::none;
  std::uint64_t number_ = 0;
  std::uint64_t bytes_ = 0;
  Reservation reservation_;
};

}  // namespace metastore::api

#endif  // METASTORE_API_CALLS_COPY_GRANT_H_
