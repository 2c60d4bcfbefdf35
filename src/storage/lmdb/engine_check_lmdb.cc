#include "storage/lmdb/engine_check_lmdb.h"

#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <deque>
#include <new>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "storage/lmdb/environment_lmdb.h"
#include "storage/lmdb/rows_lmdb.h"
#include "storage/lmdb/stretches_lmdb.h"
#include "storage/posix/remedy_posix.h"
#include "storage/posix/thread_posix.h"

namespace metastore::storage {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;

namespace {

/// Only the initial size: LMDB never maps a file smaller than it is.
constexpr std::uint64_t checked_map_bytes = 1 << 20;
/// The child's output if the file can be trusted.
constexpr std::string_view trusted = "trusted";
/// Precedes an error in the child's output.
constexpr char error_mark = '!';

[[noreturn]] void die_by_assertion(MDB_env*, const char*) { std::abort(); }

/// Writes the number of a signal that the reading has caused, as one byte. One from another process says nothing about
/// the file.
void report_crash(int number, siginfo_t* info, void*) {
  const char byte = static_cast<char>(number);
  if (info->si_code > 0 || info->si_pid == ::getpid()) ::_exit(::write(STDIN_FILENO, &byte, 1) == 1 ? 0 : 2);
  ::_exit(2);
}

std::string signal_name(int number) {
  const char* const name = ::sigabbrev_np(number);
  return name != nullptr ? "SIG" + std::string(name) : "signal " + std::to_string(number);
}

/// Writes the result of `check` into `out` and exits, without running any of the parent's code.
[[noreturn]] void run_child(const std::string& path, int out) {
  // The parent may be killed meanwhile. The next start must then find nothing held by this child, above all not the
  // lock of the directory.
  ::dup2(out, STDIN_FILENO);
  ::close_range(STDERR_FILENO + 1, ~0U, 0);
  constexpr rlimit no_core{0, 0};
  ::setrlimit(RLIMIT_CORE, &no_core);
  std::set_new_handler([] { ::_exit(2); });
  struct sigaction on_crash{};
  on_crash.sa_sigaction = report_crash;
  on_crash.sa_flags = SA_SIGINFO;
  for (const int number : {SIGBUS, SIGSEGV, SIGABRT, SIGFPE, SIGILL}) ::sigaction(number, &on_crash, nullptr);
  const StorageStatus status = check(path);
  const std::string verdict = status ? std::string(trusted) : error_mark + encode_error(status.error());
  const bool written = ::write(STDIN_FILENO, verdict.data(), verdict.size()) == static_cast<ssize_t>(verdict.size());
  ::_exit(written ? 0 : 2);
}

std::string read_all(int in) {
  std::string text;
  char part[2048];
  while (true) {
    const ssize_t got = ::read(in, part, sizeof part);
    if (got < 0 && errno == EINTR) continue;
    if (got <= 0) return text;
    text.append(part, static_cast<std::size_t>(got));
  }
}

StorageError no_child(std::string_view what) {
  const int error = errno;
  return StorageError{"cannot " + std::string(what) + " for the check of the engine's file: " + std::strerror(error),
                      remedy_for(error)};
}

}  // namespace

namespace {

/// The handle of LMDB's own table of free pages. It has a list for each transaction that freed pages.
constexpr MDB_dbi free_table = 0;
/// The first two pages are LMDB's roots.
constexpr std::uint64_t pages_before = 2;
/// So many reads at once keep a solid-state disk busy. A member that serves takes fewer, or the log's syncs would wait.
constexpr std::size_t readers_at_boot = 32;
constexpr std::size_t readers_while_serving = 6;
/// Leaves that are not scattered need threads only for the processor's work.
constexpr std::size_t readers_a_processor = 8;
constexpr std::size_t stretches_a_thread_min = 16;

/// Keeps a thread within a share of one processor. Time in which the thread waits for the disk counts as rest.
class ProcessorShare {
 public:
  explicit ProcessorShare(std::size_t sharers) : sharers_(static_cast<std::int64_t>(sharers)) {}
  void rest() const { std::this_thread::sleep_until(began_ + (used() - used_before_) * sharers_); }

 private:
  static std::chrono::nanoseconds used() {
    timespec time{};
    ASSERT(::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time) == 0);
    return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
  }

  const std::int64_t sharers_;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  const std::chrono::nanoseconds used_before_ = used();
};

/// Reads a file in one transaction. Each thread has its own.
class Inspector final : private port::RowVisitor {
 public:
  explicit Inspector(const Opened& file) : file_(file) {}

  StorageStatus begin() {
    if (const int code = transaction_.begin(environment(), MDB_RDONLY); code != 0)
      return failed("read", environment().path(), code);
    written = TRY(rows().format());
    return Done{};
  }

  /// No page may be listed twice.
  StorageResult<std::vector<bool>> free_pages() const {
    MDB_envinfo info{};
    ::mdb_env_info(environment().get(), &info);
    std::vector<bool> free(info.me_last_pgno + 1);
    const StorageStatus status = walk(free_table, {}, {}, [&free](const MDB_val&, const MDB_val& item) {
      // The number of pages, then the page numbers in descending order.
      const std::uint64_t words = item.mv_size / sizeof(std::uint64_t);
      std::uint64_t last = free.size();
      if (words == 0 || word(item, 0) >= words) return false;
      for (std::uint64_t i = 1; i <= word(item, 0); ++i) {
        const std::uint64_t page = word(item, i);
        if (page < pages_before || page >= last || free[page]) return false;
        free[page] = true;
        last = page;
      }
      return true;
    });
    TRY(status);
    return free;
  }

  /// Adds the rows from `first` on and before `end` to `found`. Empty keys exclude nothing.
  StorageStatus check_rows(Table table, const std::vector<bool>& free, BytesView first = {}, BytesView end = {}) {
    first_ = first;
    TRY(rows().read(table, found, written, *this, end));
    return check_pages(file_.handles.of(table), free, first, end);
  }

  /// No page with rows may be listed as free. LMDB would overwrite it.
  StorageStatus check_pages(MDB_dbi table, const std::vector<bool>& free, BytesView first = {},
                            BytesView end = {}) const {
    if (table == TableHandles::absent) return Done{};
    return walk(table, first, end, [&](const MDB_val& key, const MDB_val& item) {
      const auto is_used = [&](const void* place) {
        const std::uint64_t page = environment().page_of(key, place);
        return page >= pages_before && page < free.size() && !free[page];
      };
      return is_used(key.mv_data) && is_used(item.mv_data);
    });
  }

  Summary written;
  Summary found;

 private:
  StorageStatus row(BytesView, BytesView) override { return Done{}; }
  BytesView first_key() const override { return first_; }
  bool wants_outlines() const override { return true; }

  const Environment& environment() const { return *file_.environment; }
  Rows rows() const { return Rows(environment(), transaction_, file_.handles); }

  template <typename Visit>
  StorageStatus walk(MDB_dbi table, BytesView first, BytesView end, Visit visit) const {
    TableCursor cursor;
    MDB_val key = to_value(first);
    MDB_val item{};
    int code = cursor.open(transaction_, table);
    if (code == 0) code = first.empty() ? cursor.next(key, item) : cursor.seek(key, item);
    for (; code == 0 && (end.empty() || to_view(key) < end); code = cursor.next(key, item)) {
      if (!visit(key, item))
        return damaged(environment().path(), "its list of free pages contradicts itself or its rows");
    }
    if (code != 0 && code != MDB_NOTFOUND) return failed("read", environment().path(), code);
    return Done{};
  }

  static std::uint64_t word(const MDB_val& item, std::uint64_t number) {
    std::uint64_t value = 0;
    std::memcpy(&value, static_cast<const char*>(item.mv_data) + number * sizeof value, sizeof value);
    return value;
  }

  const Opened& file_;
  Transaction transaction_;
  BytesView first_;
};

/// Checks the records and the pages of all parts. Each thread takes the next stretch. Returns what it has found.
StorageResult<Summary> check_records(const Opened& file, const std::vector<std::string>& bounds,
                                     const std::vector<bool>& free, std::size_t threads_max, CheckTime time) {
  std::vector<StorageResult<Summary>> results(bounds.size() - 1, Summary());
  const auto in_parts = [](BytesView bound) { return bound.empty() ? "" : part_key(Table::records, bound, 0); };
  const auto check_stretch = [&](BytesView first, BytesView end) -> StorageResult<Summary> {
    Inspector inspector(file);
    StorageStatus status = inspector.begin();
    if (status) status = inspector.check_rows(Table::records, free, first, end);
    if (status) status = inspector.check_pages(file.handles.parts, free, in_parts(first), in_parts(end));
    TRY(status);
    return inspector.found;
  };
  const std::size_t count = std::min(threads_max, results.size() / stretches_a_thread_min);
  std::atomic<std::size_t> next = 0;
  const auto work = [&] {
    for (std::size_t i = next++; i < results.size(); i = next++) {
      // All threads together take half of a processor.
      const ProcessorShare share(2 * count);
      results[i] = check_stretch(bounds[i], bounds[i + 1]);
      if (time == CheckTime::while_serving && count > 1) share.rest();
    }
  };
  std::deque<OptionalThread> threads;
  while (threads.size() + 1 < count) threads.emplace_back("engine-check", work);
  work();
  threads.clear();

  Summary found;
  for (const StorageResult<Summary>& result : results) {
    if (!result) return result;
    found.add(result.value());
  }
  return found;
}

StorageResult<Opened> open_for_check(const std::string& path, unsigned flags) {
  std::unique_ptr<Environment> environment = TRY(Environment::open(path, checked_map_bytes, flags));
  Opened file{std::move(environment)};
  ::mdb_env_set_assert(file.environment->get(), die_by_assertion);
  if (const int code = find_tables(file); code != 0) return failed("read", path, code);
  return file;
}

}  // namespace

StorageStatus check(const std::string& path, CheckTime time) {
  if (struct stat status{}; ::stat(path.c_str(), &status) == 0 && S_ISREG(status.st_mode) && status.st_size == 0)
    return damaged(path, "it is empty");
  const std::size_t readers = time == CheckTime::at_boot ? readers_at_boot : readers_while_serving;
  const Stretches stretches = stretches_of(path);
  const Opened file = TRY(open_for_check(path, MDB_RDONLY | MDB_NOTLS | (stretches.are_scattered ? MDB_NORDAHEAD : 0)));
  Inspector inspector(file);
  TRY(inspector.begin());
  const std::vector<bool> free = TRY(inspector.free_pages());
  inspector.found = TRY(check_records(file, stretches.bounds, free,
                                      stretches.are_scattered ? readers : readers / readers_a_processor, time));
  inspector.found.has_outlines = inspector.found.has_outlines || inspector.written.has_outlines;
  for (const Table table : tables) {
    if (table == Table::records) continue;
    TRY(inspector.check_rows(table, free));
  }
  if (inspector.found == inspector.written) return inspector.check_pages(file.handles.format, free);
  return damaged(path, "its rows are not those that were written (" + std::to_string(inspector.found.items) +
                           " items of " + std::to_string(inspector.written.items) + ")");
}

StorageStatus check_in_child(const std::string& path) {
  int ends[2];
  if (::pipe(ends) != 0) return no_child("make a pipe");
  const pid_t child = ::fork();
  if (child < 0) {
    const StorageError error = no_child("fork");
    ::close(ends[0]);
    ::close(ends[1]);
    return error;
  }
  if (child == 0) {
    ::close(ends[0]);
    run_child(path, ends[1]);
  }
  ::close(ends[1]);
  const std::string verdict = read_all(ends[0]);
  ::close(ends[0]);
  int status = 0;
  while (::waitpid(child, &status, 0) < 0) {
    // If the parent of this process ignores SIGCHLD, the system keeps no exit status. The child's output is enough.
    if (errno == ECHILD) break;
    if (errno != EINTR) return no_child("wait");
  }
  if (verdict == trusted) return Done{};
  // Several threads may crash at once.
  if (!verdict.empty() && verdict[0] > 0 && verdict[0] < ' ')
    return damaged(path, "reading it ended in " + signal_name(verdict[0]));
  if (const auto error = verdict.starts_with(error_mark) ? decode_error(verdict.substr(1)) : std::nullopt)
    return *error;
  return StorageError{"the check of " + path + " did not finish, because its process was killed" +
                          (WIFSIGNALED(status) ? " by " + signal_name(WTERMSIG(status)) : "") +
                          " or lacked memory. That says nothing about the file",
                      "check the memory limit, and start again"};
}

}  // namespace metastore::storage
