// Reads rows from an open transaction and checks their key order, checksums and parts. The engine and the check at boot
// both read rows this way. A damaged row ends the reading with an error that names the file, the table and the row.
// Reading changes nothing.
#ifndef METASTORE_STORAGE_LMDB_ROWS_LMDB_H_
#define METASTORE_STORAGE_LMDB_ROWS_LMDB_H_

#include <string>

#include "core/host/port/engine.h"
#include "storage/lmdb/environment_lmdb.h"
#include "storage/schema.h"

namespace metastore::storage {

class Rows {
 public:
  Rows(const Environment& environment, const Transaction& transaction, const TableHandles& handles)
      : path_(environment.path()), transaction_(transaction), handles_(handles) {}

  /// The number of items and the checksum in the file's format row.
  port::StorageResult<Summary> format() const;
  /// Passes the rows of `table` to `visitor` and adds their items to `found`. `found` must not exceed `bound`, because
  /// a damaged tree with a cycle has no end.
  port::StorageStatus read(Table table, Summary& found, const Summary& bound, port::RowVisitor& visitor);

 private:
  port::StorageStatus add_parts(Table table, BytesView key, const Head& head, Summary& found);

  const std::string& path_;
  const Transaction& transaction_;
  const TableHandles& handles_;
  std::string value_;  ///< The value of a row that has parts.
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_LMDB_ROWS_LMDB_H_
