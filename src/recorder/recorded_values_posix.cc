#include "recorder/recorded_values_posix.h"

#include <algorithm>

#include "core/mvcc/hash.h"
#include "core/replica/stored/state_rows.h"
#include "storage/each_row.h"

namespace metastore::recorder {
namespace {

void take_if_wanted(port::RecordRead& read, BytesView row) {
  const mvcc::Wanted& wanted = read.record;
  if (row.size() != whole_row_size(wanted.digest.size) ||
      mvcc::hash_of(whole_row_message(row), wanted.revision, false) != wanted.digest.hash)
    return;
  whole_row_message(row).copy(read.message, wanted.digest.size);
  read.is_found = true;
}

}  // namespace

port::StorageStatus RecordedValues::fetch(std::span<port::RecordRead> reads, Lane) {
  const auto names = directory_.record_files();
  if (!names) return names.error();
  for (const auto& [number, name] : names.value()) {
    Reads left;
    for (port::RecordRead& read : reads) {
      if (!read.is_found) left.emplace(read.record.revision, &read);
    }
    if (left.empty()) break;
    const auto status = name.ends_with(rows_suffix) ? fetch_from_rows(name, left) : fetch_from_engine(name, left);
    // A running member removes the files of its oldest anchors.
    if (!status && directory_.engine_files().exists(name)) return status;
  }
  return Done{};
}

port::StorageStatus RecordedValues::fetch_from_engine(const std::string& name, const Reads& reads) {
  storage::EachRow take([&reads](BytesView key, BytesView row) -> port::StorageStatus {
    auto [read, end] = reads.equal_range(decode_revision(key).value_or(mvcc::RevisionPair()));
    for (; read != end; ++read) take_if_wanted(*read->second, row);
    return Done{};
  });
  for (auto next = reads.begin(); next != reads.end();) {
    std::vector<std::string> keys;
    for (std::uint64_t bytes = 0; next != reads.end() && bytes < EngineReader::slice_bytes; ++next) {
      keys.emplace_back(NumberKey(next->first).view());
      bytes += next->second->record.digest.size;
    }
    const auto status = directory_.engine_reader().find(directory_.engine_files().full_path(name), keys, take);
    if (!status) return status;
  }
  return Done{};
}

port::StorageStatus RecordedValues::fetch_from_rows(const std::string& name, const Reads& reads) {
  if (!offsets_.contains(name)) {
    port::StorageResult<Offsets> offsets = offsets_in(name);
    if (!offsets) return offsets.error();
    offsets_[name] = std::move(offsets).value();
  }
  const Offsets& offsets = offsets_[name];
  const auto file = directory_.engine_files().open(name, port::OpenMode::read);
  if (!file) return file.error();
  for (const auto& [revision, read] : reads) {
    const auto found = std::ranges::lower_bound(offsets, revision, {}, &Offsets::value_type::first);
    if (found == offsets.end() || found->first != revision) continue;
    std::string row(whole_row_size(read->record.digest.size), '\0');
    if (const auto got = file.value()->read_at(found->second, row); !got) return got.error();
    take_if_wanted(*read, row);
  }
  return Done{};
}

port::StorageResult<RecordedValues::Offsets> RecordedValues::offsets_in(const std::string& name) const {
  auto file = FileReader::open(directory_.engine_files(), name);
  if (!file) return file.error();
  for (Offsets offsets;;) {
    const auto block = file.value().next();
    if (!block) return block.error();
    if (!block.value()) return file.value().damage("the file is truncated");
    if (block.value()->kind == BlockKind::note) return offsets;
    for (Decoder in(block.value()->fields); !in.at_end();) {
      const auto revision = decode_revision(in.bytes());
      const std::size_t size = in.bytes().size();
      if (revision) offsets.emplace_back(*revision, file.value().offset() - in.rest().size() - size);
    }
  }
}

}  // namespace metastore::recorder
