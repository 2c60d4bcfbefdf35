// The client requests that have no reply yet, each with its deadline. Code that takes a request out must reply to it,
// so that every request gets exactly one reply (law 5).
#ifndef METASTORE_CORE_REPLICA_REQUESTS_WAITING_H_
#define METASTORE_CORE_REPLICA_REQUESTS_WAITING_H_

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/deadlines.h"
#include "core/base/error.h"
#include "core/base/fields.h"
#include "core/base/tagged.h"
#include "core/base/time.h"

namespace metastore {

/// A request that has left Waiting for its answer.
struct Asker {
  RequestId id;
  Instant deadline;  ///< The client's.
  bool was_proposed = false;
  Instant timeout_at = Instant::never();  ///< This member's own limit.
  std::uint64_t connection = 0;
  METASTORE_FIELDS(id, deadline, was_proposed, timeout_at, connection);
};

class Waiting {
 public:
  /// Rises by one with each request.
  using Key = std::uint64_t;

  /// What a request waits for.
  enum class For : std::uint8_t { read, proposal };

  struct Expired {
    RequestId request;
    ErrorCode error;
    For what;
    Instant since;
  };

  explicit Waiting(Duration request_timeout) : request_timeout_(request_timeout) {}

  /// Requires: `now` never falls from call to call.
  Key add(RequestId request, For what, Instant now, Instant client_deadline, std::uint64_t connection = 0);
  /// Takes out the request `key`. None if it was answered before.
  std::optional<RequestId> take(Key key);
  std::optional<Asker> take_asker(Key key);
  /// The request `key`, which keeps waiting. None if it was answered before.
  std::optional<RequestId> find(Key key) const;
  bool contains(Key key) const { return requests_.contains(key); }
  /// Takes out a request that is past its deadline. The error is deadline_exceeded if the client set that deadline, and
  /// timeout if it is this member's own limit.
  std::optional<Expired> take_expired(Instant now);
  /// For work of any length: this member's own limit begins anew, and only the client's deadline stays. Returns the
  /// request's new key. It must be called in each turn, before take_expired().
  [[nodiscard]] Key prolong(Key key, Instant now);
  /// Makes `now` the client's deadline of those of `ids` that wait.   Bounds: O(size()).
  void expire(const absl::btree_set<RequestId>& ids, Instant now);

  /// The requests that have waited since `time`, or longer.
  std::vector<RequestId> older_than(Instant time) const;

  Instant next_deadline() const { return next().first; }
  std::size_t size() const { return requests_.size(); }
  std::size_t proposals() const { return proposals_; }
  std::size_t reads() const { return size() - proposals_; }
  bool empty() const { return requests_.empty(); }

 private:
  struct Request {
    RequestId id;
    Instant since;
    Instant client_deadline;
    For what;
    std::uint64_t connection = 0;
    METASTORE_FIELDS(id, since, client_deadline, what, connection);
  };

  /// The next request to expire, and when. Ties go to the older request.
  std::pair<Instant, Key> next() const;
  /// Whether the client's deadline comes before this member's own limit.
  bool is_impatient(const Request& request) const {
    return request.client_deadline <= request.since + request_timeout_;
  }
  void erase(absl::btree_map<Key, Request>::iterator place);

  const Duration request_timeout_;
  Key last_key_ = 0;
  std::size_t proposals_ = 0;  ///< How many of `requests_` are proposals.
  absl::btree_map<Key, Request> requests_;
  Deadlines<Key> client_deadlines_;
  METASTORE_FIELDS(last_key_, proposals_, requests_, client_deadlines_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_WAITING_H_
