// The tables of an engine as maps in memory. The engine in memory and the simulator's engine both keep their rows so.
// Like the real engine, they pass outlines to a visitor that wants them. Pure.
#ifndef METASTORE_STORAGE_TABLES_MEMORY_H_
#define METASTORE_STORAGE_TABLES_MEMORY_H_

#include <algorithm>
#include <map>
#include <span>
#include <string>

#include "core/host/port/engine.h"
#include "core/replica/stored/state_rows.h"

namespace metastore::storage {

using RowsMemory = std::map<std::string, std::string, std::less<>>;

inline port::StorageStatus read_rows(const RowsMemory& rows, Table table, port::RowVisitor& visitor) {
  const bool are_outlined = table == Table::records && visitor.wants_outlines();
  for (auto row = rows.lower_bound(visitor.first_key()); row != rows.end() && visitor.wants_more(); ++row) {
    const std::string outline = are_outlined ? outline_row(row->first, row->second) : std::string();
    TRY(visitor.row(row->first, outline.empty() ? row->second : outline));
  }
  return Done{};
}

inline port::StorageStatus fetch_rows(const RowsMemory& records, std::span<port::RecordRead> reads) {
  for (port::RecordRead& read : reads) {
    const auto row = records.find(NumberKey(read.record.revision).view());
    read.is_found = row != records.end();
    if (!read.is_found) continue;
    if (row->second.size() != whole_row_size(read.record.digest.size))
      return port::StorageError{"a record has a wrong size"};
    whole_row_message(row->second).copy(read.message, read.record.digest.size);
  }
  return Done{};
}

/// The first of `erases` that take about `bytes` of records.
inline BytesView first_erases(const RowsMemory& records, BytesView erases, std::uint64_t bytes) {
  RowReader reader(erases);
  while (const std::optional<Row> erase = bytes > 0 ? reader.next() : std::nullopt) {
    const auto row = records.find(erase->key);
    if (row != records.end()) bytes -= std::min<std::uint64_t>(bytes, row->first.size() + row->second.size());
  }
  return erases.substr(0, erases.size() - reader.rest().size());
}

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_TABLES_MEMORY_H_
