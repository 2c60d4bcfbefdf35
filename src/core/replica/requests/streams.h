// The open streaming RPCs, each with its method, its deadline, and whether it requires a leader. This class never sees
// their messages; the replica passes these to the part that serves the method.
#ifndef METASTORE_CORE_REPLICA_REQUESTS_STREAMS_H_
#define METASTORE_CORE_REPLICA_REQUESTS_STREAMS_H_

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/deadlines.h"
#include "core/base/fields.h"
#include "core/base/tagged.h"
#include "core/base/time.h"
#include "core/kv/method.h"
#include "core/replica/boundary/input.h"

namespace metastore {

class Streams {
 public:
  /// Requires: no open stream has this id.
  void open(const StreamOpened& stream);
  /// The method of the stream. None if the stream is not open.
  std::optional<kv::Method> find(RequestId id) const;
  /// Requires: the stream is open.
  const auth::Caller& caller(RequestId id) const { return streams_.find(id)->second.caller; }
  void close(RequestId id);

  /// The streams that are past their deadline. They stay open until close().
  std::vector<RequestId> expired(Instant now) const;
  /// The streams that must end when no leader is known.
  const absl::btree_set<RequestId>& requiring_leader() const { return requiring_leader_; }
  /// The streams that are told when this member's health changes.
  const absl::btree_set<RequestId>& following_health() const { return following_health_; }
  void follow_health(RequestId id) { following_health_.insert(id); }
  std::vector<RequestId> all() const;

  Instant next_deadline() const { return deadlines_.empty() ? Instant::never() : deadlines_.begin()->first; }
  bool empty() const { return streams_.empty(); }

 private:
  struct Stream {
    kv::Method method;
    Instant deadline;
    auth::Caller caller;
    METASTORE_FIELDS(method, deadline, caller);
  };
  absl::btree_map<RequestId, Stream> streams_;
  Deadlines<RequestId> deadlines_;  ///< Only of streams that have one.
  absl::btree_set<RequestId> requiring_leader_;
  absl::btree_set<RequestId> following_health_;
  METASTORE_FIELDS(streams_, deadlines_, requiring_leader_, following_health_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_STREAMS_H_
