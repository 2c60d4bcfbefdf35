// All watchers of one member: what each one watches, which events it has received, and what is sent when. The hub reads
// the store's history and never changes the store. It must not lose, repeat or reorder an event. A watcher whose client
// does not read costs only its position in the history.
//
// Many clients resume after the revision in a header. So a response with events has the last revision that it covers,
// which may be far below the store's. On a gRPC stream, so has the response that creates a watcher with past events.
// Other clients read only the first event of a response. So on a stream that takes bundles, a live watcher gets a
// response for each revision. All other watchers get a turn's events in one response.
//
// Lagging watchers share three passes over the history, because a pass for each would take quadratic time. One begins
// at the oldest watcher, and collects the others on its way. One begins at the newest, so that a short lag does not
// wait for a long one. The third one serves all positions in turn, so that no watcher waits long for its next events.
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
#include <array>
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
#include "core/watch/access.h"
#include "core/watch/bundler.h"
#include "core/watch/eager_progress.h"
#include "core/watch/outboxes.h"
#include "core/watch/request.h"
#include "core/watch/surveys.h"
#include "core/watch/watcher.h"

namespace metastore::watch {

struct ProgressOptions {
  Duration interval;
  bool is_eager = false;  ///< See EagerProgress.
};

class Hub {
 public:
  Hub(const Limits& limits, ProgressOptions progress, std::uint64_t seed, mvcc::Holds& holds, const Memory& memory,
      Scheduler& scheduler);

  void open(RequestId stream, std::uint64_t connection = 0, bool takes_bundles = false) {
    watchers_.open(stream, connection, takes_bundles);
  }
  void close(RequestId stream);
  /// The client has taken `bytes` of the data sent on the stream. Ignored if the stream is not open.
  void drained(RequestId stream, std::uint64_t bytes);
  /// The stream has got a grant.
  void produce(RequestId stream, const mvcc::Store& store, std::vector<Response>& out);
  /// Requires, for a cancellation: the watcher has no batch.
  void request(RequestId stream, const Request& request, const mvcc::Store& store, const kv::Header& header,
               Instant now, std::vector<Response>& out);
  /// See EagerProgress, for all three.
  void on_conflict_elsewhere() { eager_.on_conflict_elsewhere(); }
  void on_read(std::uint64_t connection) { eager_.on_read(connection); }
  void on_read_elsewhere(std::uint64_t round) { eager_.on_read_elsewhere(round); }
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

  /// Sends the events collected since the last flush, lets lagging watchers read some history, and answers
  /// progress requests. The streams of access().denied() get nothing, and must be closed at once.
  void flush(const mvcc::Store& store, const kv::Header& header, Instant now, std::vector<Response>& out);

  /// Whether flush() has more to do at once.
  bool has_more() const;

  /// The oldest revision that must stay pinned in the store.
  Revision pinned() const { return std::min({outboxes_.pinned(), surveys_.pinned(), watchers_.pinned()}); }
  void release_watchers_before(Revision revision) { watchers_.release_pins_before(revision); }
  /// Whether the next flush() may pin a revision before this one.
  bool may_pin_before(Revision revision) const {
    return limits_.watch_pinned_bytes_max > 0 && !touched_.empty() && collected_from_ <= revision;
  }
  std::vector<RequestId> streams_pinning_before(Revision revision) const { return outboxes_.pinning_before(revision); }
  /// Whether too many answers wait in outboxes, and this stream has one. It must then be closed.
  bool is_flooded(RequestId stream) const {
    return outboxes_.held_bytes() > limits_.admission_bytes_max && outboxes_.contains(stream);
  }

  /// When the next progress notification is due.
  Instant wake_at() const;
  Access& access() { return access_; }
  const Watchers& watchers() const { return watchers_; }
  std::uint64_t outboxes_bytes() const { return outboxes_.held_bytes(); }
  std::size_t slow_watcher_count() const { return watchers_.slow_count() + surveys_.lagging_count(); }
  /// The number of events sent since the start; for status pages.
  std::uint64_t events_sent() const { return events_sent_; }
  /// The number of watchers that were refused for their memory.
  std::uint64_t refusals() const { return refusals_; }
  /// Calls `visit(const Watcher&)` for each, by stream and id.
  template <typename Visit>
  void visit_watchers(Visit&& visit) const {
    for (const auto& [id, stream] : watchers_.streams()) {
      for (const auto& [watch_id, watcher] : stream.watchers) visit(std::as_const(*watcher));
    }
  }
  /// Between turns: the watcher has been sent all its events before this revision, or they wait in an outbox.
  Revision first_unsent(const Watcher& watcher) const {
    return watcher.state == WatcherState::live ? std::max(watcher.next, live_revision_.next()) : watcher.next;
  }
  /// What was sent on the stream and not yet drained.   Requires: it is open.
  std::uint64_t undrained_bytes(RequestId stream) const {
    return watchers_.streams().find(stream)->second.cursor.undrained_bytes;
  }
  bool has_outbox(RequestId stream) const { return outboxes_.contains(stream); }
  void check_invariants() const { watchers_.check_invariants(); }

 private:
  using Events = Batches::Events;
  static constexpr mvcc::Holder live_holder{mvcc::Holder::Kind::live_watchers};
  static constexpr mvcc::Holder oldest_pass{mvcc::Holder::Kind::lagging_watchers, 0};
  static constexpr mvcc::Holder newest_pass{mvcc::Holder::Kind::lagging_watchers, 1};
  static constexpr mvcc::Holder rotating_pass{mvcc::Holder::Kind::lagging_watchers, 2};
  /// The rotating pass is first, so that the watchers of one stream take turns in using its credit.
  static constexpr std::array<mvcc::Holder, 3> passes = {rotating_pass, oldest_pass, newest_pass};

  void create(Stream& stream, const CreateRequest& request, const mvcc::Store& store, const kv::Header& header,
              Instant now, std::vector<Response>& out);
  void resume(Stream& stream);
  void free_orphans();
  /// False if there is none.
  bool free_orphan();
  /// Fills `slice_` with whole revisions from `begin` on, and returns the last of them. It ends before a large one.
  Revision cut_slice(const mvcc::Store& store, Revision begin);
  void offer(const mvcc::Store& store, mvcc::Record record);
  void send_batches(const kv::Header& header, Revision current, std::vector<Response>& out);
  void send_bundle(Stream& stream, const kv::Header& header, Revision current, std::vector<Response>& out);
  void send_merged(Stream& stream, Watcher& watcher, const kv::Header& header, Revision current,
                   std::vector<Response>& out);
  /// Drops the batch of a live watcher, which reads those events from the history later.
  void block(Stream& stream, Watcher& watcher);
  /// Moves a live watcher past its batch. Returns the last revision that the batch covers.
  Revision advance(Watcher& watcher, Revision current) const;
  /// `revision` is that of the header.
  void send_batch(Stream& stream, Watcher& watcher, const kv::Header& header, Revision revision,
                  std::vector<Response>& out);
  /// Where the pass reads next. None if it has nothing to do now.
  std::optional<Revision> begin_of(mvcc::Holder pass) const;
  void catch_up(mvcc::Holder pass, const mvcc::Store& store, const kv::Header& header, std::vector<Response>& out);
  void send_progress(const mvcc::Store& store, const kv::Header& header, Instant now, std::vector<Response>& out);
  void answer_progress_requests(Revision current, const kv::Header& header, Instant now, std::vector<Response>& out);
  /// A notification is small, so it needs only the credit of its own stream.
  bool is_draining(const Stream& stream) const {
    return !stream.has_outbox && stream.cursor.undrained_bytes < scheduler_.window_bytes();
  }
  void send(Stream& stream, const kv::Header& header, Revision revision, const Head& head, Events events,
            std::vector<Response>& out);

  /// Whether live watchers have not got the newest revision yet.
  bool is_behind() const { return surveys_.has_live() || awaits_values_; }

  /// Returns whether live watchers need a missing value for the slice. It then holds all values that they need.
  bool hold_if_missing(const mvcc::Store& store);

  static bool is_synced(const Watcher& watcher, Revision current);
  void on_loaded() { watchers_.rebuild(); }

  const Limits limits_;
  const Duration progress_interval_;
  const bool is_eager_;
  mvcc::Holds& holds_;
  const Memory& memory_;
  Scheduler& scheduler_;
  Prng jitter_;
  Watchers watchers_;
  Outboxes outboxes_;
  Access access_;
  Surveys surveys_;
  Batches batches_;
  Bundler bundler_{batches_};
  std::vector<Stream*> bundled_;           ///< The streams with `touched` watchers.
  WatcherList<&Places::touched> touched_;  ///< Live watchers whose batches are not empty.
  Revision collected_from_;                ///< The first revision in their batches.
  std::vector<mvcc::Record> slice_;
  std::vector<RequestId> progress_asked_;
  Deadlines<RequestId> progress_;
  EagerProgress eager_;
  Revision live_revision_{1};
  Revision rotation_;  ///< The rotating pass serves the first position from here on.
  std::uint64_t events_sent_ = 0;
  std::uint64_t refusals_ = 0;
  std::uint64_t freed_ = 0;     ///< Orphans, since the last flush.
  bool awaits_values_ = false;  ///< For live watchers.
  // Of no use between turns: batches_, bundler_, bundled_, touched_, collected_from_, slice_.
  METASTORE_FIELDS(jitter_, watchers_, outboxes_, surveys_, progress_asked_, progress_, live_revision_, events_sent_,
                   refusals_, awaits_values_, eager_, rotation_, freed_, access_);
};

}  // namespace metastore::watch

#endif  // METASTORE_CORE_WATCH_HUB_H_
