// Turns the rows of an engine into etcd's snapshot file, slice by slice, while checkpoints go on. The first call copies
// the small tables and fixes the revision. The records are read twice: for the size of the file, which stands in its
// first page, and for the pages. So none of them may be erased until the last call. Only the last pass reads large
// values, and it reads them into their places in the pages.
#ifndef METASTORE_BACKUP_SNAPSHOT_WRITER_H_
#define METASTORE_BACKUP_SNAPSHOT_WRITER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "backup/bolt_writer.h"
#include "backup/offline_state.h"
#include "backup/retained_rows.h"
#include "backup/sha256.h"
#include "core/host/port/engine.h"
#include "core/host/port/executors.h"
#include "core/replica/stored/image.h"

namespace metastore::backup {

/// Rows by bucket and key.
using Buckets = std::map<std::string, std::map<std::string, std::string>>;

/// Writes a state as etcd's database, with the rows of `more`. It adds no hash, and does not sync.
port::StorageStatus write_database(const OfflineState& state, const Buckets& more, port::File& file,
                                   port::Logger* progress);
/// Writes a state as a snapshot, with its hash. It does not sync.
port::StorageStatus write_snapshot(const OfflineState& state, port::File& file, port::Logger* progress);

class SnapshotWriter {
 public:
  struct Slice {
    Bytes pages;                        ///< The next part of the file; may be empty.
    std::uint64_t remaining_bytes = 0;  ///< Of the pages after these.
    std::string digest;                 ///< The hash of all pages, in the last slice only.
  };

  /// If the engine is at that state, a record that it lacks fails the first pass.
  void expect(const BackupStep::Expected& store) { expected_ = store; }
  /// Reads about `bytes` of rows. Requires: the last slice has not been returned.
  port::StorageResult<Slice> next(port::Engine& engine, std::size_t bytes);

 private:
  port::StorageStatus begin(port::Engine& engine);
  void add_record(mvcc::RevisionPair revision, BytesView value);

  std::optional<RetainedRows> records_;  ///< None before the first call.
  std::optional<BackupStep::Expected> expected_;
  std::uint64_t encoded_bytes_ = 0;  ///< Of a store with the records so far.
  Revision current_;
  Revision bump_;
  Revision last_added_;  ///< In this pass.
  BoltWriter writer_;
  std::optional<BoltWriter> counter_;  ///< Takes the records in the first of these passes.
  std::uint64_t remaining_bytes_ = 0;
  Sha256 hash_;
};

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_SNAPSHOT_WRITER_H_
