#include "core/watch/hub.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/base/overloaded.h"
#include "core/watch/audience.h"

namespace metastore::watch {
namespace {

constexpr std::int64_t no_watch = -1;
constexpr std::string_view required_revision_compacted = "etcdserver: mvcc: required revision has been compacted";
constexpr std::string_view range_is_empty = "mvcc: watcher range is empty";
constexpr std::string_view duplicate_id = "mvcc: duplicate watch ID provided on the WatchStream";

/// Whether the watcher lacks an event that has already happened. If its filters have dropped `looks` changes, the
/// answer is yes, which is the safe one.
bool is_owed_events(const Watcher& watcher, const mvcc::Store& store, std::uint64_t looks) {
  const Revision current = store.current_revision();
  if (watcher.next > current) return false;
  bool is_owed = watcher.next < store.compact_revision();
  const auto search = [&](mvcc::Record record, const mvcc::KeyIndex::Position&) {
    for (; !is_owed && record && record.mod_revision() >= watcher.next; record = record.previous()) {
      const Revision revision = record.mod_revision();
      is_owed = looks-- == 0 || (revision <= current && watcher.wants(record, revision));
    }
    return !is_owed;
  };
  store.index().visit_changed(watcher.range(), watcher.next.previous(), search);
  return is_owed;
}

}  // namespace

Hub::Hub(const Limits& limits, ProgressOptions progress, std::uint64_t seed, mvcc::Holds& holds, const Memory& memory,
         Scheduler& scheduler)
    : limits_(limits),
      progress_interval_(progress.interval),
      is_eager_(progress.is_eager),
      holds_(holds),
      memory_(memory),
      scheduler_(scheduler),
      jitter_(seed, "watch progress"),
      watchers_(scheduler, limits.watch_pinned_bytes_max > 0),
      outboxes_(holds),
      surveys_(limits_, watchers_, outboxes_, access_) {}

void Hub::close(RequestId id) {
  Stream* const stream = watchers_.stream(id);
  if (stream == nullptr) return;
  progress_.erase({stream->progress_at, id});
  eager_.close(*stream);
  outboxes_.close(id);
  access_.close(id);
  watchers_.close(*stream);
  free_orphans();
}

void Hub::free_orphans() {
  while (freed_ < limits_.watchers_freed_a_step && free_orphan()) ++freed_;
}

bool Hub::free_orphan() {
  Watcher* const orphan = watchers_.orphan();
  if (orphan == nullptr) return false;
  if (orphan->batch != Batch::empty) touched_.erase(orphan);
  watchers_.erase(*orphan);
  return true;
}

void Hub::drained(RequestId id, std::uint64_t bytes) {
  Stream* const stream = watchers_.stream(id);
  if (stream == nullptr) return;
  stream->cursor.on_drained(bytes);
  resume(*stream);
}

void Hub::resume(Stream& stream) {
  watchers_.resume(stream);
  // A client that does not read must not take the room of other fetches.
  if (stream.has_outbox && !scheduler_.has_credit(stream.cursor)) outboxes_.release_values(stream.id);
}

void Hub::produce(RequestId id, const mvcc::Store& store, std::vector<Response>& out) {
  Stream& stream = *watchers_.stream(id);
  if (stream.has_outbox) {
    std::optional<Response> part = outboxes_.take(id, store, scheduler_.grant_bytes());
    if (!part.has_value()) return;
    scheduler_.on_sent(stream.cursor, part->size_bytes());
    scheduler_.charge(stream.cursor.connection, part->size_bytes());
    stream.has_outbox = outboxes_.contains(id);
    out.push_back(*std::move(part));
  }
  resume(stream);
}

void Hub::request(RequestId id, const Request& request, const mvcc::Store& store, const kv::Header& header, Instant now,
                  std::vector<Response>& out) {
  if (watchers_.stream(id) == nullptr) return;
  Stream& stream = *watchers_.stream(id);
  const Overloaded execute{
      [](const Nothing&) {},
      [&](const CreateRequest& asked) { create(stream, asked, store, header, now, out); },
      [&](const CancelRequest& asked) {
        const auto watcher = stream.watchers.find(asked.watch_id);
        if (watcher == stream.watchers.end()) return;
        ASSERT(watcher->second->batch == Batch::empty);
        watchers_.erase(*watcher->second);
        send(stream, header, store.current_revision(), {.watch_id = asked.watch_id, .canceled = true}, {}, out);
      },
      [&](const ProgressRequest&) {
        progress_asked_.push_back(id);
        if (is_eager_) eager_.on_request(stream, now);
      },
  };
  visit(execute, request);
}

void Hub::deny(RequestId id, ErrorCode error, const mvcc::Store& store, const kv::Header& header,
               std::vector<Response>& out) {
  // Clients compare the reason with the text that grpc-go prints for the status.
  const std::string code = error == ErrorCode::permission_denied    ? "PermissionDenied"
                           : error == ErrorCode::invalid_auth_token ? "Unauthenticated"
                                                                    : "InvalidArgument";
  const std::string reason = "rpc error: code = " + code + " desc = " + std::string(text(error));
  send(*watchers_.stream(id), header, store.current_revision(),
       {.watch_id = no_watch, .created = true, .canceled = true, .cancel_reason = reason}, {}, out);
}

void Hub::create(Stream& stream, const CreateRequest& request, const mvcc::Store& store, const kv::Header& header,
                 Instant now, std::vector<Response>& out) {
  const Revision current = store.current_revision();
  const auto refuse = [&](std::string_view reason) {
    send(stream, header, current, {.watch_id = no_watch, .created = true, .canceled = true, .cancel_reason = reason},
         {}, out);
  };
  auto watcher = std::make_unique<Watcher>();
  watcher->stream = stream.id;
  watcher->key = request.range().key;
  watcher->range_end = request.range_end;
  const mvcc::KeyRange range = watcher->range();
  if (request.start_revision < 0) return refuse(required_revision_compacted);
  if (!range.is_single() && !range.is_open() && range.end <= range.key) return refuse(range_is_empty);
  if (request.watch_id != 0 && stream.watchers.contains(request.watch_id)) return refuse(duplicate_id);
  // A few watchers of huge keys must not take the room of millions of others.
  const std::uint64_t bytes_max = memory_.budget(Use::watchers) / (watcher->held_bytes() > 65'536 ? 16 : 1);
  while (watchers_.held_bytes() + watcher->held_bytes() > bytes_max) {
    if (free_orphan()) continue;
    ++refusals_;
    return refuse("metastore: too many watchers, or too long keys (" + flag_of(memory_.limit(Use::watchers)) + ")");
  }
  watcher->id = request.watch_id;
  if (request.watch_id == 0) {
    while (stream.watchers.contains(stream.next_watch_id)) ++stream.next_watch_id;
    watcher->id = stream.next_watch_id++;
  }
  watcher->no_put = request.no_put;
  watcher->no_delete = request.no_delete;
  watcher->prev_kv = request.prev_kv;
  watcher->fragment = request.fragment;
  watcher->progress_notify = request.progress_notify;
  watcher->next = request.start_revision == 0 ? current.next() : Revision(request.start_revision);

  Watcher& placed = watchers_.add(stream, std::move(watcher));
  // Revision 1 has no event, and a header without a revision would mean "from now on".
  const bool is_owed = stream.takes_bundles && is_owed_events(placed, store, limits_.watch_catch_up_records);
  const Revision covered = is_owed ? std::max(placed.next.previous(), Revision(1)) : current;
  send(stream, header, covered, {.watch_id = placed.id, .created = true}, {}, out);
  if (placed.next <= current) watchers_.become_lagging(placed);
  watchers_.cancel_if_compacted(placed);
  if (placed.progress_notify && stream.progress_at == Instant::never()) {
    stream.progress_at = now + progress_interval_ + jitter_.between(Duration(), progress_interval_ / 10);
    progress_.emplace(stream.progress_at, stream.id);
  }
}

void Hub::on_applied(const mvcc::Store& store) {
  ASSERT(!is_behind());
  const Revision current = store.current_revision();
  if (current > live_revision_ && !watchers_.index().empty()) {
    ASSERT((current == live_revision_.next() || current == store.compact_revision()));
    if (cut_slice(store, current) < current) surveys_.begin_live(store);
    awaits_values_ = hold_if_missing(store);
    for (const mvcc::Record record : slice_) offer(store, record);
  }
  if (!is_behind()) live_revision_ = current;
  watchers_.on_compacted(store.compact_revision());
}

void Hub::on_replaced(const mvcc::Store& store) {
  ASSERT(touched_.empty());
  watchers_.release_pins_before(mvcc::unpinned);
  surveys_.drop();
  awaits_values_ = false;
  ASSERT(store.current_revision() >= live_revision_);
  for (const auto& [id, stream] : watchers_.streams()) {
    for (const auto& [watch_id, watcher] : stream.watchers) {
      if (watcher->state != WatcherState::live) continue;
      watcher->next = std::max(watcher->next, live_revision_.next());
      if (watcher->next <= store.current_revision()) watchers_.become_lagging(*watcher);
    }
  }
  live_revision_ = store.current_revision();
  on_applied(store);
}

Revision Hub::cut_slice(const mvcc::Store& store, Revision begin) {
  slice_.clear();
  Revision end = store.current_revision();
  std::uint64_t bytes = 0;
  // Where the last revision begins in the slice.
  std::size_t records_before = 0;
  std::uint64_t bytes_before = 0;
  const auto is_full = [&](std::size_t records_left_out, std::uint64_t bytes_left_out) {
    return slice_.size() - records_left_out >= limits_.watch_catch_up_records ||
           bytes - bytes_left_out >= limits_.watch_response_bytes;
  };
  const Revision oldest_kept = watchers_.oldest_kept(store);
  ASSERT(begin >= oldest_kept);
  store.unfreed_history({begin}, [&](mvcc::Record record) {
    const Revision revision = record.mod_revision();
    // A slice ends between two revisions, because events of one revision are never sent apart.
    if (!slice_.empty() && revision > slice_.back().mod_revision()) {
      records_before = slice_.size();
      bytes_before = bytes;
      if (is_full(0, 0)) end = revision.previous();
    } else if (!slice_.empty() && is_full(records_before, bytes_before)) {
      slice_.resize(records_before);
      end = revision.previous();
    }
    if (revision > end) return false;
    slice_.push_back(record);
    bytes += event_size(record, previous_of(store, record, revision > oldest_kept));
    return true;
  });
  return end;
}

bool Hub::wants_previous(BytesView key) const {
  bool is_wanted = false;
  watchers_.index().visit(key, [&](const Watcher& watcher) { is_wanted = is_wanted || watcher.prev_kv; });
  return is_wanted;
}

bool Hub::hold_if_missing(const mvcc::Store& store) {
  if (!store.values().has_missing()) return false;
  const Revision revision = store.current_revision();
  std::vector<mvcc::Record> needed;
  for (const mvcc::Record record : slice_) {
    const mvcc::Record previous = previous_of(store, record, revision > store.compact_revision());
    if (!record.is_large() && !(previous && previous.is_large())) continue;
    bool is_sent = false;
    bool has_previous = false;
    watchers_.index().visit(record.key(), [&](const Watcher& watcher) {
      if (watcher.state != WatcherState::live || !watcher.wants(record, revision)) return;
      is_sent = true;
      has_previous = has_previous || watcher.prev_kv;
    });
    if (is_sent) needed.push_back(record);
    if (has_previous && previous) needed.push_back(previous);
  }
  if (!mvcc::is_any_missing(needed)) return false;
  holds_.hold(live_holder, store.values(), needed);
  return true;
}

void Hub::go_on(const mvcc::Store& store) {
  if (!awaits_values_ || holds_.is_waiting(live_holder)) return;
  awaits_values_ = false;
  holds_.release(live_holder);
  on_applied(store);
}

void Hub::offer(const mvcc::Store& store, mvcc::Record record) {
  const Revision revision = record.mod_revision();
  std::optional<Batches::Offer> plain;
  std::optional<Batches::Offer> with_previous;
  const bool has_users = access_.is_on();
  watchers_.index().visit(record.key(), [&](Watcher& watcher) {
    if (watcher.state != WatcherState::live || !watcher.wants(record, revision)) return;
    // Only previous values can be missing, so watchers without prev_kv do not wait.
    if (watcher.prev_kv && awaits_values_) return;
    if (has_users) access_.on_event(watcher, record.key());
    std::optional<Batches::Offer>& event = watcher.prev_kv ? with_previous : plain;
    if (!event.has_value()) {
      event = batches_.offer(
          encode_event(store, record,
                       previous_of(store, record, watcher.prev_kv && revision > store.compact_revision())),
          revision);
    }
    if (watcher.batch == Batch::empty) {
      if (touched_.empty()) collected_from_ = revision;
      touched_.push_back(&watcher);
      watcher.next = revision;
    }
    batches_.add(*event, watcher.batch);
  });
}

void Hub::flush(const mvcc::Store& store, const kv::Header& header, Instant now, std::vector<Response>& out) {
  const Revision current = store.current_revision();
  ASSERT(live_revision_ == (is_behind() ? current.previous() : current));
  free_orphans();
  freed_ = 0;
  if (!touched_.empty()) send_batches(header, current, out);
  events_sent_ += surveys_.run(store, header);
  if (!is_behind()) live_revision_ = current;
  for (Watcher* watcher : watchers_.take_compacted()) {
    Stream* const stream = watchers_.stream(watcher->stream);
    const std::int64_t id = watcher->id;
    watcher->is_compacted = false;
    watchers_.erase(*watcher);
    if (stream == nullptr) continue;
    // For a compacted start, etcd sends only the compact revision, and a header with revision 0.
    send(*stream, header, Revision(0), {.watch_id = id, .canceled = true, .compact_revision = store.compact_revision()},
         {}, out);
  }
  for (const mvcc::Holder pass : passes) catch_up(pass, store, header, out);
  if (!is_behind()) send_progress(store, header, now, out);
  ASSERT(touched_.empty());
  batches_.clear();
  if (access_.denied().empty()) return;
  std::erase_if(out, [this](const Response& response) { return access_.denied().contains(response.stream); });
}

bool Hub::has_more() const {
  return surveys_.has_live() || surveys_.lagging_count() > 0 || watchers_.orphan() != nullptr ||
         std::ranges::any_of(passes, [this](mvcc::Holder pass) { return begin_of(pass).has_value(); });
}

void Hub::send_batches(const kv::Header& header, Revision current, std::vector<Response>& out) {
  if (out.empty()) out.reserve(touched_.size());
  for (Watcher* watcher : touched_) {
    Stream* const stream = watchers_.stream(watcher->stream);
    if (stream == nullptr) {
      watcher->batch = Batch::empty;
      watcher->next = mvcc::unpinned;  // It wants no later event.
    } else if (stream->takes_bundles) {
      if (stream->touched.empty()) bundled_.push_back(stream);
      stream->touched.push_back(watcher);
    } else {
      send_merged(*stream, *watcher, header, current, out);
    }
  }
  for (Stream* stream : bundled_) {
    std::uint64_t responses = 0;
    for (const Watcher* watcher : stream->touched) responses += batches_.totals_of(watcher->batch).revisions;
    if (responses <= limits_.watch_responses_a_step) {
      send_bundle(*stream, header, current, out);
    } else {
      for (Watcher* watcher : stream->touched) send_merged(*stream, *watcher, header, current, out);
    }
    stream->touched.clear();
  }
  touched_.clear();
  bundled_.clear();
  bundler_.clear();
}

/// Live events pass like a reply of their size if their client has taken the earlier ones, also on a full connection.
/// Unlike a reply, they have no open call that is charged for their first bytes.
static bool has_credit(const Scheduler& scheduler, const Cursor& cursor, std::uint64_t bytes, const Limits& limits) {
  return scheduler.has_credit_for_events(cursor) ||
         (cursor.undrained_bytes <= credit_step_bytes(limits) &&
          small_answer_bytes + bytes < scheduler.reply_bytes_max(cursor.connection));
}

void Hub::send_bundle(Stream& stream, const kv::Header& header, Revision current, std::vector<Response>& out) {
  Cursor planned = stream.cursor;
  for (Watcher* watcher : stream.touched) {
    if (stream.has_outbox || !has_credit(scheduler_, planned, batches_.totals_of(watcher->batch).bytes, limits_)) break;
    events_sent_ += batches_.events_of(watcher->batch).size();
    planned.undrained_bytes +=
        bundler_.add({watcher->id, std::exchange(watcher->batch, Batch::empty), fragment_bytes_max(*watcher, limits_)});
    watcher->sent_in_interval = true;
    advance(*watcher, current);
  }
  if (planned.undrained_bytes > stream.cursor.undrained_bytes) {
    Bundler::Bundle bundle = bundler_.take(stream.id, header);
    scheduler_.on_sent(stream.cursor, bundle.response.message_bytes, bundle.shared_bytes);
    out.push_back(std::move(bundle.response));
  }
  for (Watcher* watcher : stream.touched) {
    if (watcher->batch != Batch::empty) block(stream, *watcher);
  }
}

void Hub::send_merged(Stream& stream, Watcher& watcher, const kv::Header& header, Revision current,
                      std::vector<Response>& out) {
  if (stream.has_outbox || !has_credit(scheduler_, stream.cursor, batches_.totals_of(watcher.batch).bytes, limits_))
    return block(stream, watcher);
  const Revision covered = advance(watcher, current);
  send_batch(stream, watcher, header, covered, out);
}

void Hub::block(Stream& stream, Watcher& watcher) {
  watcher.batch = Batch::empty;
  watchers_.become_blocked(stream, watcher);
}

Revision Hub::advance(Watcher& watcher, Revision current) const {
  const bool has_newest = awaits_values_ && !watcher.prev_kv;
  const Revision covered = has_newest ? current : live_revision_;
  watcher.next = covered.next();
  return covered;
}

void Hub::send_batch(Stream& stream, Watcher& watcher, const kv::Header& header, Revision revision,
                     std::vector<Response>& out) {
  watcher.sent_in_interval = true;
  for (Events left = batches_.events_of(std::exchange(watcher.batch, Batch::empty)); !left.empty();) {
    const Events events =
        watcher.fragment ? batches_.take_fragment(left, fragment_bytes_max(watcher, limits_)) : std::exchange(left, {});
    send(stream, header, revision, {.watch_id = watcher.id, .fragment = !left.empty()}, events, out);
  }
}

std::optional<Revision> Hub::begin_of(mvcc::Holder pass) const {
  const auto& lagging = watchers_.lagging();
  if (lagging.empty() || is_behind() || surveys_.lagging_count() > 0 || holds_.is_waiting(pass)) return std::nullopt;
  if (!scheduler_.has_room()) return std::nullopt;
  const Revision oldest = lagging.begin()->second->next;
  const Revision newest = lagging.rbegin()->second->next;
  if (pass == oldest_pass) return oldest;
  if (oldest == newest) return std::nullopt;
  if (pass == newest_pass) return newest;
  const auto first_from = [&](Revision revision) { return lagging.lower_bound({revision, 0})->second->next; };
  if (first_from(oldest.next()) == newest) return std::nullopt;
  return rotation_ > newest ? oldest : first_from(rotation_);
}

void Hub::catch_up(mvcc::Holder pass, const mvcc::Store& store, const kv::Header& header, std::vector<Response>& out) {
  if (watchers_.lagging().empty() || (!holds_.is_waiting(pass) && !is_behind())) holds_.release(pass);
  const std::optional<Revision> due = begin_of(pass);
  if (!due.has_value()) return;
  const Revision current = store.current_revision();
  const Revision begin = *due;
  if (pass == rotating_pass) rotation_ = begin;
  // Watchers that any pass has just served are at `last` + 1. The rotation must not follow them.
  const auto pass_over = [&](Revision last) {
    if (begin <= rotation_) rotation_ = std::max(rotation_, last.next().next());
  };
  Revision end = cut_slice(store, begin);
  // The other watchers of this pass would not have needed it yet.
  scheduler_.report({watchers_.lagging().lower_bound({begin, 0})->second->stream, slice_.size() * Work::key_bytes});
  if (end < begin && end < current) {
    pass_over(begin);
    return surveys_.begin_lagging(store, begin);
  }
  Audience audience(store, slice_, begin, watchers_);
  std::vector<mvcc::Record> needed;
  if (const auto missing = store.values().has_missing() ? audience.add_needed(needed) : std::nullopt) {
    if (*missing == slice_.front().mod_revision()) return holds_.hold(pass, store.values(), needed);
    end = missing->previous();
  }
  for (const Audience::Group& group : audience.groups()) {
    for (Watcher* lagging : group.watchers) {
      // Earlier watchers may have used up the credit.
      Stream& stream = *watchers_.stream(lagging->stream);
      if (!watchers_.is_free(stream)) {
        watchers_.become_blocked(stream, *lagging);
        continue;
      }
      audience.check(group, *lagging, end, access_);
      lagging->batch = audience.batch_for(group, *lagging, end, batches_);
      if (lagging->batch != Batch::empty) send_batch(stream, *lagging, header, end, out);
    }
  }
  pass_over(end);
  for (Watcher* watcher : watchers_.take_lagging(begin, end < current ? end : mvcc::unpinned)) {
    watcher->next = end.next();
    if (end == current) {
      watchers_.become_live(*watcher);
    } else {
      watchers_.become_lagging(*watcher);
    }
  }
}

Instant Hub::wake_at() const {
  if (awaits_values_) return Instant::never();
  return std::min(eager_.wake_at(), progress_.empty() ? Instant::never() : progress_.begin()->first);
}

void Hub::answer_progress_requests(Revision current, const kv::Header& header, Instant now,
                                   std::vector<Response>& out) {
  eager_.take_due(now, current, progress_asked_);
  for (const RequestId id : std::exchange(progress_asked_, {})) {
    Stream* const stream = watchers_.stream(id);
    if (stream == nullptr) continue;
    const auto is_up_to_date = [&](const auto& entry) { return is_synced(*entry.second, current); };
    const bool has_watchers = !stream->watchers.empty();
    const bool must_wait =
        has_watchers && (!is_draining(*stream) || !std::ranges::all_of(stream->watchers, is_up_to_date));
    if (has_watchers && !must_wait) send(*stream, header, current, {.watch_id = no_watch}, {}, out);
    if (!is_eager_) continue;
    if (must_wait) {
      eager_.keep(*stream, now);
    } else {
      eager_.on_told(*stream, current);
    }
  }
}

void Hub::send_progress(const mvcc::Store& store, const kv::Header& header, Instant now, std::vector<Response>& out) {
  const Revision current = store.current_revision();
  answer_progress_requests(current, header, now, out);
  while (!progress_.empty() && progress_.begin()->first <= now) {
    Stream& stream = *watchers_.stream(progress_.begin()->second);
    progress_.erase(progress_.begin());
    for (auto& [id, watcher] : stream.watchers) {
      if (!watcher->progress_notify || std::exchange(watcher->sent_in_interval, false)) continue;
      if (is_draining(stream) && is_synced(*watcher, current)) send(stream, header, current, {.watch_id = id}, {}, out);
    }
    stream.progress_at = now + progress_interval_ + jitter_.between(Duration(), progress_interval_ / 10);
    progress_.emplace(stream.progress_at, stream.id);
  }
}

void Hub::send(Stream& stream, const kv::Header& header, Revision revision, const Head& head, Events events,
               std::vector<Response>& out) {
  if (stream.has_outbox) {
    ASSERT(events.empty());
    return outboxes_.add(stream.id, encode(header, revision, head));
  }
  events_sent_ += events.size();
  const std::uint64_t shared_before = batches_.shared_bytes();
  auto [parts, hash] = batches_.join(encode(header, revision, head), events, limits_.watch_response_bytes);
  Response response{stream.id, 0, std::move(parts), hash};
  response.message_bytes = response.size_bytes();
  scheduler_.on_sent(stream.cursor, response.message_bytes, batches_.shared_bytes() - shared_before);
  out.push_back(std::move(response));
}

bool Hub::is_synced(const Watcher& watcher, Revision current) {
  return watcher.state == WatcherState::live && watcher.next <= current.next();
}

}  // namespace metastore::watch
