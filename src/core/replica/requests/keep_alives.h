// The unanswered keep-alives of each keep-alive stream, in their order. A keep-alive can be answered once leadership
// was confirmed after its arrival and all earlier ones of its stream are answered. This class never touches a lease;
// the replica renews leases (LeaseDuty).
#ifndef METASTORE_CORE_REPLICA_REQUESTS_KEEP_ALIVES_H_
#define METASTORE_CORE_REPLICA_REQUESTS_KEEP_ALIVES_H_

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <deque>
#include <optional>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/fields.h"
#include "core/base/tagged.h"
#include "core/replica/requests/waiting.h"

namespace metastore {

class KeepAlives {
 public:
  struct Asked {
    Waiting::Key key = 0;
    LeaseId lease;
    bool is_confirmed = false;
    std::optional<Bytes> answer;  ///< The leader's response, if another member leads.
    METASTORE_FIELDS(key, lease, is_confirmed, answer);
  };

  void open(RequestId stream) { streams_.try_emplace(stream); }
  /// Forgets the stream. Returns the keys of its unanswered keep-alives.
  std::vector<Waiting::Key> close(RequestId stream);
  /// Requires: the stream is open. This holds for all functions below, too.
  void add(RequestId stream, Waiting::Key key, LeaseId lease);
  /// Leadership was confirmed after the keep-alive `key` arrived.
  void confirm(RequestId stream, Waiting::Key key);
  /// The leader has answered the keep-alive, which also confirms it.
  void answer(RequestId stream, Waiting::Key key, Bytes answer);
  /// The first keep-alive of the stream must be confirmed again. Requires: is_answerable().
  void unconfirm(RequestId stream);
  /// The client has sent its last keep-alive.
  void end_requests(RequestId stream);

  /// The streams whose first keep-alive can be answered.
  std::vector<RequestId> answerable() const { return {answerable_.begin(), answerable_.end()}; }
  const Asked& front(RequestId stream) const;
  void pop(RequestId stream);
  bool is_answerable(RequestId stream) const { return answerable_.contains(stream); }
  /// All keep-alives of the stream are answered, and no more will come.
  bool is_finished(RequestId stream) const;

 private:
  struct Stream {
    std::deque<Asked> asked;
    bool is_ended = false;
    METASTORE_FIELDS(asked, is_ended);
  };
  static Asked& find(Stream& stream, Waiting::Key key);
  void update(RequestId id, const Stream& stream);

  absl::btree_map<RequestId, Stream> streams_;
  absl::btree_set<RequestId> answerable_;
  METASTORE_FIELDS(streams_, answerable_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_KEEP_ALIVES_H_
