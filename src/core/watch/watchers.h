// The watchers of one member, by stream, by range and by position. This class changes their states, and sends nothing.
//
// A watcher is in one of four states:
//   live     It has received every event up to the store's current revision. It gets new events as they are applied.
//   lagging  It reads the store's history from `next` on, in slices that all lagging watchers share.
//   blocked  Its stream has no credit, or sends a large revision. It becomes lagging when that has changed.
//   surveyed It lags at a large revision, of which a survey is under way. It becomes lagging after that.
//
// A live watcher that becomes blocked pins the history that it lacks, until it is live again or its pin is released. So
// a compaction does not cancel a client for a short pause. etcd would have its events in a queue.
//
// The watchers of a closed stream are erased over several steps (law 9). Until then they keep their states and stay in
// the index, so whoever finds a watcher there must check that its stream is open.
#ifndef METASTORE_CORE_WATCH_WATCHERS_H_
#define METASTORE_CORE_WATCH_WATCHERS_H_

#include <memory>
#include <vector>

#include "core/base/scheduler.h"
#include "core/watch/range_index.h"
#include "core/watch/watcher.h"

namespace metastore::watch {

struct Stream {
  RequestId id;
  Cursor cursor;
  absl::btree_map<std::int64_t, std::unique_ptr<Watcher>> watchers;
  std::int64_t next_watch_id = 0;
  WatcherList<&Places::blocked> blocked;
  Instant progress_at = Instant::never();
  bool has_outbox = false;
  bool takes_bundles = false;
  std::vector<Watcher*> touched = {};  ///< If it takes bundles: its live watchers that have batches.
  // Rebuilt: blocked. Empty between turns: touched.
  METASTORE_FIELDS(id, cursor, watchers, next_watch_id, progress_at, has_outbox, takes_bundles);
};

/// The watchers of one stream, for status pages.
struct StreamLag {
  std::size_t watchers = 0;
  std::size_t slow_watchers = 0;  ///< Lagging or blocked.
  const Watcher* last = nullptr;  ///< The one that is furthest behind, if any is slow.
};

class Watchers {
 public:
  Watchers(Scheduler& scheduler, bool may_pin) : scheduler_(scheduler), may_pin_(may_pin) {}

  void open(RequestId id, std::uint64_t connection, bool takes_bundles);
  void close(Stream& stream);
  /// A watcher of a closed stream, or null.
  Watcher* orphan() const;
  /// Null if it is not open.
  Stream* stream(RequestId id);
  const absl::btree_map<RequestId, Stream>& streams() const { return streams_; }
  bool is_free(const Stream& stream) const {
    return !stream.has_outbox && scheduler_.has_credit_for_events(stream.cursor);
  }
  /// Lets the stream's blocked watchers continue, or asks for the grant that they or its outbox need.
  void resume(Stream& stream);

  Watcher& add(Stream& stream, std::unique_ptr<Watcher> watcher);
  void erase(Watcher& watcher);
  /// Null if there is no such watcher. Its stream may be closed.
  Watcher* find(RequestId stream, std::int64_t id) const;
  const RangeIndex& index() const { return index_; }
  /// By (next, sequence).
  const auto& lagging() const { return lagging_; }
  /// Takes out the lagging watchers from `first` to `last`. Each must get a state again.
  std::vector<Watcher*> take_lagging(Revision first, Revision last);
  void become_live(Watcher& watcher);
  void become_lagging(Watcher& watcher);
  void become_blocked(Stream& stream, Watcher& watcher);

  void on_compacted(Revision revision);
  /// Marks the watcher for cancellation if the next event that it needs is compacted.
  void cancel_if_compacted(Watcher& watcher);
  Revision pinned() const { return pins_.empty() ? mvcc::unpinned : pins_.begin()->first.first; }
  /// The oldest revision whose state a watcher may read.
  Revision oldest_kept(const mvcc::Store& store) const { return std::min(store.compact_revision(), pinned()); }
  /// Their watchers are canceled if they lack compacted events.
  void release_pins_before(Revision revision);
  WatcherList<&Places::compacted> take_compacted() { return std::exchange(compacted_, {}); }

  std::size_t size() const { return watcher_count_; }
  std::uint64_t held_bytes() const { return watchers_bytes_; }
  /// The number of lagging and blocked watchers.
  std::size_t slow_count() const;
  /// Looks at up to `limit` lagging watchers, as many blocked ones, and at further streams until it has `limit`.
  absl::btree_map<RequestId, StreamLag> lags(std::size_t limit) const;
  /// After the fields were loaded.
  void rebuild();
  void check_invariants() const;

 private:
  void pin(Watcher& watcher);
  void unpin(Watcher& watcher);

  Scheduler& scheduler_;
  const bool may_pin_;
  absl::btree_map<RequestId, Stream> streams_;
  absl::btree_map<RequestId, Stream> closed_;  ///< Each has watchers.
  RangeIndex index_;
  absl::btree_map<std::pair<Revision, std::uint64_t>, Watcher*> lagging_;
  absl::btree_map<std::pair<Revision, std::uint64_t>, Watcher*> pins_;  ///< By (pinned, sequence).
  WatcherList<&Places::compacted> compacted_;                           ///< Their cancellation is not sent yet.
  Revision compact_revision_ = mvcc::never_compacted;
  std::uint64_t last_sequence_ = 0;
  std::size_t watcher_count_ = 0;
  std::uint64_t watchers_bytes_ = 0;
  // Rebuilt: index_, lagging_, pins_. Empty between turns: compacted_.
  METASTORE_FIELDS(streams_, compact_revision_, last_sequence_, watcher_count_, watchers_bytes_, closed_);
};

}  // namespace metastore::watch

#endif  // METASTORE_CORE_WATCH_WATCHERS_H_
