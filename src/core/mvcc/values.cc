#include "core/mvcc/values.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/mvcc/hash.h"

namespace metastore::mvcc {

void Values::add(Record record, Bytes message) {
  const RevisionPair revision = record.revision();
  if (message.empty()) watermark_ = std::max(watermark_, RevisionPair{revision.main, revision.sub + 1});
  (message.empty() ? missing_bytes_ : cached_bytes_) += record.size();
  record.point_to(message.data());
  records_.emplace_hint(records_.end(), revision, Large{record, std::move(message)});
}

void Values::erase(Record record) {
  const RevisionPair revision = record.revision();
  (record.is_missing() ? missing_bytes_ : lent_.erase(revision) > 0 ? lent_bytes_ : cached_bytes_) -= record.size();
  records_.erase(revision);
  copies_.erase(revision);
}

Record Values::find(RevisionPair revision) const {
  const auto found = records_.find(revision);
  return found == records_.end() ? Record() : found->second.record;
}

const Bytes& Values::share(Record record) const {
  ASSERT(!record.is_missing());
  return records_.find(record.revision())->second.message;
}

bool Values::can_drop(Revision revision) const {
  return cached_bytes_ > 0 && records_.lower_bound(watermark_)->first.main <= revision;
}

void Values::drop_oldest(const Holds& holds) {
  Records::value_type& oldest = *records_.lower_bound(watermark_);
  watermark_ = {oldest.first.main, oldest.first.sub + 1};
  cached_bytes_ -= oldest.second.message.size();
  if (!holds.contains(oldest.first)) return drop(oldest);
  lent_.insert(oldest.first);
  lent_bytes_ += oldest.second.message.size();
}

void Values::drop(Records::value_type& large) {
  Bytes message = std::exchange(large.second.message, {});
  large.second.record.point_to(nullptr);
  missing_bytes_ += message.size();
  if (residence_.keeps_copies) copies_[large.first] = std::move(message);
}

std::vector<Record> Values::below_watermark(std::uint64_t bytes, std::uint64_t first_bytes) const {
  std::vector<Record> records;
  std::uint64_t sum = 0;
  for (auto large = records_.lower_bound(watermark_); large != records_.begin();) {
    const Record record = (--large)->second.record;
    sum += record.size();
    if (sum > (records.empty() ? first_bytes : bytes)) break;
    records.push_back(record);
  }
  return records;
}

void Values::cache_lent() {
  auto large = records_.lower_bound(watermark_);
  while (large != records_.begin() && lent_.erase((--large)->first) > 0) {
    watermark_ = large->first;
    lent_bytes_ -= large->second.message.size();
    cached_bytes_ += large->second.message.size();
  }
}

void Values::lend(Record record, Bytes message) {
  ASSERT(record.is_missing());
  ASSERT(message.size() == record.size());
  missing_bytes_ -= message.size();
  lent_bytes_ += message.size();
  const RevisionPair revision = record.revision();
  lent_.insert(revision);
  record.point_to(message.data());
  records_.find(revision)->second.message = std::move(message);
}

void Values::take_back(RevisionPair revision) {
  if (lent_.erase(revision) == 0) return;
  Records::value_type& large = *records_.find(revision);
  lent_bytes_ -= large.second.message.size();
  drop(large);
}

void Values::keep_copy(RevisionPair revision, BytesView message) {
  const Record record = residence_.keeps_copies ? find(revision) : Record();
  if (record && record.is_missing()) copies_[revision] = Bytes::copy_of(message);
}

BytesView Values::recall(Record record) const {
  if (!record.is_missing()) return record.encoded();
  const auto copy = copies_.find(record.revision());
  ASSERT(copy != copies_.end());
  return copy->second.view();
}

BytesView Values::recall_value(Record record) const {
  RecordFields fields;
  ASSERT(parse(recall(record), fields));
  return fields.value;
}

void Values::on_loaded() {
  for (Records::value_type& large : records_) {
    if (large.first >= watermark_) break;
    cached_bytes_ -= large.second.message.size();
    if (lent_.contains(large.first)) {
      lent_bytes_ += large.second.message.size();
    } else {
      drop(large);
    }
  }
}

void Values::check_invariants() const {
  std::uint64_t cached = 0;
  std::uint64_t lent = 0;
  std::uint64_t missing = 0;
  for (const auto& [revision, large] : records_) {
    const Record record = large.record;
    ASSERT(record.revision() == revision);
    ASSERT(record.is_missing() == (revision < watermark_ && !lent_.contains(revision)));
    ASSERT(record.is_missing() || hash_of(record.encoded(), revision, false) == record.digest().hash);
    (record.is_missing() ? missing : revision < watermark_ ? lent : cached) += record.size();
  }
  ASSERT(cached == cached_bytes_);
  ASSERT(lent == lent_bytes_);
  ASSERT(missing == missing_bytes_);
}

}  // namespace metastore::mvcc
