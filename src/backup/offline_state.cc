#include "backup/offline_state.h"

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "core/replica/stored/baseline.h"
#include "storage/fetcher.h"

namespace metastore::backup {
namespace {

constexpr std::size_t appended_at_once_bytes = 1 << 20;

/// Reads the missing values of `records`, lends them to the store, and adds their revisions to `lent`.
port::StorageStatus lend_missing(std::span<const mvcc::Record> records, OfflineState& state,
                                 std::vector<mvcc::RevisionPair>& lent) {
  std::string buffer;
  for (const mvcc::Record record : records) {
    if (!record.is_missing()) continue;
    const BytesView message = TRY(state.message_of(record, buffer));
    state.applier->store().values().lend(record, Bytes::copy_of(message));
    lent.push_back(record.revision());
  }
  return Done{};
}

}  // namespace

port::StorageResult<BytesView> OfflineState::message_of(mvcc::Record record, std::string& buffer) const {
  if (!record.is_missing()) return record.encoded();
  buffer.resize(record.size());
  port::RecordRead read{{record.revision(), record.digest()}, buffer.data()};
  TRY(storage::fetch_checked(*values, {&read, 1}, port::RecordSource::Lane::bulk));
  if (read.is_found) return BytesView(buffer);
  return port::StorageError{values->name() + " has lost a record of revision " +
                            std::to_string(record.mod_revision().value())};
}

port::StorageResult<kv::Applied> OfflineState::apply(BytesView command) {
  constexpr std::uint64_t work_bytes = 1 << 30;
  for (std::vector<mvcc::RevisionPair> lent;;) {
    auto result = applier->apply_some(command, {}, Instant(), work_bytes);
    for (const mvcc::RevisionPair one : std::exchange(lent, {})) applier->store().values().take_back(one);
    if (!result) {
      TRY(lend_missing(applier->needed(), *this, lent));
      continue;
    }
    if (result->member_attributes) members.publish(*result->member_attributes);
    if (result->cluster_version) {
      apply_baseline(result->cluster_version->baseline, *applier, members, Instant());
      cluster_version = result->cluster_version->version;
    }
    return *std::move(result);
  }
}

port::StorageResult<mvcc::HashOfKeys> OfflineState::hash_keys(Revision revision) {
  constexpr std::uint64_t slice_bytes = 1 << 20;
  std::vector<mvcc::RevisionPair> lent;
  for (mvcc::HashScan scan(store(), revision);;) {
    const bool is_finished = scan.go_on(store(), slice_bytes);
    for (const mvcc::RevisionPair one : std::exchange(lent, {})) applier->store().values().take_back(one);
    if (is_finished) return scan.result();
    TRY(lend_missing(scan.due(), *this, lent));
  }
}

port::StorageStatus FileValues::append(mvcc::RevisionPair revision, BytesView message) {
  offsets_.emplace_back(revision, written_bytes_ + unwritten_.size());
  unwritten_ += message;
  return unwritten_.size() < appended_at_once_bytes ? Done{} : flush();
}

port::StorageStatus FileValues::flush() {
  const BytesView part = unwritten_;
  const port::StorageStatus status = part.empty() ? Done{} : file_.write_at(written_bytes_, {&part, 1});
  written_bytes_ += part.size();
  unwritten_.clear();
  return status;
}

port::StorageStatus FileValues::fetch(std::span<port::RecordRead> reads, Lane) {
  TRY(flush());
  for (port::RecordRead& read : reads) {
    const auto found =
        std::ranges::lower_bound(offsets_, read.record.revision, {}, &decltype(offsets_)::value_type::first);
    const auto got = TRY(file_.read_at(found->second, {read.message, read.record.digest.size}));
    read.is_found = got == read.record.digest.size;
  }
  return Done{};
}

}  // namespace metastore::backup
