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
  const auto names = directory_.record_files();
  if (!names) return names.error();
  // All of them, because a snapshot may have replaced the file that the anchor used.
  for (const auto& [number, name] : names.value()) {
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
  const auto bases = directory_.bases();
  if (!bases) return bases.error();
  // The one that helped last, and then the nearest ones. Only the next base has the values of a new snapshot.
  std::deque<std::string> names;
  for (const FileRange& files : bases.value()) {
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
  const auto file = directory_.files().open(name, port::OpenMode::read);
  if (!file) return file.error();
  for (const auto& [revision, read] : reads) {
    const auto found = std::ranges::lower_bound(offsets, revision, {}, &Offsets::value_type::first);
    if (found == offsets.end() || found->first != revision) continue;
    std::string row(whole_row_size(read->record.digest.size), '\0');
    if (const auto got = file.value()->read_at(found->second, row); !got) return got.error();
    take_if_wanted(*read, whole_row_message(row));
  }
  return Done{};
}

port::StorageResult<RecordedValues::Offsets> RecordedValues::offsets_in(const std::string& name) const {
  auto file = FileReader::open(directory_.files(), name);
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
