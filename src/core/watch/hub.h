// All watchers of one member: what each one watches, which events it has received, and what is sent when. The hub reads
// the store's history and never changes the store. It must not lose, repeat or reorder an event. A watcher whose client
// does not read costs only its position in the history.
//
// A watcher is in one of three states:
//   live     It has received every event up to the store's current revision. It gets new events as they are applied.
//   lagging  It reads the store's history from `next` on, in slices that all lagging watchers share.
//   blocked  Its stream has no credit left. It becomes lagging when the client has read more.
//
// An event is encoded once for all watchers, and a second time with the previous value for watchers that want it. The
// behaviour is etcd's (etcd: Watch).
#ifndef METASTORE_CORE_WATCH_HUB_H_
#define METASTORE_CORE_WATCH_HUB_H_

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/fields.h"
#include "core/base/limits.h"
#include "core/base/prng.h"
#include "core/base/tagged.h"
#include "core/base/time.h"
#include "core/kv/response.h"
#include "core/mvcc/store.h"
#include "core/watch/range_index.h"
#include "core/watch/request.h"
#include "core/watch/watcher.h"

namespace metastore::watch {

/// One WatchResponse in consecutive parts: its head, then events that other responses share.
struct Response {
  RequestId stream;
  std::vector<Bytes> parts;
};

class Hub {
 public:
  Hub(const Limits& limits, Duration progress_interval, std::uint64_t seed);

  void open(RequestId stream);
  void close(RequestId stream);
  /// The client has taken `bytes` of the data sent on the stream. Ignored if the stream is not open.
  void drained(RequestId stream, std::uint64_t bytes);
  void request(RequestId stream, const Request& request, const mvcc::Store& store, const kv::Header& header,
               Instant now, std::vector<Response>& out);
  /// Answers a request to create a watcher that its caller may not make. The stream stays open. Requires: it is open.
  void deny(RequestId stream, ErrorCode error, const mvcc::Store& store, const kv::Header& header,
            std::vector<Response>& out);

  /// Gives the newest revision's events to live watchers, and cancels watchers whose next event was compacted. Must be
  /// called after each applied command. Returns how many events were given to watchers.
  std::size_t on_applied(const mvcc::Store& store);

  /// A newer store has replaced the previous one. Watchers read the events in between from its history, or are canceled
  /// if they are compacted there. Requires: nothing was collected since the last flush.
  void on_replaced(const mvcc::Store& store);

  /// Sends the events collected since the last flush, lets lagging watchers read one slice of history, and answers
  /// progress requests. Returns true if there is more to do at once.
  bool flush(const mvcc::Store& store, const kv::Header& header, Instant now, std::vector<Response>& out);

  /// When the next progress notification is due.
  Instant wake_at() const { return progress_.empty() ? Instant::never() : progress_.begin()->first; }
  std::size_t watcher_count() const { return watcher_count_; }
  std::size_t stream_count() const { return streams_.size(); }
  /// The number of lagging and blocked watchers.
  std::size_t slow_watcher_count() const;
  /// The number of events sent since the start; for status pages.
  std::uint64_t events_sent() const { return events_sent_; }
  /// The number of watchers that watchers_bytes_max has refused.
  std::uint64_t refusals() const { return refusals_; }
  void check_invariants() const;

 private:
  struct Stream {
    RequestId id;
    std::int64_t credit = 0;
    absl::btree_map<std::int64_t, std::unique_ptr<Watcher>> watchers;
    std::int64_t next_watch_id = 0;
    std::vector<Watcher*> blocked;
    Instant progress_at = Instant::never();
    // Rebuilt: blocked.
    METASTORE_FIELDS(id, credit, watchers, next_watch_id, progress_at);
  };

  void create(Stream& stream, const CreateRequest& request, const mvcc::Store& store, const kv::Header& header,
              Instant now, std::vector<Response>& out);
  void erase(Stream& stream, Watcher& watcher);
  /// Marks the watcher for cancellation if the next event that it needs is compacted.
  void cancel_if_compacted(Watcher& watcher);

  /// Offers one change to the watchers in `state`.
  std::size_t offer(const mvcc::Store& store, mvcc::Record record, WatcherState state);
  void send_batches(Revision end, const kv::Header& header, Revision current, std::vector<Response>& out);
  void send_batch(Stream& stream, Watcher& watcher, const kv::Header& header, Revision current,
                  std::vector<Response>& out);
  bool catch_up(const mvcc::Store& store, const kv::Header& header, std::vector<Response>& out);
  void send_progress(const mvcc::Store& store, const kv::Header& header, Instant now, std::vector<Response>& out);
  void send(Stream& stream, const kv::Header& header, Revision revision, const Head& head, std::vector<Bytes> events,
            std::vector<Response>& out);

  /// Joins the events into one block if they are small. Watchers that get the same events one after another share it.
  std::vector<Bytes> join(std::vector<Bytes> events);

  void become_lagging(Watcher& watcher);
  void become_blocked(Stream& stream, Watcher& watcher);
  static bool is_synced(const Watcher& watcher, Revision current);
  void on_loaded();

  const Limits limits_;
  const Duration progress_interval_;
  Prng jitter_;
  absl::btree_map<RequestId, Stream> streams_;
  RangeIndex index_;
  absl::btree_map<std::pair<Revision, std::uint64_t>, Watcher*> lagging_;  ///< By (next, sequence).
  std::vector<Bytes> joined_events_;                                       ///< The events that were joined last.
  Bytes joined_;                                                           ///< The block made of joined_events_.
  /// Empty batches whose memory is reused.
  std::vector<std::vector<Bytes>> spare_;
  std::vector<Watcher*> touched_;    ///< Watchers whose batches are not empty.
  std::vector<Watcher*> compacted_;  ///< Watchers whose cancellation is not sent yet.
  std::vector<RequestId> progress_asked_;
  absl::btree_set<std::pair<Instant, RequestId>> progress_;
  Revision live_revision_{1};
  Revision compact_revision_ = mvcc::never_compacted;
  std::uint64_t last_sequence_ = 0;
  std::size_t watcher_count_ = 0;
  std::uint64_t watchers_bytes_ = 0;  ///< The memory of all watchers.
  std::uint64_t events_sent_ = 0;
  std::uint64_t refusals_ = 0;
  // Rebuilt: index_, lagging_. Empty between turns: joined_events_, joined_, touched_, compacted_, the batches in
  // spare_.
  METASTORE_FIELDS(jitter_, streams_, progress_asked_, progress_, live_revision_, compact_revision_, last_sequence_,
                   watcher_count_, watchers_bytes_, events_sent_, refusals_);
};

}  // namespace metastore::watch

#endif  // METASTORE_CORE_WATCH_HUB_H_
