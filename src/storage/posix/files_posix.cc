#include "storage/posix/files_posix.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>

#include "core/base/assert.h"
#include "storage/posix/file_posix.h"
#include "storage/posix/path_slips_posix.h"
#include "storage/wal_segment.h"

namespace metastore::storage {

using port::OpenMode;
using port::StorageError;
using port::StorageResult;
using port::StorageStatus;

namespace {

constexpr const char* lock_name = "lock";

/// Creates `directory` and its parents. Each is made durable in its own parent.
StorageStatus make_directories(const std::string& directory) {
  TRY(check_new_directory(directory));
  for (std::size_t end = directory.find('/', 1);; end = directory.find('/', end + 1)) {
    const std::string path = directory.substr(0, end);
    if (::mkdir(path.c_str(), 0700) == 0) {
      const std::size_t slash = path.find_last_of('/');
      const std::string parent = slash == std::string::npos ? "." : path.substr(0, std::max<std::size_t>(slash, 1));
      const int descriptor = ::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
      if (descriptor < 0) return failed("open", parent);
      const int result = ::fsync(descriptor);
      const StorageError error = failed("sync the directory", parent);
      ::close(descriptor);
      if (result != 0) return error;
    } else if (errno != EEXIST) {
      return failed("make the directory", path);
    }
    if (end == std::string::npos) return Done{};
  }
}

}  // namespace

StorageResult<std::unique_ptr<PosixFiles>> PosixFiles::open_existing(const std::string& directory) {
  const int descriptor = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) return failed("open the directory", directory);
  return std::unique_ptr<PosixFiles>(new PosixFiles(directory, descriptor));
}

StorageResult<std::unique_ptr<PosixFiles>> PosixFiles::open_or_create(const std::string& directory) {
  TRY(make_directories(directory));
  return open_existing(directory);
}

StorageResult<std::unique_ptr<PosixFiles>> PosixFiles::open_exclusively(const std::string& directory) {
  StorageResult<std::unique_ptr<PosixFiles>> files = open_or_create(directory);
  if (!files) return files;
  PosixFiles& self = *files.value();
  const std::string lock_path = self.full_path(lock_name);
  for (;;) {
    const bool is_new = !self.exists(lock_name);
    const int lock = self.lock_descriptor_ = ::openat(self.descriptor_, lock_name, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (lock < 0) return failed("open", lock_path);
    if (uninterrupted([lock] { return ::flock(lock, LOCK_EX | LOCK_NB); }) != 0) {
      if (errno != EWOULDBLOCK) return failed("lock", lock_path);
      break;
    }
    if (self.has_named_lock()) {
      // For is_held(), because flock has no query. NFS refuses this second lock, and shows the first one instead.
      struct flock whole{.l_type = F_WRLCK};
      static_cast<void>(::fcntl(lock, F_OFD_SETLK, &whole));
      self.owns_lock_file_ = is_new;
      return files;
    }
    // The former holder has removed the file between the two calls.
    ::close(lock);
  }
  return StorageError{"another process is using the data directory " + directory + " (it holds " + lock_path + ")",
                      "stop it, or choose another data directory"};
}

bool PosixFiles::has_named_lock() const {
  struct stat held{};
  struct stat named{};
  return ::fstat(lock_descriptor_, &held) == 0 && ::fstatat(descriptor_, lock_name, &named, 0) == 0 &&
         held.st_ino == named.st_ino;
}

bool PosixFiles::is_displaced() {
  struct stat held{};
  struct stat named{};
  const bool is_same = ::fstat(descriptor_, &held) == 0 && ::stat(directory_.c_str(), &named) == 0 &&
                       held.st_dev == named.st_dev && held.st_ino == named.st_ino;
  return !is_same || (log_ != nullptr && log_->is_displaced());
}

void PosixFiles::adopt_locks() {
  owns_lock_file_ = true;
  if (log_ != nullptr) log_->owns_lock_file_ = true;
}

void PosixFiles::remove_locks() const {
  for (const PosixFiles* files : std::initializer_list<const PosixFiles*>{this, log_.get()}) {
    // If this fails, the file stays, as after a kill.
    if (files != nullptr && files->owns_lock_file_ && files->has_named_lock())
      ::unlinkat(files->descriptor_, lock_name, 0);
  }
}

StorageResult<std::unique_ptr<port::File>> PosixFiles::open_to_read(const std::string& path) {
  const int descriptor = uninterrupted([&] { return ::open(path.c_str(), O_RDONLY | O_CLOEXEC); });
  if (descriptor < 0) return failed("open", path);
  return std::unique_ptr<port::File>(new PosixFile(path, descriptor, true));
}

StorageResult<bool> PosixFiles::use_log_in(const std::string& directory, decltype(open_existing) open_directory) {
  if (directory.empty()) return true;
  // A directory that cannot be examined counts as another one, and opening it says why.
  std::error_code error;
  if (exists(wal_directory)) {
    const std::vector<Segment> segments = TRY(list_segments(*this, wal_directory));
    if (!segments.empty()) return std::filesystem::equivalent(directory, full_path(wal_directory), error);
  }
  if (std::filesystem::equivalent(directory, directory_, error)) {
    return StorageError{"--wal-dir and --data-dir are both " + directory, "leave out --wal-dir"};
  }
  log_ = TRY(open_directory(std::filesystem::absolute(directory, error)));
  return true;
}

PosixFiles::~PosixFiles() {
  remove_locks();
  if (lock_descriptor_ >= 0) ::close(lock_descriptor_);
  ::close(descriptor_);
}

std::string PosixFiles::relative(std::string_view path) const {
  if (log_ != nullptr && path.starts_with(wal_directory)) return full_path(path);
  return path.empty() ? "." : std::string(path);
}

std::string PosixFiles::full_path(std::string_view path) const {
  if (log_ != nullptr && path.starts_with(wal_directory)) {
    return log_->directory_ + std::string(path.substr(wal_directory.size()));
  }
  return path.empty() ? directory_ : directory_ + "/" + std::string(path);
}

StorageResult<std::unique_ptr<port::File>> PosixFiles::open(std::string_view path, OpenMode mode) {
  int flags = O_CLOEXEC;
  switch (mode) {
    case OpenMode::read:
      flags |= O_RDONLY;
      break;
    case OpenMode::read_write:
      flags |= O_RDWR;
      break;
    case OpenMode::create:
      flags |= O_RDWR | O_CREAT | O_EXCL;
      break;
  }
  const int descriptor = uninterrupted([&] { return ::openat(descriptor_, relative(path).c_str(), flags, 0600); });
  if (descriptor < 0) return failed(mode == OpenMode::create ? "create" : "open", full_path(path));
  return std::unique_ptr<port::File>(new PosixFile(full_path(path), descriptor, syncs_));
}

bool PosixFiles::exists(std::string_view path) {
  return ::faccessat(descriptor_, relative(path).c_str(), F_OK, 0) == 0;
}

StorageResult<std::vector<std::string>> PosixFiles::list(std::string_view directory) {
  const int descriptor = ::openat(descriptor_, relative(directory).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) return failed("open the directory", full_path(directory));
  DIR* stream = ::fdopendir(descriptor);
  if (stream == nullptr) {
    const StorageError error = failed("list", full_path(directory));
    ::close(descriptor);
    return error;
  }
  std::vector<std::string> names;
  errno = 0;
  while (const dirent* entry = ::readdir(stream)) {
    const std::string_view name = entry->d_name;
    if (name != "." && name != "..") names.emplace_back(name);
  }
  const bool complete = errno == 0;
  const StorageError error = failed("list", full_path(directory));
  ::closedir(stream);
  if (!complete) return error;
  std::sort(names.begin(), names.end());
  return names;
}

StorageStatus PosixFiles::create_directory(std::string_view path) {
  if (::mkdirat(descriptor_, relative(path).c_str(), 0700) != 0 && errno != EEXIST) {
    return failed("make the directory", full_path(path));
  }
  return Done{};
}

StorageStatus PosixFiles::rename(std::string_view from, std::string_view to) {
  const int replaced = Shrinker::open(descriptor_, relative(to).c_str());
  StorageStatus status = Done{};
  if (::renameat(descriptor_, relative(from).c_str(), descriptor_, relative(to).c_str()) != 0) {
    status = failed("rename " + full_path(from) + " to", full_path(to));
  }
  shrinker_.take(replaced);
  return status;
}

bool PosixFiles::is_locked(const std::string& path) {
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return false;
  const bool locked = ::flock(descriptor, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
  ::close(descriptor);
  return locked;
}

bool PosixFiles::is_held(const std::string& path) {
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return false;
  struct flock whole{.l_type = F_RDLCK};
  const bool is_found = ::fcntl(descriptor, F_OFD_GETLK, &whole) == 0 && whole.l_type != F_UNLCK;
  ::close(descriptor);
  return is_found;
}

StorageStatus PosixFiles::link(std::string_view from, std::string_view to) {
  if (::linkat(descriptor_, relative(from).c_str(), descriptor_, relative(to).c_str(), 0) != 0)
    return failed("link", full_path(from));
  return Done{};
}

StorageResult<std::uint64_t> PosixFiles::free_bytes(std::string_view directory) {
  struct statvfs space{};
  if (::statvfs(full_path(directory).c_str(), &space) != 0) return failed("measure the disk of", full_path(directory));
  // A file system without a size, such as ramfs, reports no blocks at all.
  return space.f_blocks == 0 ? UINT64_MAX : std::uint64_t{space.f_bavail} * space.f_frsize;
}

StorageStatus PosixFiles::remove(std::string_view path) {
  const int removed = Shrinker::open(descriptor_, relative(path).c_str());
  StorageStatus status = Done{};
  if (::unlinkat(descriptor_, relative(path).c_str(), 0) != 0) status = failed("remove", full_path(path));
  shrinker_.take(removed);
  return status;
}

StorageStatus PosixFiles::sync_directory(std::string_view directory) {
  if (!syncs_) return Done{};
  const int descriptor = ::openat(descriptor_, relative(directory).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) return failed("open the directory", full_path(directory));
  const int result = ::fsync(descriptor);
  const StorageError error = failed("sync the directory", full_path(directory));
  ::close(descriptor);
  if (result != 0) return error;
  return Done{};
}

}  // namespace metastore::storage
