// Calls that wait until this member has caught up with the leader. A client may log in at one member and use its token
// at the next, which has not applied the login yet. Such a call waits for one ReadIndex round, and is then judged like
// any other. So does a stream that requires a leader during an election. Later requests of a stream wait with it, in
// their order.
#ifndef METASTORE_CORE_REPLICA_REQUESTS_ADMISSIONS_H_
#define METASTORE_CORE_REPLICA_REQUESTS_ADMISSIONS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "core/base/fields.h"
#include "core/replica/boundary/input.h"
#include "core/replica/requests/waiting.h"

namespace metastore {

class Admissions {
 public:
  struct Held {
    Waiting::Key key = 0;  ///< Of the read that the call waits for.
    std::vector<Event> events = {};
    std::uint64_t bytes = 0;
    METASTORE_FIELDS(key, events, bytes);
  };

  void begin(RequestId id, Waiting::Key key) { calls_.emplace(id, Held{key}); }
  bool holds(RequestId id) const { return calls_.contains(id); }
  /// Requires: holds(id).
  void add(RequestId id, Event event);
  /// Requires: holds(id).
  const std::vector<Event>& events(RequestId id) const { return calls_.find(id)->second.events; }
  /// Ends the wait of the call, if it waits.
  std::optional<Held> take(RequestId id);
  /// The memory that requests of streams take. The gateway bounds unary requests.
  std::uint64_t stream_bytes() const { return stream_bytes_; }

 private:
  std::map<RequestId, Held> calls_;
  std::uint64_t stream_bytes_ = 0;
  METASTORE_FIELDS(calls_, stream_bytes_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_ADMISSIONS_H_
