#include "storage/lmdb/engine_check_lmdb.h"

#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdint>
#include <cstring>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/lmdb/environment_lmdb.h"
#include "storage/lmdb/leaves_lmdb.h"
#include "storage/lmdb/rows_lmdb.h"
#include "storage/posix/remedy_posix.h"

namespace metastore::storage {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;

namespace {

/// Only the initial size: LMDB never maps a file smaller than it is.
constexpr std::uint64_t checked_map_bytes = 1 << 20;
constexpr std::size_t sentence_bytes_max = 2048;
/// The child's output if the file can be trusted. Otherwise it writes the reason.
constexpr std::string_view trusted = "trusted";

struct NoVisitor final : port::RowVisitor {
  StorageStatus row(BytesView, BytesView) override { return Done{}; }
  bool wants_outlines() const override { return true; }
};

[[noreturn]] void die_by_assertion(MDB_env*, const char* text) {
  // Only the parent shows the child's output, as part of its error.
  static_cast<void>(text);
  std::signal(SIGABRT, SIG_DFL);
  std::raise(SIGABRT);
  ::_exit(2);
}

/// Writes the result of `check` into `out` and exits, without running any of the parent's code.
[[noreturn]] void run_child(const std::string& path, int out) {
  // The parent may be killed meanwhile. The next start must then find nothing held by this child, above all not the
  // lock of the directory.
  ::dup2(out, STDIN_FILENO);
  ::close_range(STDERR_FILENO + 1, ~0U, 0);
  constexpr rlimit no_core{0, 0};
  ::setrlimit(RLIMIT_CORE, &no_core);
  for (const int number : {SIGBUS, SIGSEGV, SIGABRT, SIGFPE, SIGILL}) std::signal(number, SIG_DFL);
  const StorageStatus status = check(path);
  const std::string_view verdict =
      status ? trusted : std::string_view(status.error().message).substr(0, sentence_bytes_max);
  const bool written = ::write(STDIN_FILENO, verdict.data(), verdict.size()) == static_cast<ssize_t>(verdict.size());
  ::_exit(written ? 0 : 2);
}

std::string read_all(int in) {
  std::string text;
  char part[sentence_bytes_max];
  while (true) {
    const ssize_t got = ::read(in, part, sizeof part);
    if (got < 0 && errno == EINTR) continue;
    if (got <= 0) return text;
    text.append(part, static_cast<std::size_t>(got));
  }
}

StorageError no_child(std::string_view what) {
  const int error = errno;
  return StorageError{"cannot " + std::string(what) + " for the check of the engine's file: " + std::strerror(error) +
                      remedy_for(error)};
}

}  // namespace

namespace {

/// The handle of LMDB's own table of free pages. It has a list for each transaction that freed pages.
constexpr MDB_dbi free_table = 0;
/// The first two pages are LMDB's roots.
constexpr std::uint64_t pages_before = 2;

/// Checks that no page with rows is listed as free, and no page twice. LMDB would overwrite such a page.
class PageCheck {
 public:
  PageCheck(const Environment& environment, const Transaction& transaction)
      : environment_(environment), transaction_(transaction) {
    MDB_envinfo info{};
    ::mdb_env_info(environment.get(), &info);
    free_.resize(info.me_last_pgno + 1);
  }

  StorageStatus take_free_pages() {
    return walk(free_table, [this](const MDB_val&, const MDB_val& item) {
      // The number of pages, then the page numbers in descending order.
      const std::uint64_t words = item.mv_size / sizeof(std::uint64_t);
      std::uint64_t last = free_.size();
      if (words == 0 || word(item, 0) >= words) return false;
      for (std::uint64_t i = 1; i <= word(item, 0); ++i) {
        const std::uint64_t page = word(item, i);
        if (page < pages_before || page >= last || free_[page]) return false;
        free_[page] = true;
        last = page;
      }
      return true;
    });
  }

  StorageStatus check_table(MDB_dbi table) {
    if (table == TableHandles::absent) return Done{};
    return walk(table, [this](const MDB_val& key, const MDB_val& item) {
      return is_used(key, key.mv_data) && is_used(key, item.mv_data);
    });
  }

 private:
  template <typename Visit>
  StorageStatus walk(MDB_dbi table, Visit visit) {
    Cursor cursor;
    if (const int code = cursor.open(transaction_, table); code != 0) return failed("read", environment_.path(), code);
    MDB_val key{};
    MDB_val item{};
    int code = 0;
    while ((code = cursor.next(key, item)) == 0) {
      if (!visit(key, item))
        return damaged(environment_.path(), "its list of free pages contradicts itself or its rows");
    }
    if (code != MDB_NOTFOUND) return failed("read", environment_.path(), code);
    return Done{};
  }

  static std::uint64_t word(const MDB_val& item, std::uint64_t number) {
    std::uint64_t value = 0;
    std::memcpy(&value, static_cast<const char*>(item.mv_data) + number * sizeof value, sizeof value);
    return value;
  }

  bool is_used(const MDB_val& key, const void* place) const {
    const std::uint64_t page = environment_.offset_of(key, place) / environment_.page_bytes();
    return page >= pages_before && page < free_.size() && !free_[page];
  }

  const Environment& environment_;
  const Transaction& transaction_;
  std::vector<bool> free_;
};

StorageStatus check_pages(const Environment& environment, const Transaction& transaction, const TableHandles& handles) {
  PageCheck pages(environment, transaction);
  if (const StorageStatus status = pages.take_free_pages(); !status) return status;
  for (const MDB_dbi table : handles.rows) {
    if (const StorageStatus status = pages.check_table(table); !status) return status;
  }
  if (const StorageStatus status = pages.check_table(handles.parts); !status) return status;
  return pages.check_table(handles.format);
}

}  // namespace

StorageStatus check(const std::string& path, std::size_t readers) {
  read_leaves_ahead(path, readers);
  StorageResult<std::unique_ptr<Environment>> environment = Environment::open(path, checked_map_bytes);
  if (!environment) return environment.error();
  ::mdb_env_set_assert(environment.value()->get(), die_by_assertion);
  Transaction transaction;
  int code = transaction.begin(*environment.value(), MDB_RDONLY);
  TableHandles handles;
  if (code == 0) code = open_tables(transaction, 0, handles);
  if (code != 0) return failed("read", path, code);
  Rows rows(*environment.value(), transaction, handles);
  const StorageResult<Summary> format = rows.format();
  if (!format) return format.error();
  Summary found{.has_outlines = format.value().has_outlines};
  NoVisitor visitor;
  for (const Table table : tables) {
    if (const StorageStatus status = rows.read(table, found, format.value(), visitor); !status) return status;
  }
  if (found == format.value()) return check_pages(*environment.value(), transaction, handles);
  return damaged(path, "its rows are not those that were written (" + std::to_string(found.items) + " items of " +
                           std::to_string(format.value().items) + ")");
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
  if (!verdict.empty()) return StorageError{verdict};
  const char* const name = WIFSIGNALED(status) ? ::sigabbrev_np(WTERMSIG(status)) : nullptr;
  return damaged(path,
                 "reading it ended in " + (name != nullptr ? "SIG" + std::string(name) : std::string("a failure")));
}

}  // namespace metastore::storage
