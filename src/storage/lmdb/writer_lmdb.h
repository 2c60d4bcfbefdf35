// One transaction of the engine: it turns rows into heads, parts and pieces, and keeps the format row true. It reads
// and checks a row before it erases it, because LMDB would trust a damaged page and free other ones.
#ifndef METASTORE_STORAGE_LMDB_WRITER_LMDB_H_
#define METASTORE_STORAGE_LMDB_WRITER_LMDB_H_

#include <array>
#include <cstdint>
#include <span>
#include <string>

#include "storage/lmdb/environment_lmdb.h"
#include "storage/schema.h"

namespace metastore::storage {

/// Its functions return LMDB's error code.
class Writer {
 public:
  Writer(const Opened& opened, const Summary& summary)
      : environment_(*opened.environment), handles_(opened.handles), summary_(summary) {}

  /// Writes and commits the rows, but none after it has erased `erased_bytes_max`. See Checkpoint::messages.
  int write(BytesView rows, std::span<const Bytes> messages = {}, std::uint64_t erased_bytes_max = UINT64_MAX);

  const Summary& summary() const { return summary_; }
  /// The pages of all tables. The rest of the file is free.
  std::uint64_t used_bytes() const { return used_bytes_; }
  /// A row of put_bump() is not written. This is its revision, or 0.
  Revision bump() const { return bump_; }
  /// The size of the rows that it has left out.
  std::size_t left_bytes() const { return left_bytes_; }

 private:
  /// A table's largest key, or an upper bound of it.
  struct Last {
    bool known = false;
    std::string key;
  };

  /// Reserves an item of `size` bytes under `key`. If `key` is larger than `last`, it must be new.
  int reserve(MDB_dbi table, Last& last, BytesView key, std::size_t size, char*& out);
  int find_last(MDB_dbi table, Last& last);
  /// `value` is an outline unless `message` is empty.
  int put(Table table, BytesView key, BytesView value, BytesView message);
  int put_parts(Table table, BytesView key, BytesView value);
  int put_pieces(BytesView key, BytesView message);
  int erase(Table table, BytesView key);
  int count_pages(MDB_dbi table);

  const Environment& environment_;
  const TableHandles& handles_;
  Summary summary_;
  Revision bump_;
  Transaction transaction_;
  std::array<Last, tables.size()> last_;
  Last last_part_;
  std::uint64_t erased_bytes_ = 0;
  std::uint64_t used_bytes_ = 0;
  std::size_t left_bytes_ = 0;
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_LMDB_WRITER_LMDB_H_
