#include "archive/base_reader.h"

#include "core/replica/stored/image.h"
#include "storage/each_row.h"
#include "storage/schema.h"

namespace metastore::archive {

using port::StorageResult;
using port::StorageStatus;

namespace {

void append_row(std::string& rows, Table table, BytesView key, BytesView value) {
  Encoder out(rows);
  out.u64(static_cast<std::uint64_t>(table));
  out.bytes(key);
  out.bytes(value);
}

}  // namespace

StorageResult<BaseReader::Slice> BaseReader::begin(port::Engine& engine) {
  Slice slice;
  Image image;
  for (const Table table : storage::tables) {
    if (table == Table::records) continue;
    storage::EachRow take([&](BytesView key, BytesView value) -> StorageStatus {
      append_row(slice.rows, table, key, value);
      const Status<RowError> status = table == Table::state ? image.take(table, key, value) : Done{};
      return status ? StorageStatus(Done{}) : port::StorageError{status.error().cause};
    });
    TRY(engine.read(table, take));
  }
  if (const Status<std::string> status = image.finish(); !status) return port::StorageError{status.error()};
  const mvcc::Store& store = image.applier->store();
  records_.emplace(store.current_revision(), store.compact_revision());
  slice.point = {image.applied.index, image.applied.term, store.current_revision()};
  return slice;
}

StorageResult<BaseReader::Slice> BaseReader::next(port::Engine& engine, std::size_t bytes) {
  if (!records_.has_value()) return begin(engine);
  Slice slice;
  storage::EachRow take([&](BytesView key, BytesView value) -> StorageStatus {
    append_row(slice.rows, Table::records, key, value);
    return Done{};
  });
  slice.is_last = TRY(records_->read_some(engine, bytes, backup::RetainedRows::Values::whole, take));
  return slice;
}

}  // namespace metastore::archive
