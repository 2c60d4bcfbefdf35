#include <algorithm>
#include <vector>

#include "core/mvcc/hash.h"
#include "core/mvcc/store.h"

namespace metastore::mvcc {

/// Recomputes from the record chains what the store updates incrementally.
void Store::check_invariants() const {
  ASSERT(freeing_ <= compacted_);
  ASSERT(compacted_ <= current_);
  index_.check_invariants();
  values_.check_invariants();
  const RevisionPair oldest_in_history =
      history_.empty() ? RevisionPair{current_.next()} : history_.front().record.revision();
  const bool swept = is_compacted();
  std::vector<Record> recent;
  std::uint64_t retained_bytes = 0;
  std::uint64_t held_bytes = 0;
  std::uint64_t allocated_bytes = 0;
  std::uint64_t live_hash = 0;
  std::uint64_t live_keys = 0;
  Sums sums;
  std::size_t keys = 0;
  index_.visit(KeyRange::all(), [&](Record newest, const KeyIndex::Position&) {
    // The sums of a prefix are the difference of two such figures.
    ASSERT(++keys % 7 != 0 || !is_counted() || index_.sums_before(newest.key()) == sums);
    if (const Record live = at(newest, current_)) {
      live_hash += hash_of(live);
      ++live_keys;
    }
    Record newer;
    for (Record record = newest; record; newer = record, record = record.previous()) {
      const bool superseded = newer && newer.mod_revision() <= compacted_;
      const bool retained = record.mod_revision() >= compacted_ || (!record.tombstone() && !superseded);
      ASSERT(retained || !swept);
      ASSERT(!newer || (newer.key() == record.key() && newer.revision() > record.revision()));
      ASSERT(!newer || newer.ordinal() == record.ordinal() + 1);
      ASSERT(record.mod_revision() <= current_ || open_);
      if (record.mod_revision() <= current_) {
        held_bytes += record.counted_bytes();
        if (retained) retained_bytes += record.counted_bytes();
      }
      const auto bytes = static_cast<std::int64_t>(record.counted_bytes());
      sums += newer || record.tombstone() ? Sums{0, 0, bytes} : Sums{1, bytes, 0};
      allocated_bytes += record.allocation_size();
      if (record.revision() >= oldest_in_history) recent.push_back(record);
    }
    return true;
  });
  ASSERT(retained_bytes == written_bytes_ - released_bytes_);
  ASSERT(held_bytes == written_bytes_ - freed_bytes_);
  ASSERT(allocated_bytes == arena_.used_bytes());
  ASSERT(live_hash == live_hash_);
  ASSERT(live_keys == live_keys_);
  const Sums uncounted = index_.sums() - sums;
  ASSERT(uncounted == Sums{.history_bytes = is_counted() ? 0 : std::max<std::int64_t>(uncounted.history_bytes, 0)});

  // Revisions are unique, so this is a total order.
  std::sort(recent.begin(), recent.end(), [](Record a, Record b) { return a.revision() < b.revision(); });
  ASSERT(std::equal(recent.begin(), recent.end(), history_.begin(), history_.end(),
                    [](Record record, const Event& event) { return record == event.record; }));
}

}  // namespace metastore::mvcc
