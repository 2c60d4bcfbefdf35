// The SHA-256 of a file's pages. It follows a reader of the file, so that a file whose rows lie in their order is read
// only once.
#ifndef METASTORE_BACKUP_FILE_HASH_H_
#define METASTORE_BACKUP_FILE_HASH_H_

#include <cstdint>
#include <string>

#include "backup/sha256.h"
#include "core/host/port/files.h"
#include "storage/progress_meter.h"

namespace metastore::backup {

class FileHash {
 public:
  /// Of the first `bytes` of `file`. `file` and `progress`, which may be null, must outlive this.
  FileHash(port::File& file, std::uint64_t bytes, port::Logger* progress)
      : file_(file), bytes_(bytes), progress_(progress, "computing the hash", bytes) {}

  /// Takes what the reader has found at `offset`, unless that is hashed already. It first reads what lies before.
  port::StorageStatus follow(std::uint64_t offset, BytesView found);
  /// Reads the rest. No call may follow.
  port::StorageResult<std::string> finish();
  /// The same, and compares the hash with the bytes that follow in the file.
  port::StorageResult<bool> matches();

 private:
  port::StorageStatus read_until(std::uint64_t end);

  port::File& file_;
  const std::uint64_t bytes_;
  storage::ProgressMeter progress_;
  Sha256 hash_;
  std::uint64_t hashed_ = 0;
  std::uint64_t shown_ = 0;  ///< While it only follows, the reader shows the progress.
  std::string buffer_;
};

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_FILE_HASH_H_
