#include "tools/bench/disk_posix.h"

#include <linux/magic.h>
#include <sys/file.h>
#include <sys/vfs.h>

#include <filesystem>
#include <fstream>
#include <set>

#include "core/base/text.h"
#include "storage/posix/file_posix.h"

namespace metastore::bench {
namespace {

namespace fs = std::filesystem;

struct FileLock {
  int process = 0;
  std::string device;  ///< "254:1".
};

/// Both programs lock a file or folder of their data with flock(). Everyone may read this list, unlike the open files
/// of another user.   Source: proc_locks(5).
std::vector<FileLock> file_locks() {
  std::vector<FileLock> locks;
  std::ifstream lines("/proc/locks");
  for (std::string line; std::getline(lines, line);) {
    int process = 0;
    unsigned high = 0;
    unsigned low = 0;
    // NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion): the kernel has written these numbers.
    if (std::sscanf(line.c_str(), "%*s %*s %*s %*s %d %x:%x:", &process, &high, &low) == 3)
      locks.push_back({process, std::to_string(high) + ":" + std::to_string(low)});
  }
  return locks;
}

/// Adds the whole disks below a block device. A file system without one stands for itself.
/// Source: Linux's Documentation/ABI/stable/sysfs-block.
void add_disks(const fs::path& device, std::set<fs::path>& disks) {
  std::error_code missing;
  fs::path disk = fs::weakly_canonical(device, missing);
  if (fs::exists(disk / "partition", missing)) disk = disk.parent_path();
  disks.insert(disk);
  for (const fs::directory_entry& part : fs::directory_iterator(disk / "slaves", missing)) add_disks(part, disks);
}

std::set<fs::path> disks_of(const FileLock& lock) {
  std::set<fs::path> disks;
  add_disks("/sys/dev/block/" + lock.device, disks);
  return disks;
}

}  // namespace

std::optional<std::string> other_user_of_disk(const std::string& folder) {
  // On btrfs and overlays, stat() gives another device than the list of locks. So we look for a lock of our own.
  const int descriptor = ::open(folder.c_str(), O_RDONLY | O_CLOEXEC);
  const bool is_locked = ::flock(descriptor, LOCK_SH) == 0;
  const std::vector<FileLock> locks = file_locks();
  ::close(descriptor);
  const auto own = std::ranges::find(locks, ::getpid(), &FileLock::process);
  if (!is_locked || own == locks.end()) return "a member that /proc/locks does not show";
  const std::set<fs::path> own_disks = disks_of(*own);
  for (const FileLock& lock : locks) {
    std::string name;
    std::getline(std::ifstream("/proc/" + std::to_string(lock.process) + "/comm"), name);
    const bool is_store = name.starts_with("etcd") || name.starts_with("metastore") || name.starts_with("k3s");
    if (!is_store || lock.process == own->process) continue;
    if (std::ranges::any_of(disks_of(lock), [&](const fs::path& disk) { return own_disks.contains(disk); }))
      return to_notation(name) + " (process " + std::to_string(lock.process) + ")";
  }
  return std::nullopt;
}

bool is_in_memory(const std::string& folder) {
  struct statfs system{};
  return ::statfs(folder.c_str(), &system) == 0 && (system.f_type == TMPFS_MAGIC || system.f_type == RAMFS_MAGIC);
}

Report time_syncs(const std::string& folder, Clock::duration time) {
  constexpr std::size_t blocks = 256;
  const std::string block(4'096, 'x');
  const BytesView part = block;
  const std::string path = folder + "/syncs";
  storage::PosixFile file(path, ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600), true);
  port::StorageStatus status = file.write_zeros(0, blocks * block.size());
  if (status) status = file.sync();
  Report report;
  for (const Clock::time_point end = Clock::now() + time; status && (report.done == 0 || Clock::now() < end);) {
    const Clock::time_point begin = Clock::now();
    status = file.write_at(report.done++ % blocks * block.size(), {&part, 1});
    if (status) status = file.sync();
    report.latency(Clock::now() - begin);
  }
  if (!status) die(status.error().message());
  return report;
}

}  // namespace metastore::bench
