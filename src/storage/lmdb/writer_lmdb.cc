#include "storage/lmdb/writer_lmdb.h"

#include "core/base/assert.h"
#include "storage/lmdb/rows_lmdb.h"

namespace metastore::storage {

int Writer::write(BytesView rows, std::span<const Bytes> messages, std::uint64_t erased_bytes_max) {
  if (const int code = transaction_.begin(environment_, 0); code != 0) return code;
  RowReader reader(rows);
  while (const std::optional<Row> row = erased_bytes_ < erased_bytes_max ? reader.next() : std::nullopt) {
    ASSERT(!row->key.empty() && row->key.size() <= row_key_bytes_max);
    if (const std::optional<Revision> bump = decode_bump(*row)) {
      bump_ = *bump;
      continue;
    }
    const int code =
        row->value ? put(row->table, row->key, *row->value, take_message(*row, messages)) : erase(row->table, row->key);
    if (code != 0) return code;
  }
  left_bytes_ = reader.rest().size();
  const std::string format = encode_format(summary_);
  MDB_val key = to_value(format_name);
  MDB_val item = to_value(format);
  if (const int code = ::mdb_put(transaction_.get(), handles_.format, &key, &item, 0); code != 0) return code;
  int code = count_pages(handles_.parts);
  for (const Table table : tables) code = code != 0 ? code : count_pages(handles_.of(table));
  return code != 0 ? code : transaction_.commit();
}

int Writer::count_pages(MDB_dbi table) {
  MDB_stat use{};
  const int code = ::mdb_stat(transaction_.get(), table, &use);
  used_bytes_ += (use.ms_branch_pages + use.ms_leaf_pages + use.ms_overflow_pages) * use.ms_psize;
  return code;
}

int Writer::reserve(MDB_dbi table, Last& last, BytesView key, std::size_t size, char*& out) {
  if (const int code = find_last(table, last); code != 0) return code;
  const bool is_new = key > last.key;
  MDB_val name = to_value(key);
  MDB_val item{size, nullptr};
  const unsigned flags = MDB_RESERVE | (is_new ? MDB_APPEND : 0U);
  if (const int code = ::mdb_put(transaction_.get(), table, &name, &item, flags); code != 0) return code;
  if (is_new) last.key = key;
  out = static_cast<char*>(item.mv_data);
  return 0;
}

int Writer::find_last(MDB_dbi table, Last& last) {
  if (last.known) return 0;
  TableCursor cursor;
  if (const int code = cursor.open(transaction_, table); code != 0) return code;
  MDB_val key{};
  MDB_val item{};
  const int code = cursor.last(key, item);
  if (code != 0 && code != MDB_NOTFOUND) return code;
  if (code == 0) last.key = to_view(key);
  last.known = true;
  return 0;
}

int Writer::put(Table table, BytesView key, BytesView value, BytesView message) {
  Last& last = last_[static_cast<std::size_t>(table)];
  if (const int code = find_last(handles_.of(table), last); code != 0) return code;
  if (key <= last.key) {
    if (const int code = erase(table, key); code != 0) return code;
  }
  std::string made = table == Table::records && message.empty() ? outline_row(key, value) : std::string();
  if (!made.empty()) message = whole_row_message(std::exchange(value, made));
  // With a very long key, the outline does not fit a head.
  const bool is_outlined = !message.empty() && part_count(value.size()) == 0;
  if (!message.empty() && !is_outlined) value = made.assign(put_mark).append(message);
  char* out = nullptr;
  if (const int code = reserve(handles_.of(table), last, key, head_size(value.size()), out); code != 0) return code;
  summary_.add(write_head(table, key, value, out, is_outlined));
  summary_.has_outlines = summary_.has_outlines || is_outlined;
  return is_outlined ? put_pieces(key, message) : put_parts(table, key, value);
}

int Writer::put_parts(Table table, BytesView key, BytesView value) {
  for (std::size_t number = 0; number < part_count(value.size()); ++number) {
    const std::string name = part_key(table, key, number);
    const BytesView part = part_of(value, number);
    char* out = nullptr;
    const int code = reserve(handles_.parts, last_part_, name, part.size() + part_header_bytes, out);
    if (code != 0) return code;
    summary_.add(write_part(name, part, out));
  }
  return 0;
}

int Writer::put_pieces(BytesView key, BytesView message) {
  for (std::size_t number = 0; number < piece_count(message.size()); ++number) {
    const BytesView piece = message.substr(number * item_bytes_max, item_bytes_max);
    char* out = nullptr;
    const int code = reserve(handles_.parts, last_part_, part_key(Table::records, key, number), piece.size(), out);
    if (code != 0) return code;
    copy_bytes(out, piece);
  }
  return 0;
}

int Writer::erase(Table table, BytesView key) {
  Summary gone;
  std::size_t count = 0;
  {
    Rows rows(environment_, transaction_, handles_);
    const auto head = rows.head(table, key);
    if (!head) return MDB_CORRUPTED;
    if (!head.value()) return 0;
    const HeadItem& item = *head.value();
    // Only the hash shows that a piece's page belongs to this row.
    const bool is_sound =
        item.outline ? rows.check_pieces(key, item.outline->digest).ok() : rows.value(table, key, item, gone).ok();
    if (!is_sound) return MDB_CORRUPTED;
    gone.add(item.crc);
    const std::size_t size = item.outline ? item.outline->digest.size : item.value_size;
    count = item.outline ? piece_count(size) : part_count(size);
    erased_bytes_ += key.size() + size;
  }
  summary_.remove(gone);
  MDB_val name = to_value(key);
  int code = ::mdb_del(transaction_.get(), handles_.of(table), &name, nullptr);
  for (std::size_t number = 0; number < count && code == 0; ++number) {
    const std::string part_name = part_key(table, key, number);
    name = to_value(part_name);
    code = ::mdb_del(transaction_.get(), handles_.parts, &name, nullptr);
  }
  return code;
}

}  // namespace metastore::storage
