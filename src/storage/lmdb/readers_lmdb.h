// Fetches records from the engine's file on other threads, while the engine writes. Without a lock file, LMDB does not
// know of readers. It reuses the pages of a state only in the second transaction after it. So the engine moves its
// readers to the newest state after each commit, and waits for them there.
#ifndef METASTORE_STORAGE_LMDB_READERS_LMDB_H_
#define METASTORE_STORAGE_LMDB_READERS_LMDB_H_

#include <array>
#include <cstdint>
#include <memory>
#include <mutex>
#include <span>
#include <string>

#include "core/host/port/engine.h"
#include "storage/lmdb/environment_lmdb.h"

namespace metastore::storage {

/// See port::RecordSource.   Requires: Environment::find_pages(), and the transaction only reads.
port::StorageStatus fetch_records(const Opened& file, const Transaction& transaction,
                                  std::span<port::RecordRead> reads);

class Readers {
 public:
  /// Moves them to the file that has this name now.   Requires, here and below: on the thread that writes.
  port::StorageStatus open(const std::string& path, std::uint64_t map_bytes);
  /// Moves them to the newest state of their file, if they have one.
  port::StorageStatus renew(std::uint64_t map_bytes);

  /// See port::RecordSource.   Requires: open() has succeeded.
  port::StorageStatus fetch(std::span<port::RecordRead> reads, port::RecordSource::Lane lane);

 private:
  /// One state of one file.
  struct View {
    std::shared_ptr<const Opened> file;
    Transaction transaction;
  };
  struct Reader {
    std::mutex mutex;
    std::unique_ptr<View> view;  ///< Under the mutex.
  };

  port::StorageStatus move_to(const std::shared_ptr<const Opened>& opened);

  std::shared_ptr<const Opened> file_;
  std::uint64_t map_bytes_ = 0;
  std::array<Reader, 1 + port::RecordSource::bulk_lanes_max> readers_;
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_LMDB_READERS_LMDB_H_
