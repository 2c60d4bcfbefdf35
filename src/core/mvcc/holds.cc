#include "core/mvcc/holds.h"

#include <algorithm>

#include "core/base/assert.h"

namespace metastore::mvcc {

std::uint64_t Fetch::bytes() const {
  std::uint64_t sum = 0;
  for (const Wanted& record : records) sum += record.digest.size;
  return sum;
}

bool is_any_missing(std::span<const Record> records) { return std::ranges::any_of(records, &Record::is_missing); }

Holds::Room Holds::room_of(Holder holder) {
  return holder.kind < Holder::Kind::read ? own_room : holder.kind < Holder::Kind::answer ? light_room : bulk_room;
}

void Holds::hold(Holder holder, const Values& values, std::span<const Record> records, Revision since) {
  if (records.empty()) return;
  Hold& hold = holds_[holder];
  ASSERT(hold.fetch == 0);
  if (since != unpinned && hold.since == unpinned) floors_.emplace(hold.since = since, holder);
  std::vector<Bookmark> missing;
  for (Record record : records) {
    if (!record.is_large()) continue;
    if (record.is_missing()) {
      missing.push_back(values.bookmark(record));
    } else {
      hold.revisions.push_back(values.bookmark(record));
      record.add_holders(1);
    }
  }
  if (missing.empty()) return;
  // Equal revisions are equal records, so this is a total order.
  std::ranges::sort(missing, std::less<RevisionPair>());
  missing.erase(std::ranges::unique(missing, std::equal_to<RevisionPair>()).begin(), missing.end());
  std::vector<Wanted> wanted;
  wanted.reserve(missing.size());
  for (const Bookmark& bookmark : missing) wanted.push_back({bookmark, bookmark.record.digest()});

  // A holder that waits for room takes none. Otherwise holders could wait for each other.
  const Room room = room_of(holder);
  taken_bytes_[room] -= std::exchange(hold.fetched_bytes, 0);
  hold.fetch = ++last_fetch_;
  const bool is_bulk = room == bulk_room || (room == own_room && holder.kind > Holder::Kind::live_watchers);
  queued_[room].emplace(hold.fetch, Order{holder, {hold.fetch, is_bulk, std::move(wanted)}, std::move(missing)});
}

void Holds::erase(Holder holder) {
  const auto found = holds_.find(holder);
  if (found == holds_.end()) return;
  const Hold& hold = found->second;
  released_.append_range(hold.revisions);
  floors_.erase({hold.since, holder});
  taken_bytes_[room_of(holder)] -= hold.fetched_bytes;
  queued_[room_of(holder)].erase(hold.fetch);
  holds_.erase(found);
}

void Holds::leave_room(Holder holder) {
  if (const auto found = holds_.find(holder); found != holds_.end())
    taken_bytes_[room_of(holder)] -= std::exchange(found->second.fetched_bytes, 0);
}

void Holds::release_all(Values& values) {
  while (!holds_.empty()) erase(holds_.begin()->first);
  give_back(values);
}

bool Holds::is_waiting(Holder holder) const {
  const auto found = holds_.find(holder);
  return found != holds_.end() && found->second.fetch != 0;
}

std::span<const Bookmark> Holds::held_by(Holder holder) const {
  const auto found = holds_.find(holder);
  return found == holds_.end() ? std::span<const Bookmark>() : found->second.revisions;
}

void Holds::give_back(Values& values) {
  for (const Bookmark& bookmark : std::exchange(released_, {})) values.release(bookmark);
}

std::vector<Record> Holds::recount(const Values& values) const {
  std::vector<Record> unread;
  const auto count = [&](const Bookmark& bookmark) {
    Record record = values.follow(bookmark);
    if (!record) return;
    if (record.is_missing() && !record.is_held()) unread.push_back(record);
    record.add_holders(1);
  };
  for (const auto& [holder, hold] : holds_) std::ranges::for_each(hold.revisions, count);
  std::ranges::for_each(released_, count);
  return unread;
}

void Holds::begin_fetches(std::vector<Fetch>& out) {
  for (const Room room : {own_room, light_room, bulk_room}) {
    Orders& queue = queued_[room];
    while (!queue.empty() && (room == own_room || taken_bytes_[room] == 0 || taken_bytes_[room] < room_bytes_)) {
      taken_bytes_[room] += out.emplace_back(queue.begin()->second.fetch).bytes();
      under_way_.insert(queue.extract(queue.begin()));
    }
  }
}

const Fetch* Holds::find(std::uint64_t fetch) const {
  const auto found = under_way_.find(fetch);
  return found == under_way_.end() ? nullptr : &found->second.fetch;
}

bool Holds::is_awaited(std::uint64_t fetch) const {
  const auto found = holds_.find(under_way_.find(fetch)->second.holder);
  return found != holds_.end() && found->second.fetch == fetch;
}

std::vector<Record> Holds::records_of(std::uint64_t fetch, const Values& values) const {
  const std::vector<Bookmark>& bookmarks = under_way_.find(fetch)->second.bookmarks;
  std::vector<Record> records;
  records.reserve(bookmarks.size());
  for (const Bookmark& bookmark : bookmarks) records.push_back(values.follow(bookmark));
  return records;
}

std::optional<Holder> Holds::end_fetch(std::uint64_t fetch, bool has_succeeded) {
  const bool is_used = has_succeeded && is_awaited(fetch);
  const Order order = std::move(under_way_.extract(fetch).mapped());
  if (!is_used) {
    taken_bytes_[room_of(order.holder)] -= order.fetch.bytes();
    return std::nullopt;
  }
  Hold& hold = holds_.find(order.holder)->second;
  hold.fetch = 0;
  hold.fetched_bytes = order.fetch.bytes();
  fetched_bytes_ += hold.fetched_bytes;
  return order.holder;
}

void Holds::repeat_fetches() {
  for (auto& [id, order] : std::exchange(under_way_, {})) {
    const Room room = room_of(order.holder);
    taken_bytes_[room] -= order.fetch.bytes();
    queued_[room].emplace(id, std::move(order));
  }
}

}  // namespace metastore::mvcc
