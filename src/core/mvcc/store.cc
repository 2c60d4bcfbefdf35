#include "core/mvcc/store.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <string>

#include "core/base/encoder.h"
#include "core/mvcc/hash.h"

namespace metastore::mvcc {

std::uint64_t resident_bytes(std::uint64_t key_bytes, std::uint64_t message_bytes, bool is_large, bool has_lease) {
  // A record has links, and a place in the history. A lease has a copy of each key.
  const std::uint64_t bytes = 48 + (is_large ? key_bytes + 80 : message_bytes) + (has_lease ? key_bytes + 56 : 0);
  // The arena rounds a long record up by at most an eighth, and the allocator a very long one by at most a quarter.
  return bytes + (bytes > 8'192 ? bytes / 4 : bytes > 1'024 ? bytes / 8 : 0);
}

std::uint64_t resident_bytes(Record record) {
  return resident_bytes(record.key().size(), record.size(), record.is_large(), record.lease() != LeaseId());
}

std::uint64_t deletion_bytes(std::uint64_t keys, std::uint64_t key_bytes) {
  // The tombstone and its row each have the key. The allocator rounds long keys up. For short keys, the lists of
  // the changes weigh more than that.
  return std::max(keys * 52 + key_bytes * 5 / 2, keys * 112);
}

Status<> Store::check_readable(Revision revision) const {
  if (revision > current_) return ErrorCode::future_revision;
  if (revision < compacted_) return ErrorCode::compacted;
  return Done{};
}

Record Store::newest_at(Record newest, Moment moment) const {
  const RevisionPair end = moment.end();
  const auto is_shown = [&](Record record) {
    return record.mod_revision() < end.main || (end.sub > 0 && record.revision() < end);
  };
  Record record = newest;
  while (record && !is_shown(record)) {
    // A far link is followed only if the moment does not show its target. Such a target cannot have been freed.
    const Record::Far far = record.far();
    record = far.target != nullptr && RevisionPair{far.main} >= end ? Record(far.target) : record.previous();
  }
  return record;
}

Record Store::get(BytesView key, Moment moment) const { return at(index_.newest(key), moment); }

std::uint64_t Store::count(const KeyRange& range, Moment moment) const {
  std::uint64_t budget = std::numeric_limits<std::uint64_t>::max();
  return count_some(range, moment, budget).keys;
}

KeyIndex::Count Store::count_some(const KeyRange& range, Moment moment, std::uint64_t& budget) const {
  if (range.is_single()) return {.keys = get(range.key, moment) ? 1u : 0u, .rest = {}};
  return index_.count(range, moment.revision(), budget, [&](Record newest) {
    // A key that is older than the moment, and still exists, needs no look at its earlier records.
    return (!newest.tombstone() && newest.create_revision() <= moment.revision()) || at(newest, moment);
  });
}

std::size_t Store::first_event(RevisionPair from) const {
  const auto is_earlier = [&](const Event& event) { return event.record.revision() < from; };
  // Watchers ask for the newest revision after each write, and each older record is a cache miss. So the search begins
  // at the end, with growing steps.
  std::ptrdiff_t last = 2;
  while (last < std::ssize(history_) && !is_earlier(*(history_.end() - last))) last *= 16;
  const auto begin = history_.end() - std::min(last, std::ssize(history_));
  return static_cast<std::size_t>(std::partition_point(begin, history_.end(), is_earlier) - history_.begin());
}

Status<> Store::compact(Revision revision) {
  ASSERT(!open_);
  if (revision <= compacted_) return ErrorCode::compacted;
  if (revision > current_) return ErrorCode::future_revision;
  compacted_ = revision;
  count_released();
  return Done{};
}

void Store::raise(Revision revision) {
  ASSERT(revision > current_);
  current_ = revision;
  ASSERT(compact(revision).ok());
}

void Store::count_released() {
  const std::size_t behind = first_event({compacted_.next()});
  if (behind == 0) return;
  const Revision last = history_[behind - 1].record.mod_revision();
  // An earlier compaction has passed it, and has counted all of it.
  if (last < freeing_) return;
  released_bytes_ = history_[behind - 1].released_bytes;
  // A raise also releases what a compaction at the last revision before it would retain.
  for (std::size_t i = last < compacted_ ? first_event({last}) : behind; i < behind; ++i) {
    const Record record = history_[i].record;
    const Record previous = record.previous();
    if (record.tombstone()) released_bytes_ += record.counted_bytes();
    if (previous && !previous.tombstone() && previous.mod_revision() == last)
      released_bytes_ += previous.counted_bytes();
  }
}

Revision Store::oldest_within(std::uint64_t bytes) const {
  if (unfreed_bytes() <= bytes) return never_compacted;
  const auto keeps_more = [&](const Event& event) { return event.released_bytes < released_bytes_ - bytes; };
  const auto oldest = std::partition_point(history_.begin(), history_.end(), keeps_more);
  return oldest == history_.end() ? compacted_ : std::min(compacted_, oldest->record.mod_revision());
}

bool Store::compact_some(std::size_t budget, Revision pinned) {
  ASSERT(pinned >= freeing_);
  if (const Revision target = std::min(compacted_, pinned); std::exchange(freeing_, target) != target) swept_ = 0;
  for (; swept_ < history_.size(); --budget) {
    Record record = history_[swept_].record;
    if (record.mod_revision() > freeing_) break;
    if (budget == 0) {
      released_memory_.on_freed(record.mod_revision().previous());
      return false;
    }
    const Record previous = record.previous();
    if (previous && previous.mod_revision() < freeing_) {
      record.forget_previous();
      free_record(previous);
    }
    if (record.mod_revision() == freeing_) {
      ++swept_;
    } else {
      history_.pop_front();
      if (record.tombstone()) erase_tombstone(record);
    }
  }
  released_memory_.on_freed(freeing_);
  return true;
}

void Store::recount_some(std::size_t budget) {
  if (!can_recount()) return;
  if (!recount_.has_value()) {
    recount_ = {freeing_, {}};
    has_freed_ = false;
  }
  std::optional<BytesView> rest;
  std::size_t looked_at = 0;
  const auto recount = [&](Record newest, const KeyIndex::Position& position) {
    if (looked_at++ >= budget) {
      rest = newest.key();
      return false;
    }
    if (newest.older_bytes() == 0) return true;
    Record oldest = newest;
    for (; oldest.previous(); ++looked_at) {
      const Record::Far far = oldest.far();
      oldest = far.target != nullptr && far.main > freeing_ ? Record(far.target) : oldest.previous();
    }
    index_.recount(position, oldest);
    return true;
  };
  index_.visit_changed(KeyRange::from(recount_->next_key), counted_.previous(), recount);
  if (rest.has_value()) {
    recount_->next_key = *rest;
  } else {
    counted_ = recount_->freed;
    recount_.reset();
  }
}

void Store::erase_tombstone(Record tombstone) {
  const KeyIndex::Position position = index_.lower_bound(tombstone.key());
  Record newer = index_.newest(position, tombstone.key());
  if (newer == tombstone) {
    index_.erase(position);
  } else {
    const Revision revision = tombstone.mod_revision();
    for (;;) {
      const Record::Far far = newer.far();
      const Record next = far.target != nullptr && far.main > revision ? Record(far.target) : newer.previous();
      if (next == tombstone) break;
      newer = next;
    }
    newer.forget_previous();
  }
  free_record(tombstone);
}

void Store::free_record(Record record) {
  ++freed_records_;
  has_freed_ = true;
  freed_bytes_ += record.counted_bytes();
  const RevisionPair revision = record.revision();
  if (revision.main <= saved_) {
    freed_.push_back(revision);
  } else {
    // The record is freed without ever having been saved.
    const auto first = std::partition_point(unsaved_.begin(), unsaved_.end(),
                                            [&](const Unsaved& unsaved) { return unsaved.main < revision.main; });
    ASSERT(first[revision.sub].record == record);
    first[revision.sub].record = Record();
  }
  free(record);
}

Record Store::allocate(RecordFields fields, Record previous) {
  Bytes message;
  if (values_.is_large(fields.value)) {
    message = encode(fields);
    fields = outline_of(fields, message.view());
  }
  const Record record =
      Record::write(arena_.allocate(Record::allocation_size(fields, previous)), fields, previous, compacted_);
  records_bytes_ +=
      mvcc::resident_bytes(fields.key.size(), record.size(), record.is_large(), fields.lease != LeaseId());
  if (record.is_large()) values_.add(record, std::move(message));
  return record;
}

void Store::free(Record record) {
  records_bytes_ -= mvcc::resident_bytes(record);
  if (record.is_large()) values_.erase(record);
  arena_.free(record.data(), record.allocation_size());
}

std::uint64_t Store::encoded_bytes() const { return base_bytes + written_bytes_ - released_bytes_; }

std::uint64_t Store::hash_if_compacted_at(Revision compacted) const {
  std::string state;
  Encoder encoder(state);
  encoder.tagged(current_);
  encoder.tagged(compacted);
  encoder.u64(live_hash_);
  return hash_of(state);
}

MemoryUse Store::memory() const {
  return {arena_.held_bytes() + values_.cached_bytes() + values_.lent_bytes(),
          index_.memory_bytes() + values_.index_bytes(), history_.size() * sizeof(Event)};
}

void Store::discard() {
  ASSERT(!open_);
  const auto renew = [](auto& part, auto... arguments) {
    std::destroy_at(&part);
    std::construct_at(&part, arguments...);
  };
  take_changes([](Record) {}, [](RevisionPair) {});
  renew(history_);
  renew(released_memory_);
  renew(index_);
  renew(values_, values_.residence());
  renew(arena_);
  records_bytes_ = swept_ = 0;
}

}  // namespace metastore::mvcc
