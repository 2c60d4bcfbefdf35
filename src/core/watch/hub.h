// All watchers of one member: what each one watches, which events it has received, and what is sent when. The hub reads
// the store's history and never changes the store. It must not lose, repeat or reorder an event. A watcher whose client
// does not read costs only its position in the history.
//
// A watcher is in one of four states:
//   live     It has received every event up to the store's current revision. It gets new events as they are applied.
//   lagging  It reads the store's history from `next` on, in slices that all lagging watchers share.
//   blocked  Its stream has no credit left, or the hub is paused. It becomes lagging when that has changed.
//   surveyed It lags at a large revision, of which a survey is under way. It becomes lagging after that.
//
// A revision is large if it does not fit into a slice. A survey reads it over several steps and notes which events each
// watcher gets. They are then sent from the stream's outbox, as fast as the client reads them.
//
// If the newest revision needs a missing previous value, only live watchers without prev_kv get it at once. The other
// watchers and the next command wait. A value that only lagging watchers need delays only lagging watchers.
//
// Any other event is encoded once for all watchers, and a second time with the previous value for watchers that want
// it. The behaviour is etcd's (etcd: Watch).
#ifndef METASTORE_CORE_WATCH_HUB_H_
#define METASTORE_CORE_WATCH_HUB_H_

#include <absl/container/btree_map.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/deadlines.h"
#include "core/base/fields.h"
#include "core/base/limits.h"
#include "core/base/prng.h"
#include "core/base/tagged.h"
#include "core/base/time.h"
#include "core/kv/response.h"
#include "core/mvcc/store.h"
#include "core/watch/outboxes.h"
#include "core/watch/range_index.h"
#include "core/watch/request.h"
#include "core/watch/watcher.h"

namespace metastore::watch {

/// The watchers of one stream, for status pages.
struct StreamLag {
  std::size_t watchers = 0;
  std::size_t slow_watchers = 0;  ///< Lagging or blocked.
  const Watcher* last = nullptr;  ///< The one that is furthest behind, if any is slow.
};

class Hub {
 public:
  Hub(const Limits& limits, Duration progress_interval, std::uint64_t seed, mvcc::Holds& holds);

  void open(RequestId stream);
  void close(RequestId stream);
  /// The client has taken `bytes` of the data sent on the stream. Ignored if the stream is not open.
  void drained(RequestId stream, std::uint64_t bytes);
  /// While paused, no stream gets events, as if none had credit.
  void pause(bool is_on);
  /// Requires, for a cancellation: the watcher has no batch.
  void request(RequestId stream, const Request& request, const mvcc::Store& store, const kv::Header& header,
               Instant now, std::vector<Response>& out);
  /// Answers a request to create a watcher that its caller may not make. The stream stays open. Requires: it is open.
  void deny(RequestId stream, ErrorCode error, const mvcc::Store& store, const kv::Header& header,
            std::vector<Response>& out);

  /// Gives the newest revision's events to live watchers, and cancels watchers whose next event was compacted. Must be
  /// called after each applied command. Requires: the hub was not busy before that command.
  void on_applied(const mvcc::Store& store);
  /// Whether the next command must wait for flush(): many events are collected, or the newest revision is surveyed.
  bool is_busy() const { return is_behind() || batches_.bytes() >= limits_.apply_bytes_a_step; }
  /// Whether the next command waits for a fetch, and flush() cannot change that.
  bool awaits_values() const { return awaits_values_; }
  /// Gives the newest revision's events to live watchers, if their values have come.
  void go_on(const mvcc::Store& store);
  /// Whether a watcher would get the previous value with a change of this key.
  bool wants_previous(BytesView key) const;

  /// A newer store has replaced the previous one. Watchers read the events in between from its history, or are canceled
  /// if they are compacted there. Requires: nothing was collected since the last flush, and no stream pins a revision.
  void on_replaced(const mvcc::Store& store);

  /// Sends the events collected since the last flush, lets lagging watchers read one slice of history, and answers
  /// progress requests. Returns true if there is more to do at once.
  bool flush(const mvcc::Store& store, const kv::Header& header, Instant now, std::vector<Response>& out);

  /// The oldest revision that must stay pinned in the store.
  Revision pinned() const;
  std::vector<RequestId> streams_pinning_before(Revision revision) const { return outboxes_.pinning_before(revision); }
  /// Whether too many answers wait in outboxes, and this stream has one. It must then be closed.
  bool is_flooded(RequestId stream) const {
    return outboxes_.held_bytes() > limits_.admission_bytes_max && outboxes_.contains(stream);
  }

  /// When the next progress notification is due.
  Instant wake_at() const { return progress_.empty() || awaits_values_ ? Instant::never() : progress_.begin()->first; }
  std::size_t watcher_count() const { return watcher_count_; }
  std::size_t stream_count() const { return streams_.size(); }
  /// The number of lagging and blocked watchers.
  std::size_t slow_watcher_count() const;
  /// Looks at up to `limit` lagging watchers, as many blocked ones, and at further streams until it has `limit`.
  absl::btree_map<RequestId, StreamLag> lags(std::size_t limit) const;
  /// The number of events sent since the start; for status pages.
  std::uint64_t events_sent() const { return events_sent_; }
  /// The number of watchers that watchers_bytes_max has refused.
  std::uint64_t refusals() const { return refusals_; }
  /// Calls `visit(const Watcher&)` for each, by stream and id.
  template <typename Visit>
  void visit_watchers(Visit&& visit) const {
    for (const auto& [id, stream] : streams_) {
      for (const auto& [watch_id, watcher] : stream.watchers) visit(std::as_const(*watcher));
    }
  }
  /// Null if there is no such watcher.
  const Watcher* find(RequestId stream, std::int64_t id) const;
  /// Between turns: the watcher has been sent all its events before this revision, or they wait in an outbox.
  Revision first_unsent(const Watcher& watcher) const {
    return watcher.state == WatcherState::live ? std::max(watcher.next, live_revision_.next()) : watcher.next;
  }
  /// What was sent on the stream and not yet drained.   Requires: it is open.
  std::uint64_t undrained_bytes(RequestId stream) const { return undrained_bytes(streams_.find(stream)->second); }
  bool has_outbox(RequestId stream) const { return outboxes_.contains(stream); }
  void check_invariants() const;

 private:
  using Events = Batches::Events;
  struct Stream {
    RequestId id;
    std::int64_t credit = 0;
    absl::btree_map<std::int64_t, std::unique_ptr<Watcher>> watchers;
    std::int64_t next_watch_id = 0;
    std::vector<Watcher*> blocked;
    Instant progress_at = Instant::never();
    bool has_outbox = false;
    // Rebuilt: blocked.
    METASTORE_FIELDS(id, credit, watchers, next_watch_id, progress_at, has_outbox);
  };
  struct Survey {
    mvcc::RevisionPair next;
    Revision pinned;                  ///< The revision before, unless that was compacted.
    std::vector<LargeEvents> events;  ///< By Watcher::surveyed_as.
    METASTORE_FIELDS(next, pinned, events);
  };

  void create(Stream& stream, const CreateRequest& request, const mvcc::Store& store, const kv::Header& header,
              Instant now, std::vector<Response>& out);
  void erase(Stream& stream, Watcher& watcher);
  /// Marks the watcher for cancellation if the next event that it needs is compacted.
  void cancel_if_compacted(Watcher& watcher);

  /// Fills `slice_` with whole revisions from `begin` on, and returns the last of them. It ends before a large one.
  Revision cut_slice(const mvcc::Store& store, Revision begin);
  /// Offers one change to the watchers in `state`.
  void offer(const mvcc::Store& store, mvcc::Record record, WatcherState state);
  void send_batches(Revision end, const kv::Header& header, Revision current, std::vector<Response>& out);
  void send_batch(Stream& stream, Watcher& watcher, const kv::Header& header, Revision current,
                  std::vector<Response>& out);
  void catch_up(const mvcc::Store& store, const kv::Header& header, std::vector<Response>& out);
  void send_progress(const mvcc::Store& store, const kv::Header& header, Instant now, std::vector<Response>& out);
  void send(Stream& stream, const kv::Header& header, Revision revision, const Head& head, Events events,
            std::vector<Response>& out);

  bool is_free(const Stream& stream) const { return stream.credit > 0 && !stream.has_outbox && !is_paused_; }
  std::uint64_t undrained_bytes(const Stream& stream) const {
    return limits_.stream_credit_bytes - static_cast<std::uint64_t>(stream.credit);
  }
  /// Lets the stream continue, if it has the credit for that.
  void resume(Stream& stream);
  std::uint64_t fragment_bytes_max(const Watcher& watcher) const;

  /// Whether live watchers have not got the newest revision yet.
  bool is_behind() const { return live_survey_.has_value() || awaits_values_; }

  // Missing values, in hub_values.cc.
  static constexpr mvcc::Holder live_holder{mvcc::Holder::Kind::live_watchers};
  static constexpr mvcc::Holder lagging_holder{mvcc::Holder::Kind::lagging_watchers};
  /// Adds the records whose values watchers in `state` get with this change.
  void add_needed(const mvcc::Store& store, mvcc::Record record, WatcherState state,
                  std::vector<mvcc::Record>& needed) const;
  /// Returns the revision before the first one in the slice that needs a missing value, or `end` if none does.
  /// If the slice begins with such a revision, it holds the values of the whole slice.
  Revision end_before_missing(const mvcc::Store& store, Revision end, WatcherState state);

  // Large revisions, in hub_surveys.cc.
  static Survey survey_of(const mvcc::Store& store, Revision revision);
  void begin_lagging_survey(const mvcc::Store& store, Revision revision);
  LargeEvents& events_of(Survey& survey, Watcher& watcher);
  void run_surveys(const mvcc::Store& store, const kv::Header& header);
  /// Reads one slice for the watchers in `state`. Returns true once the revision is read.
  bool advance(Survey& survey, const mvcc::Store& store, WatcherState state);
  /// Takes the watchers out of the survey. Null stands for those that have gone.
  std::vector<Watcher*> release(const Survey& survey, WatcherState state);
  void finish(Survey survey, const kv::Header& header, Revision current, WatcherState state);
  void drop_surveys();
  void send_outboxes(const mvcc::Store& store, std::vector<Response>& out);
  std::uint64_t part_bytes() const { return std::min(limits_.range_chunk_bytes, limits_.stream_credit_bytes); }

  void become_lagging(Watcher& watcher);
  void become_blocked(Stream& stream, Watcher& watcher);
  static bool is_synced(const Watcher& watcher, Revision current);
  void on_loaded();

  const Limits limits_;
  const Duration progress_interval_;
  mvcc::Holds& holds_;
  Prng jitter_;
  absl::btree_map<RequestId, Stream> streams_;
  RangeIndex index_;
  absl::btree_map<std::pair<Revision, std::uint64_t>, Watcher*> lagging_;  ///< By (next, sequence).
  Batches batches_;
  std::vector<Watcher*> touched_;    ///< Watchers whose batches are not empty.
  std::vector<Watcher*> compacted_;  ///< Watchers whose cancellation is not sent yet.
  std::vector<RequestId> progress_asked_;
  Deadlines<RequestId> progress_;
  Revision live_revision_{1};
  Revision compact_revision_ = mvcc::never_compacted;
  std::uint64_t last_sequence_ = 0;
  std::size_t watcher_count_ = 0;
  std::uint64_t watchers_bytes_ = 0;  ///< The memory of all watchers.
  std::uint64_t events_sent_ = 0;
  std::uint64_t refusals_ = 0;
  std::vector<mvcc::Record> slice_;
  std::optional<Survey> live_survey_;
  std::optional<Survey> lagging_survey_;
  Outboxes outboxes_;
  bool is_paused_ = false;
  bool awaits_values_ = false;  ///< For live watchers.
  // Rebuilt: index_, lagging_. Of no use between turns: batches_, touched_, compacted_, slice_.
  METASTORE_FIELDS(jitter_, streams_, progress_asked_, progress_, live_revision_, compact_revision_, last_sequence_,
                   watcher_count_, watchers_bytes_, events_sent_, refusals_, live_survey_, lagging_survey_, outboxes_,
                   is_paused_, awaits_values_);
};

}  // namespace metastore::watch

#endif  // METASTORE_CORE_WATCH_HUB_H_
