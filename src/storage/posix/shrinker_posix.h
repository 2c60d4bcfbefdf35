// Gives the blocks of removed files back a few at a time, on a thread of its own. A file system that frees a large file
// at once makes the log's syncs wait, above all if it tells the disk about each block (the mount option `discard`).
// It never changes a file that has a name, or that is open elsewhere.
// Source: RocksDB's DeleteScheduler.
#ifndef METASTORE_STORAGE_POSIX_SHRINKER_POSIX_H_
#define METASTORE_STORAGE_POSIX_SHRINKER_POSIX_H_

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>

#include "storage/posix/thread_posix.h"

namespace metastore::storage {

/// Any thread may call it.
class Shrinker {
 public:
  Shrinker() = default;
  /// Frees the rest at once.
  ~Shrinker();
  Shrinker(const Shrinker&) = delete;
  Shrinker& operator=(const Shrinker&) = delete;

  /// Opens a file that is about to lose a name. -1 if it is small or cannot be opened; it is then freed at once.
  static int open(int directory, const char* path);
  /// Takes over a result of open(), whether the file has lost the name or not.
  void take(int file);

  /// Further files are freed at once, because room and descriptors matter more than the log's syncs.
  static std::size_t waiting_files_max(std::uint64_t free_bytes, std::uint64_t descriptors);

  enum class Cut : std::uint8_t {
    made,
    refused,     ///< The file is open elsewhere.
    impossible,  ///< It has a name, it is nearly empty, or the call has failed.
  };
  /// Makes the file a little shorter.
  static Cut cut(int file);

 private:
  bool has_thread();
  void work();

  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<int> files_;
  bool is_stopping_ = false;
  std::optional<OptionalThread> thread_;  ///< Begins with the first file.
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_POSIX_SHRINKER_POSIX_H_
