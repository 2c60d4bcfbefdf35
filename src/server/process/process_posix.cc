#include "server/process/process_posix.h"

#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <limits>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

/// jemalloc's. It is null in programs with another allocator.
extern "C" [[gnu::weak]] int mallctl(const char*, void*, std::size_t*, void*, std::size_t);

namespace metastore::server {
namespace {

constexpr std::uint64_t second = 1'000'000'000;
constexpr std::chrono::milliseconds sample_interval{250};
/// On average, the sampler lists at most this many descriptors in an interval. More are counted less often.
constexpr std::uint64_t descriptors_an_interval = 500;
/// A process rarely moves to another control group, so the sampler searches for its files less often than it reads
/// them.
constexpr std::uint64_t intervals_a_search = 20;

std::string content_of(const char* path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

std::uint64_t limit_of(int resource) {
  rlimit limit{};
  if (getrlimit(static_cast<__rlimit_resource_t>(resource), &limit) != 0) return 0;
  return limit.rlim_cur == RLIM_INFINITY ? std::numeric_limits<std::uint64_t>::max() : limit.rlim_cur;
}

/// Seconds since 1970 at which the machine started: the line "btime" of /proc/stat.
std::uint64_t boot_second() {
  std::istringstream lines(content_of("/proc/stat"));
  std::string word;
  std::uint64_t value = 0;
  while (lines >> word) {
    if (word == "btime" && lines >> value) return value;
    lines.ignore(std::numeric_limits<std::streamsize>::max(), '\n');
  }
  return 0;
}

WallTime start_time() {
  // The name in the second field may contain anything. After its closing parenthesis, fields are counted from 3.
  const std::string stat = content_of("/proc/self/stat");
  std::istringstream fields(stat.substr(std::min(stat.rfind(')') + 1, stat.size())));
  std::string skipped;
  for (int number = 3; number < 22; ++number) fields >> skipped;
  std::uint64_t ticks = 0;
  fields >> ticks;
  const std::uint64_t tick = second / static_cast<std::uint64_t>(sysconf(_SC_CLK_TCK));
  return {static_cast<std::int64_t>(boot_second() * second + ticks * tick)};
}

Duration cpu_time(clockid_t clock) {
  timespec ran{};
  ::clock_gettime(clock, &ran);
  return Duration::seconds(ran.tv_sec) + Duration::nanoseconds(ran.tv_nsec);
}

/// The first numbers in an open file. Zeros if it cannot be read.
std::array<std::uint64_t, 3> counters_in(int file) {
  std::array<char, 128> text{};
  std::array<std::uint64_t, 3> counters{};
  if (::pread(file, text.data(), text.size() - 1, 0) < 0) return counters;
  char* next = text.data();
  for (std::uint64_t& counter : counters) counter = std::strtoull(next, &next, 10);
  return counters;
}

std::uint64_t bytes_of_pages(std::uint64_t pages) { return pages * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE)); }

std::uint64_t open_descriptors() {
  // From Linux 6.2 on, the size of the directory is the count. Source: Documentation/filesystems/proc.rst.
  if (struct stat status{}; ::stat("/proc/self/fd", &status) == 0 && status.st_size > 0)
    return static_cast<std::uint64_t>(status.st_size);
  std::error_code error;
  std::uint64_t count = 0;
  for (std::filesystem::directory_iterator entry("/proc/self/fd", error); entry != end(entry); entry.increment(error))
    ++count;
  if (error) return error == std::errc::too_many_files_open ? limit_of(RLIMIT_NOFILE) : 0;
  // Reading this directory takes one descriptor itself.
  return count - 1;
}

bool lacks_descriptor(const std::ifstream& file) { return !file && (errno == EMFILE || errno == ENFILE); }

/// The directories of the control groups whose limits apply. Nothing if no file descriptor is free.
std::optional<std::vector<std::string>> cgroup_directories(const std::string& root, const std::string& controller) {
  std::ifstream groups(root + "/proc/self/cgroup");
  if (lacks_descriptor(groups)) return std::nullopt;
  std::vector<std::string> directories;
  // Each line is "number:controllers:path". Version 2 names no controllers.
  for (std::string number, controllers, path;
       std::getline(groups, number, ':') && std::getline(groups, controllers, ':') && std::getline(groups, path);) {
    if (!controllers.empty() && !(',' + controllers + ',').contains(',' + controller + ',')) continue;
    const std::string mount = root + (controllers.empty() ? "/sys/fs/cgroup" : "/sys/fs/cgroup/" + controller);
    // The limits of the groups above apply too. A container may see only the top one.
    for (path += '/'; path.starts_with('/');) {
      path.erase(path.rfind('/'));
      directories.push_back(mount + path);
    }
  }
  return directories;
}

/// Nothing if no file descriptor is free.
std::optional<std::vector<std::string>> memory_limit_files(const std::string& root) {
  const auto directories = cgroup_directories(root, "memory");
  if (!directories) return std::nullopt;
  std::vector<std::string> paths;
  for (const std::string& directory : *directories) {
    for (const char* const name : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"}) {
      if (::access((directory + name).c_str(), R_OK) == 0) paths.push_back(directory + name);
    }
  }
  return paths;
}

/// 0 if no file descriptor is free, or a group is gone.
std::uint64_t lowest_memory_limit(const std::optional<std::vector<std::string>>& paths) {
  if (!paths) return 0;
  std::uint64_t bytes = machine_memory_bytes();
  for (const std::string& path : *paths) {
    const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
    if (file < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOENT)) return 0;
    if (file < 0) continue;
    // "max" reads as 0.
    if (const std::uint64_t limit = counters_in(file)[0]; limit != 0) bytes = std::min(bytes, limit);
    ::close(file);
  }
  return bytes;
}

}  // namespace

ProcessPosix::ProcessPosix(const std::atomic<std::uint64_t>& dropped_log_lines)
    : dropped_log_lines_(dropped_log_lines),
      started_(start_time()),
      statm_(::open("/proc/self/statm", O_RDONLY | O_CLOEXEC)),
      schedstat_(::open("/proc/thread-self/schedstat", O_RDONLY | O_CLOEXEC)),
      memory_limit_bytes_(usable_memory_bytes()),
      descriptors_(open_descriptors()),
      sampler_([this] { sample_until_stopped(); }) {}

ProcessPosix::~ProcessPosix() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  stop_.notify_one();
  sampler_.join();
  for (const int file : {statm_, schedstat_}) {
    if (file >= 0) ::close(file);
  }
}

void ProcessPosix::sample_until_stopped() {
  ::pthread_setname_np(::pthread_self(), "sampler");
  std::unique_lock lock(mutex_);
  std::optional<std::vector<std::string>> limit_files;
  std::uint64_t samples = 0;
  for (std::uint64_t intervals = 0; !stop_.wait_for(lock, sample_interval, [this] { return is_stopping_; });) {
    if (samples++ % intervals_a_search == 0 || memory_limit_bytes_ == 0) limit_files = memory_limit_files("");
    memory_limit_bytes_ = lowest_memory_limit(limit_files);
    if (++intervals * descriptors_an_interval < descriptors_) continue;
    intervals = 0;
    descriptors_ = open_descriptors();
  }
}

port::ProcessUse ProcessPosix::use() const {
  const auto [all, resident, of_files] = counters_in(statm_);
  // Source: Linux's Documentation/scheduler/sched-stats.rst. Without these statistics, only the CPU time counts.
  const auto waited = Duration::nanoseconds(static_cast<std::int64_t>(counters_in(schedstat_)[1]));
  return {.cpu = cpu_time(CLOCK_PROCESS_CPUTIME_ID),
          .thread_busy = cpu_time(CLOCK_THREAD_CPUTIME_ID) + waited,
          .started = started_,
          .resident_bytes = bytes_of_pages(resident),
          .virtual_bytes = bytes_of_pages(all),
          .virtual_bytes_max = limit_of(RLIMIT_AS),
          .descriptors = descriptors_,
          .descriptors_max = limit_of(RLIMIT_NOFILE),
          .dropped_log_lines = dropped_log_lines_};
}

std::uint64_t ProcessPosix::anonymous_bytes() const {
  const auto [all, resident, of_files] = counters_in(statm_);
  return bytes_of_pages(resident - of_files);
}

void ProcessPosix::trim() const {
  // 4096 is MALLCTL_ARENAS_ALL. If this fails, the pages go back within five seconds.
  if (mallctl != nullptr) static_cast<void>(mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0));
}

std::uint64_t machine_memory_bytes() { return bytes_of_pages(static_cast<std::uint64_t>(sysconf(_SC_PHYS_PAGES))); }

std::uint64_t usable_memory_bytes(const std::string& root) { return lowest_memory_limit(memory_limit_files(root)); }

std::size_t usable_cores(const std::string& root) {
  cpu_set_t set;
  // The call fails on a machine with more than 1,024 cores.
  std::int64_t cores = ::sched_getaffinity(0, sizeof set, &set) == 0 ? CPU_COUNT(&set) : sysconf(_SC_NPROCESSORS_ONLN);
  for (const std::string& directory : cgroup_directories(root, "cpu").value_or(std::vector<std::string>())) {
    // Version 2 has the quota and the period in one file, and version 1 in two. No limit is "max" or -1.
    std::stringstream limit;
    for (const char* const name : {"/cpu.max", "/cpu.cfs_quota_us", "/cpu.cfs_period_us"})
      limit << content_of((directory + name).c_str()) << ' ';
    if (std::int64_t quota = 0, period = 0; limit >> quota >> period && quota > 0 && period > 0)
      cores = std::min(cores, quota / period);
  }
  return static_cast<std::size_t>(std::max<std::int64_t>(cores, 1));
}

void open_standard_descriptors() {
  // open() returns the lowest free number. If /dev/null cannot be opened, the descriptors stay closed.
  for (int opened = 0; opened >= 0 && opened <= STDERR_FILENO;) {
    opened = ::open("/dev/null", O_RDWR);
    if (opened > STDERR_FILENO) ::close(opened);
  }
}

Status<std::string> lock_memory() {
  // Under a finite limit, allocations would fail once they reach it. A limit of 0 makes mlockall(2) fail now instead,
  // unless the process is exempt from limits.
  rlimit limit{};
  const bool is_unlimited = ::getrlimit(RLIMIT_MEMLOCK, &limit) == 0 && limit.rlim_max == RLIM_INFINITY;
  limit.rlim_cur = is_unlimited ? RLIM_INFINITY : 0;
  if (::setrlimit(RLIMIT_MEMLOCK, &limit) == 0 && ::mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) == 0)
    return Done{};
  return std::string("--memory-mlock needs 'ulimit -l unlimited' (systemd: LimitMEMLOCK=infinity) or CAP_IPC_LOCK");
}

void fit_pages_to(std::uint64_t memory_limit_bytes) {
  constexpr std::uint64_t small_limit_bytes = 512 << 20;
  // If a sandbox refuses this, the ledger counts the pages as Use::other.
  if (memory_limit_bytes <= small_limit_bytes) static_cast<void>(::prctl(PR_SET_THP_DISABLE, 1UL, 0UL, 0UL, 0UL));
}

}  // namespace metastore::server
