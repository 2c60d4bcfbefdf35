#include "sim/world/engine_sim.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/crc32c.h"
#include "sim/world/file_image.h"
#include "storage/disk_reserve.h"
#include "storage/recovery.h"
#include "storage/tables_memory.h"

namespace metastore::sim {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;

namespace {

constexpr std::string_view rows_path = "member/db/rows";
constexpr std::string_view staged_path = "member/db/staged";
constexpr std::string_view path_before = "member/db/rows.tmp";
/// The file begins with two slots, each of which says how far the valid rows reach. A write updates and syncs one slot
/// after the other, beginning with the one that is not known to be good. So one good slot remains if the write fails. A
/// slot whose rows were overwritten does not count.
constexpr std::uint64_t slots = 2;
constexpr std::uint64_t rows_begin = slots * sector_bytes;
/// Before a rewrite, the waste may be as large as the live rows plus this.
constexpr std::uint64_t waste_bytes_max = 65'536;

struct Slot {
  std::uint64_t sequence = 0;
  std::uint64_t end = rows_begin;
  std::uint32_t checksum = 0;  ///< Of all bytes from rows_begin to `end`.
};

constexpr std::size_t field_bytes = 20;

std::string field(std::uint64_t number) {
  const std::string text = std::to_string(number);
  return std::string(field_bytes - text.size(), '0') + text;
}

std::string encode(const Slot& slot) {
  const std::string fields = field(slot.sequence) + field(slot.end) + field(slot.checksum);
  return fields + field(crc32c_extend(0, fields));
}

/// Returns none if the bytes are damaged.
std::optional<Slot> decode_slot(BytesView bytes) {
  const auto number = [&bytes](std::size_t index) {
    const BytesView digits = bytes.substr(std::min(index * field_bytes, bytes.size()), field_bytes);
    std::uint64_t value = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), value);
    return value;
  };
  const Slot slot = {number(0), number(1), static_cast<std::uint32_t>(number(2))};
  return encode(slot) == bytes ? std::optional(slot) : std::nullopt;
}

class EngineSim final : public port::Engine {
 public:
  EngineSim(FilesSim& files, EngineCounts& counts, RowDamage& damage, std::string_view path)
      : files_(files), counts_(counts), damage_(damage), path_(path) {}

  StorageStatus load() {
    if (!files_.exists(path_)) return Done{};
    std::unique_ptr<port::File> file = TRY(files_.open(path_, port::OpenMode::read_write));
    const std::uint64_t size = TRY(file->size());
    std::string bytes(size, '\0');
    TRY(file->read_at(0, bytes));
    // Without rows the file ends after the slots.
    const BytesView all_rows = BytesView(bytes).substr(std::min<std::uint64_t>(rows_begin, bytes.size()));
    std::optional<Slot> newest;
    BytesView rows;
    for (std::uint64_t i = 0; i < slots && i * sector_bytes < bytes.size(); ++i) {
      const std::optional<Slot> slot = decode_slot(BytesView(bytes).substr(i * sector_bytes, field_bytes * 4));
      if (!slot || (newest && slot->sequence <= newest->sequence)) continue;
      if (slot->end < rows_begin || slot->end - rows_begin > all_rows.size()) continue;
      const BytesView its_rows = all_rows.substr(0, slot->end - rows_begin);
      if (crc32c_extend(0, its_rows) != slot->checksum) continue;
      newest = slot;
      rows = its_rows;
      good_slot_ = i;
    }
    if (!newest) return StorageError{path_ + " is damaged", {}, StorageError::Kind::damage};
    // LMDB writes and syncs its last page in one call, so a kill cannot come between the two.
    TRY(files_.is_synced(path_) ? Done{} : file->sync());
    tables_.clear();
    live_bytes_ = 0;
    change(rows);
    file_ = std::move(file);
    newest_ = *newest;
    ++counts_.reopened;
    return Done{};
  }

  StorageStatus write(const Checkpoint& checkpoint) override {
    const Bytes whole = whole_rows(checkpoint);
    const BytesView rows = whole.view();
    change(rows);
    const bool has_room = newest_.end + rows.size() < rows_begin + live_bytes_ * 2 + waste_bytes_max;
    const StorageStatus status = file_ != nullptr && has_room ? append(rows) : write_anew();
    if (status) ++counts_.checkpoints;
    return status;
  }

  StorageStatus read(Table table, port::RowVisitor& visitor) override {
    damage_.has_row = damage_.table && !tables_[*damage_.table].empty();
    storage::RowsMemory& rows = tables_[table];
    if (damage_.table != table || rows.empty()) return storage::read_rows(rows, table, visitor);
    auto damaged = rows.extract(std::prev(rows.end()));
    const StorageStatus status = storage::read_rows(rows, table, visitor);
    const bool is_reached = status.ok() && visitor.wants_more() && visitor.first_key() <= damaged.key();
    rows.insert(std::move(damaged));
    return is_reached ? StorageError{path_ + " has a damaged row", {}, StorageError::Kind::damage} : status;
  }

  StorageStatus fetch(std::span<port::RecordRead> reads, Lane lane) override {
    TRY(storage::fetch_rows(tables_[Table::records], reads));
    const auto read = std::ranges::find_if(reads, &port::RecordRead::is_found);
    // The damage that a scan finds comes from read().
    if (read == reads.end() || lane == Lane::scan) return Done{};
    if (!files_.breaks_read(lane == Lane::bulk ? "bulk fetch" : "light fetch")) return Done{};
    if (files_.operations() % 2 == 0) return StorageError{"cannot read " + path_};
    // The disk returns other bytes, and reports no error.
    read->message[files_.operations() % read->record.digest.size] ^= 1;
    return Done{};
  }

  StorageResult<std::size_t> erase_some(BytesView erases, std::uint64_t bytes) override {
    const BytesView first = storage::first_erases(tables_[Table::records], erases, bytes);
    TRY(write({{}, Bytes::copy_of(first)}));
    return first.size();
  }

  StorageResult<std::optional<std::string>> defragment_some(std::uint64_t bytes, std::uint64_t) override {
    if (++defragment_calls_ < std::min(live_bytes_ / bytes, defragment_slices_max)) return std::optional<std::string>();
    defragment_calls_ = 0;
    TRY(write_anew());
    return std::optional(std::string());
  }

  StorageResult<std::unique_ptr<port::Engine>> stage() override {
    TRY(drop_staged());
    return std::unique_ptr<port::Engine>(new EngineSim(files_, counts_, damage_, staged_path));
  }

  StorageResult<std::unique_ptr<port::Engine>> staged() override {
    if (!files_.exists(staged_path)) return std::unique_ptr<port::Engine>();
    auto engine = std::make_unique<EngineSim>(files_, counts_, damage_, staged_path);
    TRY(engine->load());
    return std::unique_ptr<port::Engine>(std::move(engine));
  }

  StorageStatus check() override { return load(); }

  StorageStatus install(std::unique_ptr<port::Engine> staged) override {
    staged.reset();
    TRY(files_.rename(staged_path, path_));
    TRY(files_.sync_directory(storage::engine_directory));
    ++counts_.installed;
    return load();
  }

  StorageStatus drop_staged() override {
    if (!files_.exists(staged_path)) return Done{};
    return files_.remove(staged_path);
  }

  std::uint64_t file_bytes() override { return newest_.end; }
  /// Its file has no free pages.
  StorageResult<std::uint64_t> room_bytes() override {
    return storage::spare_bytes(files_.free_bytes(storage::engine_directory).value());
  }

 private:
  /// Writes the rows first, then the slots that make them valid.
  StorageStatus append(BytesView rows) {
    const BytesView row_parts[] = {rows};
    TRY(file_->write_at(newest_.end, row_parts));
    TRY(file_->sync());
    ++newest_.sequence;
    newest_.end += rows.size();
    newest_.checksum = crc32c_extend(newest_.checksum, rows);
    const std::string slot = encode(newest_);
    const BytesView slot_parts[] = {slot};
    for (std::uint64_t i = 0; i < slots; ++i) {
      good_slot_ = (good_slot_ + 1) % slots;
      TRY(file_->write_at(good_slot_ * sector_bytes, slot_parts));
      TRY(file_->sync());
    }
    return Done{};
  }

  /// Writes a new file beside the old one and renames it over that.
  StorageStatus write_anew() {
    RowWriter writer;
    for (const auto& [table, rows] : tables_) {
      for (const auto& [key, value] : rows) writer.put(table, key, value);
    }
    const Bytes rows = writer.take();
    if (files_.exists(path_before)) {
      TRY(files_.remove(path_before));
    }
    file_ = TRY(files_.open(path_before, port::OpenMode::create));
    newest_ = {.sequence = newest_.sequence};
    TRY(append(rows.view()));
    TRY(files_.rename(path_before, path_));
    return files_.sync_directory(storage::engine_directory);
  }

  void change(BytesView rows) {
    RowReader reader(rows);
    while (const std::optional<Row> row = reader.next()) {
      auto& table = tables_[row->table];
      const auto [at, is_new] = table.try_emplace(std::string(row->key));
      if (!is_new) live_bytes_ -= at->first.size() + at->second.size();
      if (row->value) {
        at->second = *row->value;
        live_bytes_ += at->first.size() + at->second.size();
      } else {
        table.erase(at);
      }
    }
  }

  FilesSim& files_;
  EngineCounts& counts_;
  RowDamage& damage_;
  const std::string path_;
  std::map<Table, storage::RowsMemory> tables_;
  std::uint64_t defragment_calls_ = 0;
  std::uint64_t live_bytes_ = 0;      ///< The size of all keys and values.
  std::unique_ptr<port::File> file_;  ///< None until something was written.
  Slot newest_;
  std::uint64_t good_slot_ = 0;  ///< The slot that certainly holds newest_.
};

}  // namespace

StorageResult<std::unique_ptr<port::Engine>> EnginesSim::open() {
  TRY(files_.create_directory(storage::engine_directory));
  TRY(files_.sync_directory("member"));
  damage_ = {};
  auto engine = std::make_unique<EngineSim>(files_, counts_, damage_, rows_path);
  TRY(engine->load());
  return std::unique_ptr<port::Engine>(std::move(engine));
}

}  // namespace metastore::sim
