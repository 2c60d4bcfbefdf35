#include "core/mvcc/hash.h"
#include "core/mvcc/store.h"

namespace metastore::mvcc {

Transaction::Transaction(Store& store) : store_(store), released_bytes_(store.next_released_bytes_) {
  ASSERT(!store_.open_);
  store_.open_ = true;
}

Transaction::~Transaction() {
  if (open_) roll_back();
}

Transaction::Change Transaction::put(BytesView key, BytesView value, LeaseId lease) {
  const KeyIndex::Position position = store_.index_.lower_bound(key);
  const Record newest = store_.index_.newest(position, key);
  const bool exists = newest && !newest.tombstone();
  RecordFields fields;
  fields.key = key;
  fields.create_revision = exists ? newest.create_revision() : revision();
  fields.version = exists ? newest.version() + 1 : 1;
  fields.value = value;
  fields.lease = lease;
  const Record record = append(fields, newest);
  place(record, !newest, position);
  return {record, exists ? newest : Record()};
}

void Transaction::place(Record record, bool is_new, const KeyIndex::Position& position) {
  if (is_new) {
    store_.index_.insert(position, record);
  } else {
    store_.index_.replace(position, record);
  }
}

void Transaction::append_tombstone(Record newest, const KeyIndex::Position& position) {
  RecordFields fields;
  fields.key = newest.key();
  fields.tombstone = true;
  store_.index_.replace(position, append(fields, newest));
}

Record Transaction::append(RecordFields fields, Record previous) {
  ASSERT(open_);
  fields.mod = {revision(), next_sub_++};
  const Record record = store_.allocate(fields, previous);

  const std::uint64_t bytes = record.counted_bytes();
  written_bytes_ += bytes;
  if (previous && !previous.tombstone()) {
    live_hash_ -= hash_of(previous);
    --live_keys_;
    live_key_bytes_ -= fields.key.size();
    // A compaction retains everything written at its own revision. Only a later compaction releases it.
    (previous.mod_revision() < revision() ? released_bytes_ : released_later_bytes_) += previous.counted_bytes();
    released_memory_ += resident_bytes(previous);
  }
  if (record.tombstone()) {
    released_later_bytes_ += bytes;
    released_memory_ += resident_bytes(record);
  } else {
    live_hash_ += hash_of(record);
    ++live_keys_;
    live_key_bytes_ += fields.key.size();
  }
  store_.history_.push_back({record, released_bytes_});
  ++appended_;
  return record;
}

void Transaction::commit() {
  ASSERT(open_);
  if (changed()) {
    const Revision main = revision();
    store_.current_ = main;
    store_.written_bytes_ += written_bytes_;
    store_.live_hash_ += live_hash_;
    store_.live_keys_ += live_keys_;
    store_.live_key_bytes_ += live_key_bytes_;
    store_.next_released_bytes_ = released_bytes_ + released_later_bytes_;
    store_.released_memory_.add(main, released_memory_);
    const auto first = store_.history_.end() - static_cast<std::ptrdiff_t>(appended_);
    for (auto event = first; event != store_.history_.end(); ++event) store_.unsaved_.push_back({main, event->record});
    store_.unsaved_bytes_ += written_bytes_;
  }
  open_ = store_.open_ = false;
}

void Transaction::roll_back() {
  for (; appended_ > 0; --appended_) {
    const Record record = store_.history_.back().record;
    const KeyIndex::Position position = store_.index_.lower_bound(record.key());
    ASSERT(store_.index_.newest(position, record.key()) == record);
    if (const Record previous = record.previous()) {
      store_.index_.replace(position, previous);
    } else {
      store_.index_.erase(position);
    }
    store_.history_.pop_back();
    store_.free(record);
  }
  open_ = store_.open_ = false;
}

}  // namespace metastore::mvcc
