#include "storage/posix/shrinker_posix.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>

#include "core/base/descriptors.h"

namespace metastore::storage {

namespace {

/// About 200 MB a second.
constexpr off_t cut_bytes = 1 << 20;
constexpr std::chrono::milliseconds cut_pause{4};
/// The engine's readers leave a replaced file within so many pauses.
constexpr int refusals_max = 250;

/// 0 if that is unknown.
std::size_t waiting_files_max_beside(int file) {
  struct statvfs space{};
  rlimit descriptors{};
  if (::fstatvfs(file, &space) != 0 || ::getrlimit(RLIMIT_NOFILE, &descriptors) != 0) return 0;
  return Shrinker::waiting_files_max(std::uint64_t{space.f_bavail} * space.f_frsize, descriptors.rlim_cur);
}

}  // namespace

std::size_t Shrinker::waiting_files_max(std::uint64_t free_bytes, std::uint64_t descriptors) {
  // Sixteen log segments take 1 GiB. They may wait for each 2 GiB that are free.
  constexpr std::uint64_t files = 16;
  return std::min(files * (free_bytes >> 31), files + descriptors_for_removed_files(descriptors));
}

Shrinker::~Shrinker() {
  {
    const std::scoped_lock lock(mutex_);
    is_stopping_ = true;
  }
  changed_.notify_one();
  thread_.reset();
  for (const int file : files_) ::close(file);
}

int Shrinker::open(int directory, const char* path) {
  struct stat status{};
  if (::fstatat(directory, path, &status, AT_SYMLINK_NOFOLLOW) != 0 || status.st_size <= cut_bytes) return -1;
  return ::openat(directory, path, O_WRONLY | O_CLOEXEC);
}

void Shrinker::take(int file) {
  if (file < 0) return;
  if (waiting_files_max_beside(file) == 0 || !has_thread()) return static_cast<void>(::close(file));
  const std::scoped_lock lock(mutex_);
  files_.push_back(file);
  changed_.notify_one();
}

bool Shrinker::has_thread() {
  const std::scoped_lock lock(mutex_);
  if (!thread_ || !thread_->has_begun()) thread_.emplace("shrink-files", [this] { work(); });
  return thread_->has_begun();
}

Shrinker::Cut Shrinker::cut(int file) {
  struct stat status{};
  if (::fstat(file, &status) != 0 || status.st_nlink > 0 || status.st_size <= cut_bytes) return Cut::impossible;
  // Linux grants a write lease only if the file is open nowhere else. If it is opened meanwhile, by way of /proc, this
  // process gets a signal. SIGURG is ignored by default.
  if (::fcntl(file, F_SETSIG, SIGURG) != 0 || ::fcntl(file, F_SETLEASE, F_WRLCK) != 0) return Cut::refused;
  const bool is_cut = ::ftruncate(file, status.st_size - cut_bytes) == 0;
  return ::fcntl(file, F_SETLEASE, F_UNLCK) == 0 && is_cut ? Cut::made : Cut::impossible;
}

void Shrinker::work() {
  std::unique_lock lock(mutex_);
  for (int refusals = 0;;) {
    changed_.wait(lock, [this] { return is_stopping_ || !files_.empty(); });
    if (is_stopping_) return;
    const int file = files_.front();
    const std::size_t waiting = files_.size();
    lock.unlock();
    const Cut result = waiting > waiting_files_max_beside(file) ? Cut::impossible : cut(file);
    refusals += result == Cut::refused;
    const bool is_over = result == Cut::impossible || refusals == refusals_max;
    if (is_over) ::close(file);
    lock.lock();
    if (is_over) {
      files_.pop_front();
      refusals = 0;
    } else {
      changed_.wait_for(lock, cut_pause, [this] { return is_stopping_; });
    }
  }
}

}  // namespace metastore::storage
