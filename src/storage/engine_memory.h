// port::Engine in memory. Every write is atomic and durable at once. It is the reference for the LMDB engine, and
// serves tests, and the Snapshot RPC of a member that keeps nothing. Pure.
#ifndef METASTORE_STORAGE_ENGINE_MEMORY_H_
#define METASTORE_STORAGE_ENGINE_MEMORY_H_

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/host/port/engine.h"
#include "storage/tables_memory.h"

namespace metastore::storage {

class EnginesMemory final : public port::Engines {
 public:
  using Rows = RowsMemory;
  using Tables = std::map<Table, Rows>;
  /// The tables outlive every engine, like a disk.
  Tables tables;
  std::optional<Tables> staged;

  port::StorageResult<std::unique_ptr<port::Engine>> open() override {
    return std::unique_ptr<port::Engine>(new EngineMemory(*this, tables));
  }

 private:
  class EngineMemory final : public port::Engine {
   public:
    EngineMemory(EnginesMemory& disk, Tables& own) : disk_(disk), tables_(own) {}

    port::StorageStatus write(const Checkpoint& checkpoint) override {
      const Bytes whole = whole_rows(checkpoint);
      RowReader rows(whole.view());
      while (const std::optional<Row> row = rows.next()) {
        Rows& table = tables_[row->table];
        const auto found = table.find(row->key);
        if (found != table.end()) table.erase(found);
        if (row->value) table.emplace(row->key, *row->value);
      }
      return Done{};
    }

    port::StorageStatus read(Table table, port::RowVisitor& visitor) override {
      return read_rows(tables_[table], table, visitor);
    }

    port::StorageStatus fetch(std::span<port::RecordRead> reads, Lane) override {
      return fetch_rows(tables_[Table::records], reads);
    }

    port::StorageResult<std::size_t> erase_some(BytesView erases, std::uint64_t bytes) override {
      const BytesView first = first_erases(tables_[Table::records], erases, bytes);
      TRY(write({{}, Bytes::copy_of(first)}));
      return first.size();
    }

    port::StorageResult<std::optional<std::string>> defragment_some(std::uint64_t, std::uint64_t) override {
      return std::optional(std::string());
    }

    port::StorageResult<std::unique_ptr<port::Engine>> stage() override {
      disk_.staged.emplace();
      return staged();
    }
    port::StorageResult<std::unique_ptr<port::Engine>> staged() override {
      if (!disk_.staged.has_value()) return std::unique_ptr<port::Engine>();
      return std::unique_ptr<port::Engine>(new EngineMemory(disk_, *disk_.staged));
    }
    port::StorageStatus check() override { return Done{}; }
    port::StorageStatus install(std::unique_ptr<port::Engine>) override {
      disk_.tables = std::move(*disk_.staged);
      return drop_staged();
    }
    port::StorageStatus drop_staged() override {
      disk_.staged.reset();
      return Done{};
    }

    std::uint64_t file_bytes() override {
      std::uint64_t bytes = 0;
      for (const auto& [table, rows] : tables_) {
        for (const auto& [key, value] : rows) bytes += key.size() + value.size();
      }
      return bytes;
    }

   private:
    EnginesMemory& disk_;
    Tables& tables_;
  };
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_ENGINE_MEMORY_H_
