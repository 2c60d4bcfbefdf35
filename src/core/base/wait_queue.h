// The connections that wait for room in a pool. They are served from both ends in turn: a new one passes a crowd, and
// the oldest one still gets its turn.
#ifndef METASTORE_CORE_BASE_WAIT_QUEUE_H_
#define METASTORE_CORE_BASE_WAIT_QUEUE_H_

#include <absl/container/btree_map.h>

#include <cstdint>

#include "core/base/fields.h"

namespace metastore {

class WaitQueue {
 public:
  bool empty() const { return by_ticket_.empty(); }
  bool contains(std::uint64_t connection) const { return tickets_.contains(connection); }

  /// A connection that already waits keeps its place.
  void add(std::uint64_t connection) {
    const std::uint64_t ticket = empty() ? 0 : by_ticket_.rbegin()->first + 1;
    if (tickets_.emplace(connection, ticket).second) by_ticket_.emplace(ticket, connection);
  }
  void remove(std::uint64_t connection) {
    if (const auto found = tickets_.extract(connection)) by_ticket_.erase(found.mapped());
  }
  /// Requires: !empty().
  std::uint64_t take() {
    takes_newest_ = !takes_newest_;
    const std::uint64_t connection = takes_newest_ ? by_ticket_.rbegin()->second : by_ticket_.begin()->second;
    remove(connection);
    return connection;
  }
  /// The connection that was taken last could not use the room, so the turn stays at its end.
  void repeat_turn() { takes_newest_ = !takes_newest_; }

 private:
  absl::btree_map<std::uint64_t, std::uint64_t> by_ticket_;
  absl::btree_map<std::uint64_t, std::uint64_t> tickets_;
  bool takes_newest_ = false;
  METASTORE_FIELDS(by_ticket_, tickets_, takes_newest_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_WAIT_QUEUE_H_
