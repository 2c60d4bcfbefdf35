// A small wrapper of LMDB: an environment and transactions that close themselves, and readable error messages. It uses
// the default flags, because every weaker mode lost data under simulated power cuts. It uses no lock file, because one
// process holds the data directory, and the engine itself keeps its readers off old pages (readers_lmdb.h).
#ifndef METASTORE_STORAGE_LMDB_ENVIRONMENT_LMDB_H_
#define METASTORE_STORAGE_LMDB_ENVIRONMENT_LMDB_H_

#include <lmdb.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/bytes.h"
#include "core/host/port/files.h"
#include "storage/lmdb/map_faults_lmdb.h"
#include "storage/schema.h"

// The build cannot ask pkg-config, because lmdb.pc had a wrong version before 1.0.2.
static_assert(MDB_VERSION_MAJOR == 0, "MetaStore needs LMDB 0.9, because LMDB 1.0 has another format of files");

namespace metastore::storage {

inline MDB_val to_value(BytesView bytes) { return {bytes.size(), const_cast<char*>(bytes.data())}; }
inline BytesView to_view(const MDB_val& value) { return {static_cast<const char*>(value.mv_data), value.mv_size}; }

/// The handles of all tables. A table that the file does not have is `absent`.
struct TableHandles {
  static constexpr MDB_dbi absent = ~MDB_dbi{0};
  std::array<MDB_dbi, tables.size()> rows;
  MDB_dbi parts = absent;
  MDB_dbi format = absent;

  MDB_dbi of(Table table) const { return rows[static_cast<std::size_t>(table)]; }
};

class Transaction;

class Environment {
 public:
  /// Creates the file if it does not exist, unless `flags` has MDB_RDONLY.
  static port::StorageResult<std::unique_ptr<Environment>> open(const std::string& path, std::uint64_t map_bytes,
                                                                unsigned flags = 0);
  ~Environment() { ::mdb_env_close(environment_); }
  Environment(const Environment&) = delete;
  Environment& operator=(const Environment&) = delete;

  MDB_env* get() const { return environment_; }
  const std::string& path() const { return path_; }
  int descriptor() const { return descriptor_; }
  std::uint64_t page_bytes() const { return page_bytes_; }
  /// Where an item lies in the file. It reads only the page of `key`, which a cursor has returned with it.
  /// Requires: find_pages() since the map last grew.
  std::uint64_t offset_of(const MDB_val& key, const void* item) const;
  std::uint64_t page_of(const MDB_val& key, const void* item) const {
    return offset_of(key, item) >> std::countr_zero(page_bytes_);
  }
  /// Finds where pages begin in the map. A file keeps the page size of the kernel that made it, but the map is aligned
  /// only to the pages of the running one.
  int find_pages(const Transaction& transaction);
  /// Requires: no transaction is open.
  int grow_map(std::uint64_t map_bytes) { return ::mdb_env_set_mapsize(environment_, map_bytes); }

 private:
  Environment(std::string path, MDB_env* environment) : path_(std::move(path)), environment_(environment) {}

  const std::string path_;
  MDB_env* const environment_;
  int descriptor_ = -1;
  std::uint64_t page_bytes_ = 0;
  std::uintptr_t page_boundary_ = 0;  ///< The address of one in the map.
};

/// Aborts the transaction unless it was committed.
class Transaction {
 public:
  Transaction() = default;
  ~Transaction() { ::mdb_txn_abort(transaction_); }
  Transaction(const Transaction&) = delete;
  Transaction& operator=(const Transaction&) = delete;

  int begin(const Environment& environment, unsigned flags) {
    return ::mdb_txn_begin(environment.get(), nullptr, flags, &transaction_);
  }
  int commit() { return ::mdb_txn_commit(std::exchange(transaction_, nullptr)); }
  MDB_txn* get() const { return transaction_; }

 private:
  MDB_txn* transaction_ = nullptr;
};

class TableCursor {
 public:
  TableCursor() = default;
  ~TableCursor() {
    if (cursor_ != nullptr) ::mdb_cursor_close(cursor_);
  }
  TableCursor(const TableCursor&) = delete;
  TableCursor& operator=(const TableCursor&) = delete;

  int open(const Transaction& transaction, MDB_dbi table) {
    return ::mdb_cursor_open(transaction.get(), table, &cursor_);
  }
  /// Returns MDB_NOTFOUND at the end.
  int next(MDB_val& key, MDB_val& item) {
    const int code = get(key, item, MDB_NEXT);
    if (code == 0) fetch_next_page(key, item);
    return code;
  }
  /// Moves to the first key that is not less than `key`.
  int seek(MDB_val& key, MDB_val& item) { return get(key, item, MDB_SET_RANGE); }
  int last(MDB_val& key, MDB_val& item) { return get(key, item, MDB_LAST); }

 private:
  int get(MDB_val& key, MDB_val& item, MDB_cursor_op move) {
    return read_map([&] { return ::mdb_cursor_get(cursor_, &key, &item, move); });
  }
  /// A walk mostly waits for memory, because the rows of a page lie in descending order. The next leaf is usually the
  /// next page, so the processor is asked for the same place there. An invalid address does no harm.
  /// g++ would drop the call of a function that only prefetches.
  [[gnu::always_inline]] static void fetch_next_page(const MDB_val& key, const MDB_val& item) {
    constexpr std::uintptr_t page_bytes = 4'096;
    constexpr std::size_t line_bytes = 64;
    const std::uintptr_t place = reinterpret_cast<std::uintptr_t>(key.mv_data) + page_bytes;
    __builtin_prefetch(reinterpret_cast<const void*>(place & ~(page_bytes - 1)));
    for (std::size_t at = 0; at < std::min(item.mv_size, 8 * line_bytes) + line_bytes; at += line_bytes) {
      __builtin_prefetch(reinterpret_cast<const void*>(place + at));
    }
  }

  MDB_cursor* cursor_ = nullptr;
};

/// An open file.
struct Opened {
  std::unique_ptr<Environment> environment;
  TableHandles handles{};
};

/// `flags`: MDB_CREATE creates missing tables.
int open_tables(const Transaction& transaction, unsigned flags, TableHandles& handles);
/// Sets the handles of the tables that exist, for all later transactions.
int find_tables(Opened& file);

/// An error such as "cannot write member/db/data.mdb: No space left on device; ..."
port::StorageError failed(std::string_view operation, const std::string& path, int code);

/// A child process that reads the file sends its error to the parent in this form.
std::string encode_error(const port::StorageError& error);
/// None if the bytes are cut short.
std::optional<port::StorageError> decode_error(BytesView bytes);
/// The file contains something that was never written to it.
port::StorageError damaged(const std::string& path, std::string_view what);

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_LMDB_ENVIRONMENT_LMDB_H_
