#include "storage/lmdb/stretches_lmdb.h"

#include <algorithm>

#include "storage/lmdb/rows_lmdb.h"

namespace metastore::storage {

namespace {

/// There are many, because compactions leave few old revisions.
constexpr std::uint64_t stretches_max = 4'096;
constexpr std::uint64_t stretch_records_min = 64;
constexpr std::size_t value_pages_min = 16'384;

}  // namespace

Stretches stretches_of(const std::string& path) {
  const auto environment = Environment::open(path, 1 << 20, MDB_RDONLY | MDB_NORDAHEAD);
  Transaction transaction;
  TableHandles handles;
  MDB_stat records{};
  MDB_stat parts{};
  if (!environment || transaction.begin(*environment.value(), MDB_RDONLY) != 0 ||
      open_tables(transaction, 0, handles) != 0 ||
      ::mdb_stat(transaction.get(), handles.of(Table::records), &records) != 0 ||
      ::mdb_stat(transaction.get(), handles.parts, &parts) != 0) {
    return {};
  }
  TableCursor cursor;
  MDB_val first{};
  MDB_val last{};
  MDB_val item{};
  if (cursor.open(transaction, handles.of(Table::records)) != 0 || cursor.next(first, item) != 0 ||
      cursor.last(last, item) != 0) {
    return {};
  }
  const auto from = decode_revision(to_view(first));
  const auto to = decode_revision(to_view(last));
  const auto format = Rows(*environment.value(), transaction, handles).format();
  if (!from || !to || !format || from->main < Revision(0) || to->main < from->main) return {};

  const auto begin = static_cast<std::uint64_t>(from->main.value());
  const auto end = static_cast<std::uint64_t>(to->main.value());
  const std::uint64_t count = std::clamp<std::uint64_t>(records.ms_entries / stretch_records_min, 1, stretches_max);
  const std::uint64_t length = (end - begin) / count + 1;
  Stretches stretches{{""}};
  for (std::uint64_t bound = begin + length; bound <= end; bound += length)
    stretches.bounds.emplace_back(NumberKey(bound).view());
  stretches.bounds.emplace_back();
  stretches.are_scattered =
      format.value().has_outlines &&
      parts.ms_overflow_pages >= std::max(value_pages_min, parts.ms_leaf_pages + records.ms_leaf_pages);
  return stretches;
}

}  // namespace metastore::storage
