// The real data directory: port::Files with POSIX calls, relative to one open directory. Files and directories are
// accessible only to their owner (0700, 0600) and closed on exec. An error is a sentence with the operation, the path
// and the system's error text. Only interrupted calls are retried. Calls block. Different threads may use different
// files at the same time, but not the same file.
#ifndef METASTORE_STORAGE_POSIX_FILES_POSIX_H_
#define METASTORE_STORAGE_POSIX_FILES_POSIX_H_

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/host/port/files.h"
#include "storage/posix/shrinker_posix.h"

namespace metastore::storage {

class PosixFiles final : public port::Files {
 public:
  /// For a member. Creates the directory and its parents if they are missing, and locks it until destroyed.
  /// If it creates the file `lock`, it removes it at the end, because etcdutl restores only into an empty directory.
  /// Errors: another process has locked it.
  static port::StorageResult<std::unique_ptr<PosixFiles>> open_exclusively(const std::string& directory);
  /// The same without a lock.
  static port::StorageResult<std::unique_ptr<PosixFiles>> open_or_create(const std::string& directory);
  /// For a tool that only reads. The directory must exist; another process may be using it.
  static port::StorageResult<std::unique_ptr<PosixFiles>> open_existing(const std::string& directory);
  /// Whether a process has locked the file exclusively. False if it cannot be opened.
  static bool is_locked(const std::string& path);
  /// The same for the lock of open_exclusively(). This takes no lock, so it cannot make a member's start fail.
  static bool is_held(const std::string& path);
  /// One file outside any data directory.
  static port::StorageResult<std::unique_ptr<port::File>> open_to_read(const std::string& path);

  /// From now on, the paths of the log lead to `directory` (--wal-dir), which is created and locked like this one.
  /// Does nothing if `directory` is empty. A log that is already in this directory stays in use: the result is false if
  /// `directory` is ignored for that reason.
  port::StorageResult<bool> keep_log_in(const std::string& directory) {
    return use_log_in(directory, open_exclusively);
  }

  /// The files `lock` are removed at the end even if a killed process has left them.
  void adopt_locks();
  /// Removes them now, for a process that ends without destructors. A signal handler may call it.
  void remove_locks() const;
  /// Like keep_log_in(), for a tool that only reads: `directory` must exist, and is not locked.
  port::StorageResult<bool> find_log_in(const std::string& directory) { return use_log_in(directory, open_existing); }

  ~PosixFiles() override;
  PosixFiles(const PosixFiles&) = delete;
  PosixFiles& operator=(const PosixFiles&) = delete;

  port::StorageResult<std::unique_ptr<port::File>> open(std::string_view path, port::OpenMode mode) override;
  bool exists(std::string_view path) override;
  port::StorageResult<std::vector<std::string>> list(std::string_view directory) override;
  port::StorageStatus create_directory(std::string_view path) override;
  port::StorageStatus rename(std::string_view from, std::string_view to) override;
  port::StorageStatus remove(std::string_view path) override;
  port::StorageStatus sync_directory(std::string_view directory) override;

  port::StorageStatus link(std::string_view from, std::string_view to) override;
  port::StorageResult<std::uint64_t> free_bytes(std::string_view directory) override;
  bool is_displaced() override;
  std::string full_path(std::string_view path) const;
  /// Files that are opened later, and directories, are not synced (--unsafe-no-fsync).
  void stop_syncing() { syncs_ = false; }

 private:
  PosixFiles(std::string directory, int descriptor) : directory_(std::move(directory)), descriptor_(descriptor) {}

  port::StorageResult<bool> use_log_in(const std::string& directory, decltype(open_existing) open_directory);
  /// Whether the locked file still has its name.
  bool has_named_lock() const;
  /// `path` for the system calls: relative to this directory, or absolute.
  std::string relative(std::string_view path) const;

  const std::string directory_;
  const int descriptor_;
  int lock_descriptor_ = -1;
  bool owns_lock_file_ = false;
  bool syncs_ = true;
  Shrinker shrinker_;
  std::unique_ptr<PosixFiles> log_;  ///< Null if the log is in this directory.
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_POSIX_FILES_POSIX_H_
