// Reads the records of an engine's file while its member may be writing it. The member knows nothing of this, and never
// waits for it. LMDB reuses the pages of a state only after two more commits, so a short read counts if fewer have
// happened meanwhile, and is repeated otherwise. Reused or damaged pages can crash a reader, so a child process reads.
#ifndef METASTORE_RECORDER_ENGINE_READER_LMDB_H_
#define METASTORE_RECORDER_ENGINE_READER_LMDB_H_

#include <sys/types.h>

#include <span>
#include <string>

#include "core/host/port/engine.h"

namespace metastore::recorder {

class EngineReader {
 public:
  EngineReader() = default;
  EngineReader(const EngineReader&) = delete;
  EngineReader& operator=(const EngineReader&) = delete;
  ~EngineReader() { end_child(); }

  /// A read does this if needed. But the child keeps a copy of this process's memory, so an early start costs less.
  port::StorageStatus start_child();
  /// Passes all records to `visitor`, in slices. Later slices may show a later state of the file.
  port::StorageStatus read(const std::string& path, port::RowVisitor& visitor);
  /// Passes the whole rows of these keys to `visitor`. In place of a key without a row, it passes the next row.
  port::StorageStatus find(const std::string& path, std::span<const std::string> keys, port::RowVisitor& visitor,
                           Table table = Table::records);

  /// What one request should read. It takes about a millisecond from the page cache.
  static constexpr std::uint64_t slice_bytes = 1 << 20;

 private:
  /// From each key on: the rows up to `bytes`, and at least one. Returns their keys and values, encoded.
  port::StorageResult<std::string> ask(const std::string& path, Table table, std::span<const std::string> keys,
                                       std::uint64_t bytes, bool wants_outlines);
  void end_child();

  pid_t child_ = -1;
  int socket_ = -1;
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_ENGINE_READER_LMDB_H_
