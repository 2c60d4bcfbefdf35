// Reads rows from an open transaction and checks their key order, checksums and parts. The engine and the check at boot
// both read rows this way. A damaged row ends the reading with an error that names the file, the table and the row.
// Reading changes nothing.
#ifndef METASTORE_STORAGE_LMDB_ROWS_LMDB_H_
#define METASTORE_STORAGE_LMDB_ROWS_LMDB_H_

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/host/port/engine.h"
#include "core/mvcc/hash.h"
#include "storage/lmdb/environment_lmdb.h"
#include "storage/lmdb/piece_reader_lmdb.h"
#include "storage/schema.h"

namespace metastore::storage {

class Rows {
 public:
  Rows(const Environment& environment, const Transaction& transaction, const TableHandles& handles)
      : path_(environment.path()), transaction_(transaction), handles_(handles), reader_(environment) {}

  /// The number of items and the checksum in the file's format row.
  port::StorageResult<Summary> format() const;
  /// Passes the rows of `table` to `visitor` and adds their items to `found`. `found` must not exceed `bound`, because
  /// a damaged tree with a cycle has no end. A key `end` ends the reading before its row.
  port::StorageStatus read(Table table, Summary& found, const Summary& bound, port::RowVisitor& visitor,
                           BytesView end = {});

  /// LMDB's count of the table's rows. A damaged page can hide some of them from read().
  port::StorageResult<std::uint64_t> count(Table table) const;
  port::StorageStatus check_count(Table table, std::uint64_t found) const;

  /// The checked value of the row with this head. It is valid until the next call. Adds its parts to `found`.
  /// For a head with an outline, it requires what PieceReader::add() does.
  port::StorageResult<BytesView> value(Table table, BytesView key, const HeadItem& head, Summary& found);
  /// Checks the pieces of a record's message against its hash, without a copy.
  port::StorageStatus check_pieces(BytesView key, const mvcc::Digest& digest);
  /// The head of a row. None if there is no such row.
  port::StorageResult<std::optional<HeadItem>> head(Table table, BytesView key) const;
  /// Tells `reader` where the pieces of a record's message are. It checks only their sizes.
  port::StorageStatus copy_pieces(BytesView key, std::span<char> message, PieceReader& reader);
  /// The same without a look at the head. Returns false if the record has no such pieces.
  port::StorageResult<bool> try_copy_pieces(BytesView key, std::span<char> message, PieceReader& reader);

 private:
  struct Item {
    MDB_val name{};
    MDB_val bytes{};
  };

  /// Sets `found_`. Returns LMDB's code, which is MDB_BAD_VALSIZE if a piece has a wrong size.
  int find_pieces(BytesView key, std::size_t message_size);
  void copy_found(std::span<char> message, PieceReader& reader) const;
  port::StorageError part_error(Table table, BytesView key, int code) const;
  /// Fails if the item has pages of its own that cannot be read.
  port::StorageStatus touch(BytesView item) const;
  port::StorageStatus check_hash(BytesView key, const mvcc::Digest& digest) const;
  /// Requires: `number` is 0, or the last call has found the part before it.
  int find_part(Table table, BytesView key, std::size_t number, Item& part);
  port::StorageStatus add_parts(Table table, BytesView key, const HeadItem& head, Summary& found);

  const std::string& path_;
  const Transaction& transaction_;
  const TableHandles& handles_;
  PieceReader reader_;
  std::optional<TableCursor> parts_;
  std::vector<Item> found_;               ///< The pieces of the last message, in the map.
  std::vector<mvcc::HashedPart> pieces_;  ///< The same bytes, to be hashed.
  std::string value_;                     ///< The value of a row that has parts.
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_LMDB_ROWS_LMDB_H_
