#include "core/mvcc/hash.h"
#include "core/mvcc/store.h"

namespace metastore::mvcc {

bool Restoration::read(RevisionPair revision, BytesView message, RecordFields& fields) const {
  if (!parse(message, fields) || fields.mod.main != revision.main || revision.sub < 0) return false;
  fields.mod = revision;
  fields.tombstone = fields.version == 0;
  if (revision.main <= Revision(1) || (fields.tombstone && !fields.value.empty())) return false;
  const Values& values = store_.values_;
  if (values.residence().has_disk && values.is_large(fields.value)) fields = outline_of(fields, message);
  return true;
}

bool Restoration::add(RevisionPair revision, bool tombstone, BytesView message) {
  RecordFields fields;
  if (!read(revision, message, fields) || tombstone != fields.tombstone || !add(fields)) return false;
  store_.values_.keep_copy(revision, message);
  return true;
}

bool Restoration::add(RevisionPair revision, BytesView message, Digest digest) {
  if (!store_.values_.residence().has_disk) return false;
  RecordFields fields;
  if (!read(revision, message, fields) || fields.tombstone || digest.size <= message.size()) return false;
  if (!fields.value.empty() || fields.digest.size > 0) return false;
  fields.digest = digest;
  return add(fields);
}

bool Restoration::add(const RecordFields& fields) {
  const RevisionPair revision = fields.mod;
  if (revision <= last_) return false;

  if (transaction_.has_value() && last_.main != revision.main) end_revision();
  if (!transaction_.has_value()) {
    store_.current_ = revision.main.previous();
    transaction_.emplace(store_);
  }
  last_ = revision;
  has_leases_ = has_leases_ || fields.lease != LeaseId();
  const KeyIndex::Position position = store_.index_.lower_bound_from_end(fields.key);
  const Record newest = store_.index_.newest(position, fields.key);
  // Records in between may have been compacted.
  transaction_->next_sub_ = revision.sub;
  transaction_->place(transaction_->append(fields, newest), !newest, position);
  return true;
}

bool Restoration::settle(RevisionPair revision, BytesView message) {
  RecordFields fields;
  if (!read(revision, message, fields) || fields.version <= 0 || last_ != RevisionPair{}) return false;

  const KeyIndex::Position position = store_.index_.lower_bound_from_end(fields.key);
  if (store_.index_.newest(position, fields.key)) return false;
  has_leases_ = has_leases_ || fields.lease != LeaseId();
  const Record record = store_.allocate(fields, Record());
  store_.values_.keep_copy(revision, message);
  store_.index_.insert(position, record);
  store_.written_bytes_ += record.counted_bytes();
  store_.live_hash_ += hash_of(record);
  ++store_.live_keys_;
  store_.live_key_bytes_ += fields.key.size();
  return true;
}

void Restoration::end_revision() {
  transaction_->commit();
  transaction_.reset();
  // The records are saved already.
  store_.unsaved_.clear();
  store_.saved_ = store_.current_;
  constexpr std::size_t records_at_once = 64;
  if (store_.current_ < compacted_ && store_.history_.size() >= records_at_once)
    ASSERT(store_.compact(store_.current_).ok() && store_.compact_some(SIZE_MAX));
}

bool Restoration::finish(Revision current, Revision compacted) {
  if (transaction_.has_value()) end_revision();
  if (current < store_.current_ || compacted > current) return false;
  store_.current_ = current;
  // Records that the compaction releases must still be erased from the engine.
  store_.saved_ = current;
  store_.unsaved_bytes_ = 0;
  if (compacted == never_compacted) return true;
  return store_.compact(compacted).ok() && store_.compact_some(static_cast<std::size_t>(-1));
}

}  // namespace metastore::mvcc
