// The changes that the engine stores, as data. The engine has tables of rows, each a key and a value. A Checkpoint is
// one atomic change of these tables, encoded into one block. Only the core knows what a value means; the engine never
// looks inside.
#ifndef METASTORE_CORE_REPLICA_STORED_CHECKPOINT_H_
#define METASTORE_CORE_REPLICA_STORED_CHECKPOINT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/encoder.h"
#include "core/base/fields.h"
#include "core/base/tagged.h"

namespace metastore {

/// These numbers and names are stored in the engine's file, so their meaning must never change.
enum class Table : std::uint8_t {
  state = 0,    ///< The applied entry with its configuration, the revisions, the cluster version, users and roles.
  records = 1,  ///< MVCC records by (main, sub), each 8 bytes, big-endian. So new rows are appended.
  leases = 2,
  members = 3,
  alarms = 4,
};

struct Row {
  Table table = Table::state;
  BytesView key;
  std::optional<BytesView> value;  ///< None: delete the row. It need not exist.
};

/// One atomic change of the engine's tables. Rows take effect in their order.
struct Checkpoint {
  LogIndex applied_index;  ///< Once this is durable, the engine holds the state after this entry.
  Bytes rows;              ///< Written by RowWriter, read by RowReader.
  /// So many bytes at the end of the rows erase records that a compaction has freed. With Config::erases_wait, the host
  /// may move them into later checkpoints, in their order.
  std::uint64_t erases_bytes = 0;
  /// The row of a large record may be its outline (state_rows.h). These are the messages of those rows, in their order.
  std::vector<Bytes> messages = {};

  std::uint64_t size_bytes() const;
  bool operator==(const Checkpoint&) const = default;
  // The outlines have the hashes of the messages.
  METASTORE_FIELDS(applied_index, rows, erases_bytes);
};

/// The size of a row that RowWriter::put() writes.
std::size_t row_size(BytesView key, std::size_t value_size);
/// Writes such a row up to its value. Returns where that begins.
char* begin_row(char* out, Table table, BytesView key, std::size_t value_size);

class RowWriter {
 public:
  void put(Table table, BytesView key, BytesView value) { put(table, key, {}, value); }
  /// Writes a row whose value is given in two parts.
  void put(Table table, BytesView key, BytesView value_head, BytesView value_tail);
  void erase(Table table, BytesView key);
  std::size_t size() const { return rows_.size(); }
  /// Takes out all rows as one block. The writer is empty afterwards, and keeps only a small buffer.
  Bytes take();

 private:
  std::string rows_;
  METASTORE_FIELDS(rows_);
};

/// Whether RowReader can read these bytes, and each row has a value. Checks rows that another member sent.
bool are_rows(BytesView bytes);

class RowReader {
 public:
  explicit RowReader(BytesView rows) : in_(rows) {}
  /// The next row, as a view of the bytes. None at the end. Requires: RowWriter wrote the bytes.
  std::optional<Row> next();
  /// The rows after that.
  BytesView rest() const { return in_.rest(); }

 private:
  Decoder in_;
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_STORED_CHECKPOINT_H_
