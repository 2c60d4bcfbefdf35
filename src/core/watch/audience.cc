#include "core/watch/audience.h"

#include <algorithm>
#include <tuple>

namespace metastore::watch {

Audience::Audience(const mvcc::Store& store, std::span<const mvcc::Record> slice, Revision begin, Watchers& watchers)
    : store_(store), oldest_kept_(watchers.oldest_kept(store)) {
  // The sequence of its last watcher identifies a range.
  absl::btree_map<std::uint64_t, std::size_t> places;
  std::vector<const RangeIndex::Range*> ranges;
  changes_.reserve(slice.size());
  for (const mvcc::Record record : slice) {
    watchers.index().visit_ranges(record.key(), [&](const RangeIndex::Range& range) {
      const auto [place, is_new] = places.try_emplace(range.back()->sequence, groups_.size());
      if (is_new) {
        groups_.emplace_back();
        ranges.push_back(&range);
      }
      groups_[place->second].records.push_back(static_cast<std::uint32_t>(changes_.size()));
    });
    changes_.push_back({record, record.mod_revision()});
  }
  for (std::size_t i = 0; i < groups_.size(); ++i) {
    const std::vector<std::uint32_t>& records = groups_[i].records;
    const Revision last = changes_[records.back()].revision;
    for (Watcher* lagging : *ranges[i]) {
      if (lagging->state != WatcherState::lagging || lagging->next < begin || lagging->next > last) continue;
      const auto is_wanted = [&](std::uint32_t place) { return changes_[place].is_for(*lagging); };
      if (std::none_of(records.rbegin(), records.rend(), is_wanted)) continue;
      Stream* const stream = watchers.stream(lagging->stream);
      if (stream == nullptr) continue;
      watchers.is_free(*stream) ? groups_[i].watchers.push_back(lagging) : watchers.become_blocked(*stream, *lagging);
    }
  }
}

std::optional<Revision> Audience::add_needed(std::vector<mvcc::Record>& needed) const {
  std::vector<bool> is_sent(changes_.size());
  std::vector<bool> has_previous(changes_.size());
  for (const Group& group : groups_) {
    const bool wants_previous = std::ranges::any_of(group.watchers, &Watcher::prev_kv);
    for (const std::uint32_t place : group.records) {
      for (const Watcher* watcher : group.watchers) {
        if (!changes_[place].is_for(*watcher)) continue;
        is_sent[place] = true;
        if (watcher->prev_kv) has_previous[place] = true;
        if (watcher->prev_kv || !wants_previous) break;
      }
    }
  }
  std::optional<Revision> first_missing;
  for (std::size_t place = 0; place < changes_.size(); ++place) {
    if (!is_sent[place]) continue;
    const Change& change = changes_[place];
    for (const mvcc::Record record : {change.record, previous(change, has_previous[place])}) {
      if (record && needed.emplace_back(record).is_missing() && !first_missing) first_missing = change.revision;
    }
  }
  return first_missing;
}

void Audience::check(const Group& group, Watcher& watcher, Revision end, Access& access) const {
  if (access.permits_all(watcher)) return;
  for (const std::uint32_t place : group.records) {
    const Change& change = changes_[place];
    if (change.revision <= end && change.is_for(watcher)) access.on_event(watcher, change.record.key());
  }
}

Batch Audience::batch_for(const Group& group, const Watcher& watcher, Revision end, Batches& batches) {
  const auto filter = [](const Watcher& one) { return std::tie(one.next, one.no_put, one.no_delete, one.prev_kv); };
  if (last_group_ == &group && filter(*last_watcher_) == filter(watcher)) return last_batch_;
  last_group_ = &group;
  last_watcher_ = &watcher;
  last_batch_ = Batch::empty;
  for (const std::uint32_t place : group.records) {
    Change& change = changes_[place];
    if (change.revision > end) break;
    if (!change.is_for(watcher)) continue;
    std::optional<Batches::Offer>& event = change.events[watcher.prev_kv ? 1 : 0];
    if (!event.has_value())
      event = batches.offer(encode_event(store_, change.record, previous(change, watcher.prev_kv)),
                            change.record.mod_revision());
    batches.add(*event, last_batch_);
  }
  return last_batch_;
}

}  // namespace metastore::watch
