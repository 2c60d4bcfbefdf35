#include "core/watch/hub.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/base/overloaded.h"

namespace metastore::watch {
namespace {

constexpr std::int64_t no_watch = -1;
constexpr std::string_view required_revision_compacted = "etcdserver: mvcc: required revision has been compacted";
constexpr std::string_view range_is_empty = "mvcc: watcher range is empty";
constexpr std::string_view too_many_watchers =
    "metastore: too many watchers, or too long keys (--limits=watchers_bytes_max)";
constexpr std::string_view duplicate_id = "mvcc: duplicate watch ID provided on the WatchStream";

}  // namespace

Hub::Hub(const Limits& limits, Duration progress_interval, std::uint64_t seed, mvcc::Holds& holds)
    : limits_(limits),
      progress_interval_(progress_interval),
      holds_(holds),
      jitter_(seed, "watch progress"),
      outboxes_(holds) {}

void Hub::open(RequestId stream) {
  const auto [place, is_new] = streams_.try_emplace(stream);
  ASSERT(is_new);
  place->second.id = stream;
  place->second.credit = static_cast<std::int64_t>(limits_.stream_credit_bytes);
}

void Hub::close(RequestId id) {
  const auto found = streams_.find(id);
  if (found == streams_.end()) return;
  Stream& stream = found->second;
  for (Watcher* watcher : std::exchange(stream.blocked, {})) watcher->state = WatcherState::live;
  while (!stream.watchers.empty()) erase(stream, *stream.watchers.begin()->second);
  progress_.erase({stream.progress_at, id});
  outboxes_.close(id);
  streams_.erase(found);
}

void Hub::drained(RequestId id, std::uint64_t bytes) {
  const auto found = streams_.find(id);
  if (found == streams_.end()) return;
  Stream& stream = found->second;
  stream.credit += static_cast<std::int64_t>(bytes);
  resume(stream);
}

const Watcher* Hub::find(RequestId stream, std::int64_t id) const {
  const auto found = streams_.find(stream);
  if (found == streams_.end()) return nullptr;
  const auto watcher = found->second.watchers.find(id);
  return watcher == found->second.watchers.end() ? nullptr : watcher->second.get();
}

void Hub::pause(bool is_on) {
  is_paused_ = is_on;
  for (auto& [id, stream] : streams_) resume(stream);
}

void Hub::resume(Stream& stream) {
  if (is_free(stream)) {
    for (Watcher* watcher : std::exchange(stream.blocked, {})) become_lagging(*watcher);
  }
  // No other stream shares the parts of a large revision, so only two of them are under way.
  if (stream.has_outbox && stream.credit > 0 && undrained_bytes(stream) < 2 * part_bytes()) {
    outboxes_.make_ready(stream.id);
  }
}

void Hub::request(RequestId id, const Request& request, const mvcc::Store& store, const kv::Header& header, Instant now,
                  std::vector<Response>& out) {
  const auto found = streams_.find(id);
  if (found == streams_.end()) return;
  Stream& stream = found->second;
  const Overloaded execute{
      [](const Nothing&) {},
      [&](const CreateRequest& asked) { create(stream, asked, store, header, now, out); },
      [&](const CancelRequest& asked) {
        const auto watcher = stream.watchers.find(asked.watch_id);
        if (watcher == stream.watchers.end()) return;
        ASSERT(watcher->second->batch == Batch::empty);
        erase(stream, *watcher->second);
        send(stream, header, store.current_revision(), {.watch_id = asked.watch_id, .canceled = true}, {}, out);
      },
      [&](const ProgressRequest&) { progress_asked_.push_back(id); },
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
  send(streams_.find(id)->second, header, store.current_revision(),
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
  const std::uint64_t bytes_max = limits_.watchers_bytes_max / (watcher->held_bytes() > 65'536 ? 16 : 1);
  if (watchers_bytes_ + watcher->held_bytes() > bytes_max) {
    ++refusals_;
    return refuse(too_many_watchers);
  }
  watcher->id = request.watch_id;
  if (request.watch_id == 0) {
    while (stream.watchers.contains(stream.next_watch_id)) ++stream.next_watch_id;
    watcher->id = stream.next_watch_id++;
  }
  watcher->sequence = ++last_sequence_;
  watcher->no_put = request.no_put;
  watcher->no_delete = request.no_delete;
  watcher->prev_kv = request.prev_kv;
  watcher->fragment = request.fragment;
  watcher->progress_notify = request.progress_notify;
  watcher->next = request.start_revision == 0 ? current.next() : Revision(request.start_revision);

  Watcher& placed = *stream.watchers.emplace(watcher->id, std::move(watcher)).first->second;
  ++watcher_count_;
  watchers_bytes_ += placed.held_bytes();
  index_.insert(placed.range(), placed);
  send(stream, header, current, {.watch_id = placed.id, .created = true}, {}, out);
  if (placed.next <= current) become_lagging(placed);
  cancel_if_compacted(placed);
  if (placed.progress_notify && stream.progress_at == Instant::never()) {
    stream.progress_at = now + progress_interval_ + jitter_.between(Duration(), progress_interval_ / 10);
    progress_.emplace(stream.progress_at, stream.id);
  }
}

void Hub::erase(Stream& stream, Watcher& watcher) {
  if (watcher.state == WatcherState::lagging) lagging_.erase({watcher.next, watcher.sequence});
  if (watcher.state == WatcherState::blocked) std::erase(stream.blocked, &watcher);
  if (watcher.is_compacted) std::erase(compacted_, &watcher);
  if (watcher.batch != Batch::empty) std::erase(touched_, &watcher);
  index_.erase(watcher.range(), watcher);
  --watcher_count_;
  watchers_bytes_ -= watcher.held_bytes();
  stream.watchers.erase(watcher.id);
}

void Hub::on_applied(const mvcc::Store& store) {
  ASSERT(!is_behind());
  const Revision current = store.current_revision();
  if (current > live_revision_ && !index_.empty()) {
    ASSERT(current == live_revision_.next());
    if (cut_slice(store, current) < current) live_survey_ = survey_of(store, current);
    awaits_values_ = end_before_missing(store, current, WatcherState::live) < current;
    for (const mvcc::Record record : slice_) offer(store, record, WatcherState::live);
  }
  if (!is_behind()) live_revision_ = current;
  if (store.compact_revision() > compact_revision_) {
    compact_revision_ = store.compact_revision();
    for (const auto& [position, watcher] : lagging_) {
      if (position.first >= compact_revision_) break;
      cancel_if_compacted(*watcher);
    }
    for (auto& [id, stream] : streams_) {
      for (Watcher* watcher : stream.blocked) cancel_if_compacted(*watcher);
    }
  }
}

void Hub::on_replaced(const mvcc::Store& store) {
  ASSERT(touched_.empty());
  drop_surveys();
  awaits_values_ = false;
  ASSERT(store.current_revision() >= live_revision_);
  for (auto& [id, stream] : streams_) {
    for (auto& [watch_id, watcher] : stream.watchers) {
      if (watcher->state != WatcherState::live) continue;
      watcher->next = std::max(watcher->next, live_revision_.next());
      if (watcher->next <= store.current_revision()) become_lagging(*watcher);
    }
  }
  live_revision_ = store.current_revision();
  on_applied(store);
}

void Hub::cancel_if_compacted(Watcher& watcher) {
  if (watcher.is_compacted || watcher.next >= compact_revision_) return;
  watcher.is_compacted = true;
  compacted_.push_back(&watcher);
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
  store.history(begin, [&](mvcc::Record record) {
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
    bytes += event_size(record, previous_of(store, record, revision > store.compact_revision()));
    return true;
  });
  return end;
}

void Hub::offer(const mvcc::Store& store, mvcc::Record record, WatcherState state) {
  const Revision revision = record.mod_revision();
  std::optional<Batches::Offer> plain;
  std::optional<Batches::Offer> with_previous;
  index_.visit(record.key(), [&](Watcher& watcher) {
    if (watcher.state != state || !watcher.wants(record, revision)) return;
    // Only previous values can be missing, so watchers without prev_kv do not wait.
    if (watcher.prev_kv && awaits_values_) return;
    std::optional<Batches::Offer>& event = watcher.prev_kv ? with_previous : plain;
    if (!event.has_value()) {
      event = batches_.offer(
          encode_event(record, previous_of(store, record, watcher.prev_kv && revision > store.compact_revision())));
    }
    if (watcher.batch == Batch::empty) {
      touched_.push_back(&watcher);
      if (watcher.state == WatcherState::live) watcher.next = revision;
    }
    batches_.add(*event, watcher.batch);
  });
}

bool Hub::flush(const mvcc::Store& store, const kv::Header& header, Instant now, std::vector<Response>& out) {
  const Revision current = store.current_revision();
  ASSERT(live_revision_ == (is_behind() ? current.previous() : current));
  send_batches(live_revision_, header, current, out);
  run_surveys(store, header);
  for (Watcher* watcher : std::exchange(compacted_, {})) {
    Stream& stream = streams_.find(watcher->stream)->second;
    const std::int64_t id = watcher->id;
    watcher->is_compacted = false;
    erase(stream, *watcher);
    // For a compacted start, etcd sends only the compact revision, and a header with revision 0.
    send(stream, header, Revision(0), {.watch_id = id, .canceled = true, .compact_revision = compact_revision_}, {},
         out);
  }
  if (!is_behind() && !lagging_survey_.has_value()) catch_up(store, header, out);
  if (!is_paused_) send_outboxes(store, out);
  if (!is_behind()) send_progress(store, header, now, out);
  ASSERT(touched_.empty());
  batches_.clear();
  const bool can_catch_up = !lagging_.empty() && !awaits_values_ && !holds_.is_waiting(lagging_holder);
  return live_survey_.has_value() || lagging_survey_.has_value() || can_catch_up ||
         (outboxes_.has_ready() && !is_paused_);
}

void Hub::send_batches(Revision end, const kv::Header& header, Revision current, std::vector<Response>& out) {
  if (out.empty()) out.reserve(touched_.size());
  for (Watcher* watcher : touched_) {
    Stream& stream = streams_.find(watcher->stream)->second;
    if (!is_free(stream)) {
      watcher->batch = Batch::empty;
      become_blocked(stream, *watcher);
      continue;
    }
    send_batch(stream, *watcher, header, current, out);
    const bool has_newest = awaits_values_ && !watcher->prev_kv;
    if (watcher->state == WatcherState::live) watcher->next = (has_newest ? current : end).next();
  }
  touched_.clear();
}

void Hub::send_batch(Stream& stream, Watcher& watcher, const kv::Header& header, Revision current,
                     std::vector<Response>& out) {
  watcher.sent_in_interval = true;
  Events events = batches_.events_of(std::exchange(watcher.batch, Batch::empty));
  Head head{.watch_id = watcher.id};
  if (watcher.fragment) {
    std::size_t begin = 0;
    std::uint64_t size = 0;
    for (std::size_t i = 0; i < events.size(); ++i) {
      if (i > begin && size + batches_.size_of(events[i]) >= fragment_bytes_max(watcher)) {
        head.fragment = true;
        send(stream, header, current, head, events.subspan(begin, i - begin), out);
        begin = i;
        size = 0;
      }
      size += batches_.size_of(events[i]);
    }
    head.fragment = false;
    events = events.subspan(begin);
  }
  send(stream, header, current, head, events, out);
}

std::uint64_t Hub::fragment_bytes_max(const Watcher& watcher) const {
  // No client takes a larger message than reply_bytes_max, so that is split for all.
  constexpr std::uint64_t head_bytes = 128;
  return watcher.fragment ? limits_.request_bytes_max + limits_.receive_slack_bytes
                          : limits_.reply_bytes_max - head_bytes;
}

void Hub::catch_up(const mvcc::Store& store, const kv::Header& header, std::vector<Response>& out) {
  if (!lagging_.empty() && holds_.is_waiting(lagging_holder)) return;
  holds_.release(lagging_holder);
  if (lagging_.empty()) return;
  const Revision current = store.current_revision();
  const Revision begin = std::max(lagging_.begin()->first.first, store.compact_revision());
  Revision end = cut_slice(store, begin);
  if (end < begin && end < current) return begin_lagging_survey(store, begin);
  end = end_before_missing(store, end, WatcherState::lagging);
  if (holds_.is_waiting(lagging_holder)) return;
  while (!slice_.empty() && slice_.back().mod_revision() > end) slice_.pop_back();
  for (const mvcc::Record record : slice_) offer(store, record, WatcherState::lagging);

  std::vector<Watcher*> advanced;
  for (const auto& [position, watcher] : lagging_) {
    if (position.first > end && end < current) break;
    advanced.push_back(watcher);
  }
  send_batches(end, header, current, out);
  for (Watcher* watcher : advanced) {
    if (watcher->state != WatcherState::lagging) continue;
    lagging_.erase({watcher->next, watcher->sequence});
    watcher->next = end.next();
    if (end == current) {
      watcher->state = WatcherState::live;
    } else {
      lagging_.emplace(std::pair(watcher->next, watcher->sequence), watcher);
    }
  }
}

void Hub::send_progress(const mvcc::Store& store, const kv::Header& header, Instant now, std::vector<Response>& out) {
  const Revision current = store.current_revision();
  for (const RequestId id : std::exchange(progress_asked_, {})) {
    const auto found = streams_.find(id);
    if (found == streams_.end() || found->second.watchers.empty()) continue;
    Stream& stream = found->second;
    // A stream that does not drain gets no progress notifications.
    if (!is_free(stream)) continue;
    const bool all_synced = std::all_of(stream.watchers.begin(), stream.watchers.end(),
                                        [&](const auto& entry) { return is_synced(*entry.second, current); });
    if (all_synced) send(stream, header, current, {.watch_id = no_watch}, {}, out);
  }
  while (!progress_.empty() && progress_.begin()->first <= now) {
    Stream& stream = streams_.find(progress_.begin()->second)->second;
    progress_.erase(progress_.begin());
    for (auto& [id, watcher] : stream.watchers) {
      if (!watcher->progress_notify || std::exchange(watcher->sent_in_interval, false)) continue;
      if (is_free(stream) && is_synced(*watcher, current)) send(stream, header, current, {.watch_id = id}, {}, out);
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
  Response response{stream.id, 0, batches_.join(encode(header, revision, head), events, limits_.watch_response_bytes)};
  response.message_bytes = response.size_bytes();
  stream.credit -= static_cast<std::int64_t>(response.message_bytes);
  out.push_back(std::move(response));
}

void Hub::become_lagging(Watcher& watcher) {
  watcher.state = WatcherState::lagging;
  lagging_.emplace(std::pair(watcher.next, watcher.sequence), &watcher);
}

void Hub::become_blocked(Stream& stream, Watcher& watcher) {
  if (watcher.state == WatcherState::lagging) lagging_.erase({watcher.next, watcher.sequence});
  watcher.state = WatcherState::blocked;
  watcher.blocked_as = stream.blocked.empty() ? 0 : stream.blocked.back()->blocked_as + 1;
  stream.blocked.push_back(&watcher);
  cancel_if_compacted(watcher);
}

bool Hub::is_synced(const Watcher& watcher, Revision current) {
  return watcher.state == WatcherState::live && watcher.next <= current.next();
}

void Hub::on_loaded() {
  std::vector<Watcher*> all;
  for (auto& [id, stream] : streams_) {
    for (const auto& [watch_id, watcher] : stream.watchers) {
      all.push_back(watcher.get());
      if (watcher->state == WatcherState::lagging) become_lagging(*watcher);
      if (watcher->state == WatcherState::blocked) stream.blocked.push_back(watcher.get());
    }
    // These numbers are unique, so this is a total order.
    std::ranges::sort(stream.blocked, {}, &Watcher::blocked_as);
  }
  // The index keeps watchers of one range in the order of their creation, which is a total order.
  std::ranges::sort(all, {}, &Watcher::sequence);
  for (Watcher* watcher : all) index_.insert(watcher->range(), *watcher);
}

std::size_t Hub::slow_watcher_count() const {
  std::size_t count = lagging_.size() + (lagging_survey_.has_value() ? lagging_survey_->events.size() : 0);
  for (const auto& [id, stream] : streams_) count += stream.blocked.size();
  return count;
}

void Hub::check_invariants() const {
  index_.check_invariants();
  std::size_t count = 0;
  std::size_t lagging = 0;
  std::uint64_t bytes = 0;
  for (const auto& [id, stream] : streams_) {
    std::size_t blocked = 0;
    for (const auto& [watch_id, watcher] : stream.watchers) {
      ++count;
      bytes += watcher->held_bytes();
      ASSERT(watcher->batch == Batch::empty || watcher->state != WatcherState::blocked);
      if (watcher->state == WatcherState::blocked) ++blocked;
      if (watcher->state != WatcherState::lagging) continue;
      ++lagging;
      ASSERT(lagging_.contains({watcher->next, watcher->sequence}));
    }
    ASSERT(blocked == stream.blocked.size());
    ASSERT(blocked == 0 || !is_free(stream));
    ASSERT(stream.has_outbox == outboxes_.contains(id));
  }
  ASSERT(count == watcher_count_);
  ASSERT(bytes == watchers_bytes_);
  ASSERT(lagging == lagging_.size());
}

}  // namespace metastore::watch
