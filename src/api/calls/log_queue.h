// Large requests that have arrived, and wait for their turn in the log. Connections get equal bytes, so a request waits
// for at most about its own size from each other connection. The requests of one connection keep their order.
// Source: Golestani, "A self-clocked fair queueing scheme for broadband applications".
#ifndef METASTORE_API_CALLS_LOG_QUEUE_H_
#define METASTORE_API_CALLS_LOG_QUEUE_H_

#include <cstdint>
#include <map>
#include <utility>

#include "api/calls/memory_budget.h"
#include "core/host/port/credentials.h"
#include "core/replica/boundary/input.h"

namespace metastore::api {

class LogQueue {
 public:
  struct Waiting {
    ClientRequest request;
    port::Credentials credentials;
    Reservation reservation;
  };

  /// `budget` outlives this.
  explicit LogQueue(const MemoryBudget& budget) : budget_(budget) {}

  /// Returns the request's turn, which is not 0. The request must leave before `account` is destroyed.
  std::uint64_t add(ClientRequest request, const port::Credentials& credentials, Account& account);
  void remove(std::uint64_t turn, RequestId id) { waiting_.erase({turn, id}); }
  void clear() { waiting_.clear(); }
  bool can_take() const { return !waiting_.empty() && budget_.has_room_in_log(in_log_bytes_); }
  /// Requires: can_take(). The request counts as in the log until on_executed().
  Waiting take();
  void on_executed(std::uint64_t bytes) { replace_part(in_log_bytes_, bytes, 0); }
  void check(Recount& recount, std::uint64_t in_log_bytes) const;

 private:
  const MemoryBudget& budget_;
  std::map<std::pair<std::uint64_t, RequestId>, Waiting> waiting_;  ///< By their turns.
  std::uint64_t turn_ = 0;                                          ///< Of the last request that was taken.
  std::uint64_t in_log_bytes_ = 0;
};

}  // namespace metastore::api

#endif  // METASTORE_API_CALLS_LOG_QUEUE_H_
