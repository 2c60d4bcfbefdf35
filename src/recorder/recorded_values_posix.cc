#include "recorder/recorded_values_posix.h"

#include <algorithm>

#include "core/mvcc/hash.h"
#include "core/replica/stored/state_rows.h"
#include "storage/each_row.h"

namespace metastore::recorder {
namespace {

void take_if_wanted(port::RecordRead& read, BytesView message) {
  const mvcc::Wanted& wanted = read.record;
  if (message.size() != wanted.digest.size || mvcc::hash_of(message, wanted.revision, false) != wanted.digest.hash)
    return;
  message.copy(read.message, wanted.digest.size);
  read.is_found = true;
}

/// Removes the reads that are done.
bool has_open(auto& reads) {
  std::erase_if(reads, [](const auto& read) { return read.second->is_found; });
  return !reads.empty();
}

}  // namespace

void RecordedValues::on_turn(const Replica& replica, std::uint64_t number) {
  replica_ = &replica;
  number_ = number;
  logged_.on_turn(replica);
}

port::StorageStatus RecordedValues::fetch(std::span<port::RecordRead> reads, Lane) {
  Reads left;
  for (port::RecordRead& read : reads) left.emplace(read.record.revision, &read);
  const auto names = TRY(directory_.record_files());
  // All of them, because a snapshot may have replaced the file that the anchor used.
  for (const auto& [number, name] : names) {
    auto status = name.ends_with(rows_suffix) ? fetch_from_rows(name, left) : fetch_from_engine(name, left);
    // A running member removes the files of its oldest anchors.
    if (!status && directory_.engine_files().exists(name)) return status;
    if (!has_open(left)) return Done{};
  }
  if (replica_ != nullptr) fetch_from_log(left);
  return has_open(left) ? fetch_from_bases(left) : Done{};
}

void RecordedValues::fetch_from_log(const Reads& reads) {
  for (const auto& [revision, read] : reads) {
    const mvcc::Record record = replica_->store().values().find(revision);
    if (const auto message = record ? logged_.message_of(record, log_) : std::nullopt)
      take_if_wanted(*read, message->view());
  }
}

port::StorageStatus RecordedValues::fetch_from_bases(Reads& reads) {
  const auto bases = TRY(directory_.bases());
  // The one that helped last, and then the nearest ones. Only the next base has the values of a new snapshot.
  std::deque<std::string> names;
  for (const FileRange& files : bases) {
    const bool is_next = files.first > number_;
    names.insert(names.begin() + (is_next && !names.empty() ? 1 : 0), base_name(files));
    if (is_next) break;
  }
  if (!base_.empty()) names.push_front(base_);
  for (const std::string& name : names) {
    if (name != base_) offsets_.erase(std::exchange(base_, name));
    if (const auto status = fetch_from_rows(name, reads); !status && directory_.files().exists(name)) return status;
    if (!has_open(reads)) break;
  }
  return Done{};
}

port::StorageStatus RecordedValues::fetch_from_engine(const std::string& name, const Reads& reads) {
  storage::EachRow take([&reads](BytesView key, BytesView row) -> port::StorageStatus {
    auto [read, end] = reads.equal_range(decode_revision(key).value_or(mvcc::RevisionPair()));
    for (; read != end; ++read) take_if_wanted(*read->second, whole_row_message(row));
    return Done{};
  });
  for (auto next = reads.begin(); next != reads.end();) {
    std::vector<std::string> keys;
    for (std::uint64_t bytes = 0; next != reads.end() && bytes < EngineReader::slice_bytes; ++next) {
      keys.emplace_back(NumberKey(next->first).view());
      bytes += next->second->record.digest.size;
    }
    TRY(directory_.engine_reader().find(directory_.engine_files().full_path(name), keys, take));
  }
  return Done{};
}

port::StorageStatus RecordedValues::fetch_from_rows(const std::string& name, const Reads& reads) {
  if (!offsets_.contains(name)) {
    Offsets offsets = TRY(offsets_in(name));
    offsets_[name] = std::move(offsets);
  }
  const Offsets& offsets = offsets_[name];
  const auto file = TRY(directory_.files().open(name, port::OpenMode::read));
  for (const auto& [revision, read] : reads) {
    const auto found = std::ranges::lower_bound(offsets, revision, {}, &Offsets::value_type::first);
    if (found == offsets.end() || found->first != revision) continue;
    std::string row(whole_row_size(read->record.digest.size), '\0');
    TRY(file->read_at(found->second, row));
    take_if_wanted(*read, whole_row_message(row));
  }
  return Done{};
}

port::StorageResult<RecordedValues::Offsets> RecordedValues::offsets_in(const std::string& name) const {
  auto file = TRY(FileReader::open(directory_.files(), name));
  for (Offsets offsets;;) {
    const auto block = TRY(file.next());
    if (!block) return file.damage("the file is truncated");
    if (block->kind == BlockKind::note) return offsets;
    for (Decoder in(block->fields); !in.at_end();) {
      const auto revision = decode_revision(in.bytes());
      const std::size_t size = in.bytes().size();
      if (revision) offsets.emplace_back(*revision, file.offset() - in.rest().size() - size);
    }
  }
}

}  // namespace metastore::recorder
