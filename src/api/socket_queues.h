// What the kernel holds for one client connection. Version 2 of cgroups charges that to the member, so it counts in the
// connection's account. The kernel does not report when a queue shrinks. So a queue is measured after some KiB were
// written, and again at growing intervals until it is short.
#ifndef METASTORE_API_SOCKET_QUEUES_H_
#define METASTORE_API_SOCKET_QUEUES_H_

#include <cstdint>

#include "api/calls/memory_budget.h"
#include "core/base/time.h"
#include "core/host/port/network.h"

namespace metastore::api {

class SocketQueues {
 public:
  /// All arguments outlive this.
  SocketQueues(const port::Connection& connection, MemoryBudget& budget, Account& account)
      : connection_(connection), budget_(budget), account_(account) {}
  ~SocketQueues();
  SocketQueues(const SocketQueues&) = delete;
  SocketQueues& operator=(const SocketQueues&) = delete;

  void on_write(std::uint64_t bytes) { undelivered_bytes_ += bytes; }
  /// The socket has taken a write. Returns whether a measurement is due.
  bool on_written(std::uint64_t bytes);
  /// Returns how many more bytes the client has taken. Only a connection that `is_paused` leaves bytes unread.
  std::uint64_t measure(bool is_paused, Instant now);
  std::uint64_t unsent_bytes() const { return unsent_bytes_; }
  std::uint64_t unread_bytes() const { return unread_bytes_; }
  /// About what the client has taken in the last second.
  std::uint64_t pace_bytes() const { return pace_bytes_; }
  bool are_empty() const { return unsent_bytes_ + unread_bytes_ == 0; }
  /// The time until the next measurement.
  Duration pause() const { return pause_; }

 private:
  const port::Connection& connection_;
  MemoryBudget& budget_;
  Account& account_;
  std::uint64_t written_bytes_ = 0;      ///< Since the last measurement.
  std::uint64_t undelivered_bytes_ = 0;  ///< At the last measurement, with all writes since.
  std::uint64_t unsent_bytes_ = 0;       ///< In Pool::answers.
  std::uint64_t unread_bytes_ = 0;  ///< In Pool::connections, because they must not refuse the calls that were read.
  std::uint64_t pace_bytes_ = 0;
  Instant measured_at_;
  Duration pause_;
};

}  // namespace metastore::api

#endif  // METASTORE_API_SOCKET_QUEUES_H_
