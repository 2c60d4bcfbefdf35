// Snapshots and data directories in memory. The unit tests and the fuzz target share them.
#ifndef METASTORE_BACKUP_MEMORY_TEST_H_
#define METASTORE_BACKUP_MEMORY_TEST_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "backup/etcd_database.h"
#include "backup/restore.h"
#include "backup/snapshot_file.h"
#include "backup/snapshot_writer.h"
#include "storage/engine_memory.h"
#include "storage/files_memory.h"
#include "storage/recovery.h"

namespace metastore::backup {

inline port::StorageResult<Database> load_bytes(BytesView bytes, HashCheck check = HashCheck::required,
                                                std::uint64_t bump = 0) {
  storage::MemoryFiles files;
  files.contents.emplace("file", bytes);
  const auto file = files.open("file", port::OpenMode::read);
  auto reader = TRY(open_snapshot(*file.value(), "file", check, nullptr));
  return load_database(std::move(reader), bump, {});
}

struct MemoryDisk {
  port::StorageStatus restore(const OfflineState& state, const FileChanges* changes = nullptr) {
    const RestoredMember member{
        DataId(1), {MemberId(7), ClusterId(9)}, {{.id = MemberId(7), .peer_urls = {"http://p"}}}};
    return backup::restore(state, member, files, engines, nullptr, changes);
  }
  /// As `snapshot restore` does it. `meanwhile` gets the file between the two passes. Returns the number of keys.
  port::StorageResult<std::uint64_t> restore_file(BytesView bytes, HashCheck check, std::uint64_t bump,
                                                  void (*meanwhile)(std::string&) = nullptr) {
    storage::MemoryFiles source;
    std::string& file = source.contents["file"] = bytes;
    const auto database =
        TRY(survey_snapshot(source.open("file", port::OpenMode::read).value(), "file", check, bump, nullptr));
    if (meanwhile != nullptr) meanwhile(file);
    TRY(restore(database.state, database.changes.get()));
    return database.live_keys();
  }

  std::string snapshot(std::size_t slice_bytes) {
    SnapshotWriter writer;
    for (std::string file;;) {
      const SnapshotWriter::Slice slice = writer.next(*engines.open().value(), slice_bytes).value();
      file += slice.pages.view();
      if (!slice.digest.empty()) return file + slice.digest;
    }
  }

  storage::MemoryFiles files;
  storage::EnginesMemory engines;
};

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_MEMORY_TEST_H_
