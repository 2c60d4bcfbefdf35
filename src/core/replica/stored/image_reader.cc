#include "core/replica/stored/image_reader.h"

#include <utility>

#include "core/base/assert.h"
#include "core/replica/stored/state_rows.h"

namespace metastore {

Bytes small_tables(const kv::Applier& applier, const Members& members, std::string_view cluster_version) {
  RowWriter rows;
  put_bump(rows, applier.store().bump_revision());
  put_revisions(rows, applier.store());
  put_cluster_version(rows, cluster_version);
  applier.lessor().all([&](LeaseId id, std::int64_t ttl_seconds, std::int64_t remaining_seconds) {
    put_lease(rows, id, ttl_seconds, remaining_seconds);
  });
  put_members(rows, members);
  put_accounts(rows, applier.accounts());
  for (const kv::Alarm& alarm : applier.alarms().list(kv::AlarmType::none)) put_alarm(rows, alarm);
  return rows.take();
}

std::vector<std::pair<mvcc::RevisionPair, mvcc::Record>> records_by_revision(const mvcc::Store& store,
                                                                             Revision compacted) {
  std::vector<std::pair<mvcc::RevisionPair, mvcc::Record>> records;
  const auto add = [&](mvcc::Record record) {
    records.emplace_back(record.revision(), record);
    return true;
  };
  store.range(mvcc::KeyRange::all(), compacted,
              [&](mvcc::Record record) { return record.mod_revision() == compacted || add(record); });
  // Each change has its own revision pair, so this is a total order.
  std::sort(records.begin(), records.end(), [](const auto& a, const auto& b) { return a.first < b.first; });
  store.unfreed_history({compacted}, add);
  return records;
}

Bytes record_rows(const mvcc::Store& store) {
  RowWriter rows;
  for (const auto& [revision, record] : records_by_revision(store, store.freed_revision())) {
    put_record(rows, revision, record.tombstone(), store.values().recall(record));
  }
  return rows.take();
}

ImageReader::ImageReader(raft::Mark applied, const kv::Applier& applier, const Members& members,
                         std::string_view cluster_version)
    : applied_(std::move(applied)),
      current_(applier.store().current_revision()),
      compacted_(applier.store().compact_revision()),
      state_hash_(applier.hash()),
      small_tables_(small_tables(applier, members, cluster_version)),
      next_revision_{compacted_} {}

std::optional<Bytes> ImageReader::read(const mvcc::Store& store, std::size_t bytes, std::uint64_t& keys) {
  ASSERT(!is_finished());
  needed_bytes_ = 0;
  if (stage_ == Stage::small_tables) read_small_tables(bytes);
  if (stage_ == Stage::settled && !read_settled(store, bytes, keys)) return std::nullopt;
  if (stage_ == Stage::history) read_history(store, bytes);
  if (!needed_.empty()) return std::nullopt;
  return rows_.take();
}

void ImageReader::add(mvcc::Record record) {
  if (needed_.empty() && !record.is_missing()) return put_record(rows_, record);
  needed_bytes_ += needed_.emplace_back(record).size();
}

bool ImageReader::is_full(std::size_t bytes) const {
  constexpr std::uint64_t parts_a_fetch = 8;
  return needed_.empty() ? rows_.size() >= bytes : needed_bytes_ >= parts_a_fetch * bytes;
}

void ImageReader::read_small_tables(std::size_t bytes) {
  // The rows are copied as they are, so both sizes change by the same amount.
  const std::size_t before = rows_.size();
  RowReader reader(small_tables_.view());
  while (rows_.size() < bytes) {
    const std::optional<Row> row = reader.next();
    if (!row.has_value()) {
      small_tables_ = Bytes();
      stage_ = Stage::settled;
      return;
    }
    rows_.put(row->table, row->key, *row->value);
  }
  const std::size_t read = rows_.size() - before;
  small_tables_ = small_tables_.slice(read, small_tables_.size() - read);
}

bool ImageReader::read_settled(const mvcc::Store& store, std::size_t bytes, std::uint64_t& keys) {
  mvcc::KeyRange rest = mvcc::KeyRange::all();
  rest.key = next_key_;
  std::optional<std::string> next;
  store.keys(rest, compacted_, [&](mvcc::Record newest, mvcc::Record record) {
    if (keys == 0 || is_full(bytes)) {
      next = newest.key();
      return false;
    }
    --keys;
    // Records of the compacted revision itself are read with the history.
    if (record && record.mod_revision() < compacted_) add(record);
    return true;
  });
  if (!needed_.empty()) next = needed_.front().key();
  if (!next.has_value()) {
    stage_ = Stage::history;
    return true;
  }
  next_key_ = std::move(*next);
  return rows_.size() >= bytes;
}

void ImageReader::read_history(const mvcc::Store& store, std::size_t bytes) {
  bool is_whole = true;
  store.unfreed_history(next_revision_, [&](mvcc::Record record) {
    if (record.mod_revision() > current_) return false;
    if (is_full(bytes)) {
      next_revision_ = record.revision();
      is_whole = false;
      return false;
    }
    add(record);
    return true;
  });
  if (!needed_.empty()) next_revision_ = needed_.front().revision();
  if (!is_whole || !needed_.empty()) return;
  put_applied(rows_, applied_);
  stage_ = Stage::finished;
}

}  // namespace metastore
