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

  /// The socket has taken a write. Returns whether a measurement is due.
  bool on_written(std::uint64_t bytes);
  /// Returns by how much the unsent bytes have fallen. Only a connection that `is_paused` leaves bytes unread.
  std::uint64_t measure(bool is_paused);
  std::uint64_t unsent_bytes() const { return unsent_bytes_; }
  /// Whether the socket may take another write even if the pool is full. With only one small write under way, a client
  /// would get one frame for each round trip or delayed acknowledgement, and so would keep the pool full.
  bool is_within_reserve() const;
  bool are_empty() const { return unsent_bytes_ + unread_bytes_ == 0; }
  /// The time until the next measurement.
  Duration pause() const { return pause_; }

 private:
  const port::Connection& connection_;
  MemoryBudget& budget_;
  Account& account_;
  std::uint64_t written_bytes_ = 0;  ///< Since the last measurement.
  std::uint64_t unsent_bytes_ = 0;   ///< In Pool::answers.
  std::uint64_t unread_bytes_ = 0;   ///< In Pool::connections, because they must not refuse the calls that were read.
  Duration pause_;
};

}  // namespace metastore::api

#endif  // METASTORE_API_SOCKET_QUEUES_H_
