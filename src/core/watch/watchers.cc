#include "core/watch/watchers.h"

#include "core/base/assert.h"

namespace metastore::watch {

void Watchers::open(RequestId id, std::uint64_t connection, bool takes_bundles) {
  ASSERT(streams_.try_emplace(id, Stream{.id = id, .cursor = {connection}, .takes_bundles = takes_bundles}).second);
}

void Watchers::close(Stream& stream) {
  const RequestId id = stream.id;
  scheduler_.withdraw(stream.cursor);
  if (!stream.watchers.empty()) ASSERT(closed_.try_emplace(id, std::move(stream)).second);
  streams_.erase(id);
}

Watcher* Watchers::orphan() const {
  // The newest one is at the end of its lists, where it leaves no hole.
  return closed_.empty() ? nullptr : closed_.rbegin()->second.watchers.rbegin()->second.get();
}

Stream* Watchers::stream(RequestId id) {
  const auto found = streams_.find(id);
  return found == streams_.end() ? nullptr : &found->second;
}

void Watchers::resume(Stream& stream) {
  if (is_free(stream)) {
    for (Watcher* watcher : std::exchange(stream.blocked, {})) become_lagging(*watcher);
  } else if (stream.has_outbox || !stream.blocked.empty()) {
    scheduler_.ask(stream.cursor, {Grant::Of::watch, stream.id});
  }
}

Watcher& Watchers::add(Stream& stream, std::unique_ptr<Watcher> watcher) {
  Watcher& placed = *stream.watchers.emplace(watcher->id, std::move(watcher)).first->second;
  placed.sequence = ++last_sequence_;
  ++watcher_count_;
  watchers_bytes_ += placed.held_bytes();
  index_.insert(placed.range(), placed);
  return placed;
}

std::vector<Watcher*> Watchers::take_lagging(Revision first, Revision last) {
  std::vector<Watcher*> taken;
  const auto begin = lagging_.lower_bound({first, 0});
  auto end = begin;
  for (; end != lagging_.end() && end->first.first <= last; ++end) taken.push_back(end->second);
  lagging_.erase(begin, end);
  return taken;
}

void Watchers::on_compacted(Revision revision) {
  if (revision <= compact_revision_) return;
  compact_revision_ = revision;
  for (const auto& [position, watcher] : lagging_) {
    if (position.first >= compact_revision_) break;
    cancel_if_compacted(*watcher);
  }
  for (auto& [id, stream] : streams_) {
    for (Watcher* watcher : stream.blocked) cancel_if_compacted(*watcher);
  }
}

void Watchers::erase(Watcher& watcher) {
  const auto closed = closed_.find(watcher.stream);
  Stream& stream = closed != closed_.end() ? closed->second : *this->stream(watcher.stream);
  if (watcher.state == WatcherState::lagging) lagging_.erase({watcher.next, watcher.sequence});
  if (watcher.state == WatcherState::blocked) stream.blocked.erase(&watcher);
  if (watcher.is_compacted) compacted_.erase(&watcher);
  unpin(watcher);
  index_.erase(watcher.range(), watcher);
  --watcher_count_;
  watchers_bytes_ -= watcher.held_bytes();
  stream.watchers.erase(stream.watchers.find(watcher.id));
  if (closed != closed_.end() && stream.watchers.empty()) closed_.erase(closed);
}

Watcher* Watchers::find(RequestId stream, std::int64_t id) const {
  const auto& streams = closed_.contains(stream) ? closed_ : streams_;
  const auto found = streams.find(stream);
  if (found == streams.end()) return nullptr;
  const auto watcher = found->second.watchers.find(id);
  return watcher == found->second.watchers.end() ? nullptr : watcher->second.get();
}

void Watchers::pin(Watcher& watcher) {
  unpin(watcher);
  // Its next event may come with the previous value.
  watcher.pinned = watcher.next.previous();
  pins_.emplace(std::pair(watcher.pinned, watcher.sequence), &watcher);
}

void Watchers::unpin(Watcher& watcher) {
  if (watcher.pinned != mvcc::unpinned) pins_.erase({std::exchange(watcher.pinned, mvcc::unpinned), watcher.sequence});
}

void Watchers::release_pins_before(Revision revision) {
  while (pinned() < revision) {
    Watcher& watcher = *pins_.begin()->second;
    unpin(watcher);
    // A survey has its own pin, and looks again at its end.
    if (watcher.state != WatcherState::surveyed) cancel_if_compacted(watcher);
  }
}

void Watchers::become_live(Watcher& watcher) {
  watcher.state = WatcherState::live;
  unpin(watcher);
}

void Watchers::become_lagging(Watcher& watcher) {
  if (watcher.pinned != mvcc::unpinned) pin(watcher);
  watcher.state = WatcherState::lagging;
  lagging_.emplace(std::pair(watcher.next, watcher.sequence), &watcher);
}

void Watchers::become_blocked(Stream& stream, Watcher& watcher) {
  if (watcher.state == WatcherState::lagging) lagging_.erase({watcher.next, watcher.sequence});
  if (watcher.pinned != mvcc::unpinned || (may_pin_ && watcher.state == WatcherState::live)) pin(watcher);
  watcher.state = WatcherState::blocked;
  watcher.blocked_as = stream.blocked.empty() ? 0 : stream.blocked.back()->blocked_as + 1;
  stream.blocked.push_back(&watcher);
  scheduler_.ask(stream.cursor, {Grant::Of::watch, stream.id});
  cancel_if_compacted(watcher);
}

void Watchers::cancel_if_compacted(Watcher& watcher) {
  if (watcher.is_compacted || watcher.next >= compact_revision_) return;
  if (watcher.pinned != mvcc::unpinned) return;
  watcher.is_compacted = true;
  compacted_.push_back(&watcher);
}

void Watchers::rebuild() {
  std::vector<Watcher*> all;
  const auto rebuild_stream = [&](Stream& stream) {
    std::vector<Watcher*> blocked;
    for (const auto& [watch_id, watcher] : stream.watchers) {
      all.push_back(watcher.get());
      if (watcher->pinned != mvcc::unpinned) pin(*watcher);
      if (watcher->state == WatcherState::lagging) become_lagging(*watcher);
      if (watcher->state == WatcherState::blocked) blocked.push_back(watcher.get());
    }
    // These numbers are unique, so this is a total order.
    std::ranges::sort(blocked, {}, &Watcher::blocked_as);
    for (Watcher* watcher : blocked) stream.blocked.push_back(watcher);
  };
  for (auto& [id, stream] : streams_) rebuild_stream(stream);
  for (auto& [id, stream] : closed_) rebuild_stream(stream);
  // The index keeps watchers of one range in the order of their creation, which is a total order.
  std::ranges::sort(all, {}, &Watcher::sequence);
  for (Watcher* watcher : all) index_.insert(watcher->range(), *watcher);
}

std::size_t Watchers::slow_count() const {
  std::size_t count = lagging_.size();
  for (const auto& [id, stream] : streams_) count += stream.blocked.size();
  return count;
}

void Watchers::check_invariants() const {
  index_.check_invariants();
  std::size_t count = 0;
  std::size_t lagging = 0;
  std::uint64_t bytes = 0;
  const auto check = [&](const Stream& stream) {
    std::size_t blocked = 0;
    for (const auto& [watch_id, watcher] : stream.watchers) {
      ++count;
      bytes += watcher->held_bytes();
      ASSERT(watcher->batch == Batch::empty || watcher->state != WatcherState::blocked);
      if (watcher->state == WatcherState::blocked) ++blocked;
      ASSERT(watcher->pinned == mvcc::unpinned ||
             (watcher->state != WatcherState::live && watcher->pinned == watcher->next.previous()));
      if (watcher->state != WatcherState::lagging) continue;
      ++lagging;
      ASSERT(lagging_.contains({watcher->next, watcher->sequence}));
    }
    ASSERT(blocked == stream.blocked.size());
  };
  for (const auto& [id, stream] : closed_) check(stream);
  for (const auto& [id, stream] : streams_) {
    check(stream);
    ASSERT(stream.blocked.empty() || stream.has_outbox || stream.cursor.undrained_bytes > 0 ||
           scheduler_.is_queued(stream.cursor));
  }
  ASSERT(count == watcher_count_);
  ASSERT(bytes == watchers_bytes_);
  ASSERT(lagging == lagging_.size());
}

absl::btree_map<RequestId, StreamLag> Watchers::lags(std::size_t limit) const {
  absl::btree_map<RequestId, StreamLag> lags;
  const auto note = [&](const Watcher* watcher) {
    if (closed_.contains(watcher->stream)) return;
    StreamLag& lag = lags[watcher->stream];
    ++lag.slow_watchers;
    if (lag.last == nullptr || watcher->next < lag.last->next) lag.last = watcher;
  };
  std::size_t left = limit;
  for (auto lagging = lagging_.begin(); lagging != lagging_.end() && left > 0; ++lagging, --left) note(lagging->second);
  left = limit;
  for (const auto& [id, stream] : streams_) {
    for (auto one = stream.blocked.begin(); one != stream.blocked.end() && left > 0; ++one, --left) note(*one);
    if (lags.size() < limit) lags.try_emplace(id);
  }
  for (auto& [id, lag] : lags) lag.watchers = streams_.find(id)->second.watchers.size();
  return lags;
}

}  // namespace metastore::watch
