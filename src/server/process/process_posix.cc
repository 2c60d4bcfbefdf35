#include "server/process/process_posix.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <limits>
#include <sstream>
#include <string>

/// jemalloc's. It is null in programs with another allocator.
extern "C" [[gnu::weak]] int mallctl(const char*, void*, std::size_t*, void*, std::size_t);

namespace metastore::server {
namespace {

constexpr std::uint64_t second = 1'000'000'000;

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

/// Source: Linux's Documentation/scheduler/sched-stats.rst. Without these statistics, only the CPU time counts.
Duration thread_busy_time() {
  timespec ran{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &ran);
  std::int64_t skipped = 0, waited = 0;
  std::ifstream("/proc/thread-self/schedstat") >> skipped >> waited;
  return Duration::seconds(ran.tv_sec) + Duration::nanoseconds(ran.tv_nsec + waited);
}

std::uint64_t open_descriptors() {
  std::error_code error;
  const std::filesystem::directory_iterator directory("/proc/self/fd", error);
  if (error) return 0;
  // Reading this directory takes one descriptor itself.
  return static_cast<std::uint64_t>(std::distance(begin(directory), end(directory))) - 1;
}

}  // namespace

port::ProcessUse ProcessPosix::use() const {
  port::ProcessUse use;
  // The name in the second field may contain anything. After its closing parenthesis, fields are counted from 3.
  const std::string stat = content_of("/proc/self/stat");
  std::istringstream fields(stat.substr(std::min(stat.rfind(')') + 1, stat.size())));
  std::string state;
  fields >> state;
  std::uint64_t field[25] = {};
  for (int number = 4; number <= 24; ++number) {
    std::int64_t value = 0;
    fields >> value;
    field[number] = static_cast<std::uint64_t>(value);
  }
  const auto ticks_a_second = static_cast<std::uint64_t>(sysconf(_SC_CLK_TCK));
  const auto nanoseconds = [&](std::uint64_t ticks) { return ticks * (second / ticks_a_second); };
  use.cpu = Duration::nanoseconds(static_cast<std::int64_t>(nanoseconds(field[14] + field[15])));
  use.thread_busy = thread_busy_time();
  use.started.unix_nanoseconds = static_cast<std::int64_t>(boot_second() * second + nanoseconds(field[22]));
  use.virtual_bytes = field[23];
  use.resident_bytes = field[24] * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
  use.virtual_bytes_max = limit_of(RLIMIT_AS);
  use.descriptors = open_descriptors();
  use.descriptors_max = limit_of(RLIMIT_NOFILE);
  return use;
}

std::uint64_t ProcessPosix::anonymous_bytes() const {
  // The file stays open: it is read 100 times a second, also when clients have taken all other descriptors.
  static const int statm = ::open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
  std::array<char, 128> text{};
  if (::pread(statm, text.data(), text.size() - 1, 0) < 0) return 0;
  std::array<std::uint64_t, 3> pages;
  char* next = text.data();
  for (std::uint64_t& count : pages) count = std::strtoull(next, &next, 10);
  const auto [all, resident, of_files] = pages;
  return (resident - of_files) * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
}

void ProcessPosix::trim() const {
  // 4096 is MALLCTL_ARENAS_ALL. If this fails, the pages go back within five seconds.
  if (mallctl != nullptr) static_cast<void>(mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0));
}

std::uint64_t ProcessPosix::memory_limit_bytes() const { return usable_memory_bytes(); }

std::uint64_t usable_memory_bytes(const std::string& root) {
  auto bytes = static_cast<std::uint64_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
  const auto lacks_descriptor = [](const std::ifstream& file) { return !file && (errno == EMFILE || errno == ENFILE); };
  std::ifstream groups(root + "/proc/self/cgroup");
  if (lacks_descriptor(groups)) return 0;
  // Each line is "number:controllers:path". Version 2 names no controllers.
  for (std::string number, controllers, path;
       std::getline(groups, number, ':') && std::getline(groups, controllers, ':') && std::getline(groups, path);) {
    if (!controllers.empty() && controllers != "memory") continue;
    const std::string mount = root + (controllers.empty() ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory");
    // The limits of the groups above apply too. A container may see only the top one.
    for (path += '/'; path.starts_with('/');) {
      path.erase(path.rfind('/'));
      for (const char* const name : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"}) {
        std::ifstream file(std::string(mount).append(path).append(name));
        if (lacks_descriptor(file)) return 0;
        if (std::uint64_t limit = 0; file >> limit) bytes = std::min(bytes, limit);
      }
    }
  }
  return bytes;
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

}  // namespace metastore::server
