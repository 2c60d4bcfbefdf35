#include "core/mvcc/values.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/mvcc/hash.h"

namespace metastore::mvcc {

Values::~Values() {
  std::uint64_t left = cached_bytes() + lent_bytes_;
  for (auto large = records_.rbegin(); left > 0; ++large) left -= large->second.replace_message({}).size();
}

std::uint64_t& Values::sum_of(RevisionPair revision) {
  return revision >= watermark_ ? newest_bytes_ : favorites_.contains(revision) ? favorite_bytes_ : lent_bytes_;
}

void Values::add(Record record, Bytes message) {
  const RevisionPair revision = record.revision();
  if (message.empty()) watermark_ = std::max(watermark_, RevisionPair{revision.main, revision.sub + 1});
  (message.empty() ? missing_bytes_ : newest_bytes_) += record.size();
  record.replace_message(std::move(message));
  records_.emplace_hint(records_.end(), revision, record);
}

void Values::erase(Record record) {
  const RevisionPair revision = record.revision();
  (record.is_missing() ? missing_bytes_ : sum_of(revision)) -= record.size();
  record.replace_message({});
  records_.erase(revision);
  favorites_.erase(revision);
  copies_.erase(revision);
  ++erasures_;
}

Record Values::find(RevisionPair revision) const {
  const auto found = records_.find(revision);
  return found == records_.end() ? Record() : found->second;
}

bool Values::can_drop(Revision revision) const {
  return newest_bytes_ > 0 && records_.lower_bound(watermark_)->first.main <= revision;
}

void Values::drop_oldest() {
  const auto [revision, record] = *records_.lower_bound(watermark_);
  watermark_ = {revision.main, revision.sub + 1};
  uncache(revision, record, newest_bytes_);
}

void Values::uncache(RevisionPair revision, Record record, std::uint64_t& sum) {
  sum -= record.size();
  sum_of(revision) += record.size();
  take_back(revision, record);
}

std::vector<Record> Values::below_watermark(std::uint64_t bytes, std::uint64_t first_bytes) const {
  std::vector<Record> records;
  std::uint64_t sum = 0;
  for (auto large = records_.lower_bound(watermark_); large != records_.begin();) {
    const Record record = (--large)->second;
    sum += record.size();
    if (sum > (records.empty() ? first_bytes : bytes)) break;
    records.push_back(record);
  }
  return records;
}

void Values::cache_lent() {
  auto large = records_.lower_bound(watermark_);
  while (large != records_.begin() && !(--large)->second.is_missing()) {
    const auto [revision, record] = *large;
    sum_of(revision) -= record.size();
    newest_bytes_ += record.size();
    favorites_.erase(revision);
    watermark_ = revision;
  }
}

void Values::favor(Record record) {
  ASSERT(!record.is_missing());
  if (is_cached(record.revision())) return;
  favorites_.insert(record.revision());
  lent_bytes_ -= record.size();
  favorite_bytes_ += record.size();
}

void Values::drop_favorite() {
  const auto next = favorites_.upper_bound(dropped_favorite_);
  dropped_favorite_ = favorites_.extract(next == favorites_.end() ? favorites_.begin() : next).value();
  uncache(dropped_favorite_, find(dropped_favorite_), favorite_bytes_);
}

void Values::lend(Record record, Bytes message) {
  ASSERT(record.is_missing());
  missing_bytes_ -= message.size();
  sum_of(record.revision()) += message.size();
  record.replace_message(std::move(message));
}

void Values::take_back(RevisionPair revision) {
  if (const Record record = find(revision); record && !record.is_missing()) take_back(revision, record);
}

void Values::release(const Bookmark& bookmark) {
  Record record = follow(bookmark);
  if (!record) return;
  record.add_holders(-1);
  take_back(bookmark, record);
}

void Values::take_back(RevisionPair revision, Record record) {
  if (record.is_held() || is_cached(revision)) return;
  Bytes message = record.replace_message({});
  lent_bytes_ -= message.size();
  missing_bytes_ += message.size();
  if (residence_.keeps_copies) copies_[revision] = std::move(message);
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
  for (const auto& [revision, record] : records_) {
    if (revision >= watermark_ || record.is_missing()) break;
    uncache(revision, record, newest_bytes_);
  }
}

std::vector<Record> Values::unread() const {
  std::vector<Record> records;
  for (const auto& [revision, record] : records_) {
    if (is_cached(revision) && record.is_missing()) records.push_back(record);
  }
  return records;
}

void Values::check_invariants() const {
  std::uint64_t newest = 0;
  std::uint64_t favorite = 0;
  std::uint64_t lent = 0;
  std::uint64_t missing = 0;
  for (const auto& [revision, record] : records_) {
    ASSERT(record.revision() == revision);
    ASSERT(!record.is_missing() || (!is_cached(revision) && !record.is_held()));
    ASSERT(record.is_missing() || hash_of(record.encoded(), revision, false) == record.digest().hash);
    std::uint64_t& older = record.is_missing() ? missing : favorites_.contains(revision) ? favorite : lent;
    (revision >= watermark_ ? newest : older) += record.size();
  }
  ASSERT(favorites_.empty() || *favorites_.rbegin() < watermark_);
  ASSERT(newest == newest_bytes_);
  ASSERT(favorite == favorite_bytes_);
  ASSERT(lent == lent_bytes_);
  ASSERT(missing == missing_bytes_);
}

}  // namespace metastore::mvcc
