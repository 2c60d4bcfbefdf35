// port::Engine on LMDB, with one LMDB table for each of our tables, in member/db/data.mdb of the data directory. A
// checkpoint is one transaction with LMDB's default syncs. New records have rising keys, so they are appended. The file
// is open for writing only during a call, so that neither its mapped pages nor LMDB's buffers stay in memory
// (decisions: LMDB for checkpoints).
#ifndef METASTORE_STORAGE_LMDB_ENGINE_LMDB_H_
#define METASTORE_STORAGE_LMDB_ENGINE_LMDB_H_

#include <cstdint>
#include <memory>
#include <string>

#include "core/host/port/engine.h"
#include "core/host/port/files.h"
#include "storage/paths.h"

namespace metastore::storage {

struct EngineOptions {
  /// The map begins a little larger than the file and grows up to this size (Limits::engine_file_bytes_max).
  std::uint64_t file_bytes_max = 0;
  /// Whether a forked child reads the file first. Only tests that do not damage the file may turn this off.
  bool checks_in_child = true;
  bool syncs = true;  ///< False: checkpoints are not durable (--unsafe-no-fsync).
  bool is_read_only = false;
  /// A checkpoint with this many bytes of tombstones is written through a memory map. Only tests lower it.
  std::uint64_t mapped_tombstone_bytes = 2 << 20;
};

class EnginesLmdb final : public port::Engines {
 public:
  /// `directory` is the path of the data directory that `files` uses.
  EnginesLmdb(port::Files& files, std::string directory, const EngineOptions& options)
      : files_(files), directory_(std::move(directory)), options_(options) {}

  port::StorageResult<std::unique_ptr<port::Engine>> open() override;
  /// Checks and opens the file `name` of the data directory, which may be on a read-only disk. Changes nothing.
  port::StorageResult<std::unique_ptr<port::Engine>> open_to_read(std::string_view name);

 private:
  port::StorageStatus create();

  port::Files& files_;
  const std::string directory_;
  const EngineOptions options_;
};

/// The size of the pages in a file that is made on this machine.
std::uint64_t new_file_page_bytes();

/// Reads a table of an existing file without a write transaction. An engine may commit once meanwhile, because LMDB
/// reuses the pages of a state only in the second transaction after it.
port::StorageStatus read_table(const std::string& path, Table table, port::RowVisitor& visitor);

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_LMDB_ENGINE_LMDB_H_
