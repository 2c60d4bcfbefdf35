#include "server/archive_directory_posix.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

namespace metastore::server {
namespace {

/// Whether the path leads to the open file.
bool leads_to(const std::string& path, int descriptor) {
  struct stat held{};
  struct stat named{};
  return ::fstat(descriptor, &held) == 0 && ::stat(path.c_str(), &named) == 0 && held.st_dev == named.st_dev &&
         held.st_ino == named.st_ino;
}

}  // namespace

ArchiveDirectory::~ArchiveDirectory() {
  if (lock_ >= 0) ::close(lock_);
}

port::StorageResult<port::Files*> ArchiveDirectory::open() {
  files_ = TRY(storage::PosixFiles::open_or_create(path_));
  return files_.get();
}

bool ArchiveDirectory::lock(const std::string& name) {
  const std::string path = files_->full_path(name);
  if (!leads_to(path, lock_)) {
    if (lock_ >= 0) ::close(lock_);
    lock_ = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  }
  // Another user's process has made the file. A directory that takes no file fails at the next write.
  if (lock_ < 0) return !files_->exists(name) || errno == EROFS;
  return ::flock(lock_, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK;
}

}  // namespace metastore::server
