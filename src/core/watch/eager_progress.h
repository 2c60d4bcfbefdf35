// Decides when a watch stream gets a progress notification that etcd would not send (decisions: Eager progress):
// - A request that cannot be answered yet is kept, and tried again.
// - A stream that keeps asking follows the reads: it is notified when one may have shown its client a newer revision.
//   A failed txn counts as a read.
// It only names streams. The hub decides whether their watchers are up to date.
#ifndef METASTORE_CORE_WATCH_EAGER_PROGRESS_H_
#define METASTORE_CORE_WATCH_EAGER_PROGRESS_H_

#include <absl/container/btree_map.h>

#include <cstdint>
#include <utility>
#include <vector>

#include "core/base/deadlines.h"
#include "core/base/fields.h"
#include "core/watch/watchers.h"

namespace metastore::watch {

class EagerProgress {
 public:
  void on_request(const Stream& stream, Instant now);
  /// A read or a failed txn on this connection has shown the current revision.
  void on_read(std::uint64_t connection) {
    if (!followers_.empty() && (readers_.empty() || readers_.back() != connection)) readers_.push_back(connection);
  }
  /// A message shows that some member confirms reads. It may repeat the `round` of the last one.
  void on_read_elsewhere(std::uint64_t round) {
    // That member may be an entry ahead, so a second broadcast follows.
    if (std::exchange(round_, round) != round && !followers_.empty()) broadcasts_ = 2;
  }
  /// A txn that another member has proposed has failed here.
  void on_conflict_elsewhere() {
    if (!followers_.empty() && broadcasts_ == 0) broadcasts_ = 1;
  }
  /// Adds to the streams that have asked in this turn those that are owed a notification. Each needs on_told() or
  /// keep().
  void take_due(Instant now, Revision current, std::vector<RequestId>& due);
  void on_told(const Stream& stream, Revision revision);
  void keep(const Stream& stream, Instant now);
  void close(const Stream& stream);

  Instant wake_at() const;

 private:
  struct Asker {
    Instant asked_at = Instant::never();
    Instant kept_since = Instant::never();
    Instant retry_at = Instant::never();
    METASTORE_FIELDS(asked_at, kept_since, retry_at);
  };
  struct Follower {
    Instant until;
    Revision told;  ///< Or about to be told.
    METASTORE_FIELDS(until, told);
  };
  using Followers = absl::btree_map<std::pair<std::uint64_t, RequestId>, Follower>;

  /// Of the connections from `first` to `last`. Forgets the streams that have stopped asking.
  void take_followers(std::uint64_t first, std::uint64_t last, Instant now, Revision current,
                      std::vector<RequestId>& due);

  absl::btree_map<RequestId, Asker> askers_;  ///< The open streams that have asked.
  Deadlines<RequestId> retries_;
  Followers followers_;                 ///< By connection.
  std::vector<std::uint64_t> readers_;  ///< Connections, since the last take_due().
  std::uint64_t round_ = 0;
  std::uint64_t broadcasts_ = 0;  ///< Owed to all followers.
  Instant broadcast_at_;
  METASTORE_FIELDS(askers_, retries_, followers_, readers_, round_, broadcasts_, broadcast_at_);
};

}  // namespace metastore::watch

#endif  // METASTORE_CORE_WATCH_EAGER_PROGRESS_H_
