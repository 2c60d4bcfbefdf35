#include "storage/lmdb/rows_lmdb.h"

#include <algorithm>
#include <utility>

namespace metastore::storage {

using port::StorageResult;
using port::StorageStatus;

StorageResult<Summary> Rows::format() const {
  if (handles_.format == TableHandles::absent) return damaged(path_, "it has no format row");
  MDB_val key = to_value(format_name);
  MDB_val item{};
  const int code = ::mdb_get(transaction_.get(), handles_.format, &key, &item);
  if (code == MDB_NOTFOUND) return damaged(path_, "it has no format row");
  if (code != 0) return failed("read", path_, code);
  const StorageResult<Summary> summary = decode_format(to_view(item));
  return summary ? summary : summary.error().prefixed(path_ + " cannot be served: ");
}

StorageStatus Rows::read(Table table, Summary& found, const Summary& bound, port::RowVisitor& visitor, BytesView end) {
  if (handles_.of(table) == TableHandles::absent) return Done{};
  TableCursor cursor;
  if (const int code = cursor.open(transaction_, handles_.of(table)); code != 0) return failed("read", path_, code);
  MDB_val key = to_value(visitor.first_key());
  MDB_val item{};
  BytesView last;
  const bool is_whole = key.mv_size == 0;
  for (std::uint64_t rows = 0;; ++rows) {
    const int code = last.empty() && key.mv_size > 0 ? cursor.seek(key, item) : cursor.next(key, item);
    if (code == MDB_NOTFOUND) return is_whole ? check_count(table, rows) : Done{};
    if (code != 0) return failed("read", path_, code);
    const BytesView row = to_view(key);
    if (row <= last) return damaged(path_, describe_row(table, row) + " is in the wrong place");
    last = row;
    TRY(touch(to_view(item)));
    const Result<HeadItem, std::string_view> head = read_head(table, row, to_view(item));
    if (!head) return damaged(path_, describe_row(table, row) + ": " + std::string(head.error()));
    if (!end.empty() && row >= end) return Done{};
    found.add(head.value().crc);
    found.has_outlines = found.has_outlines || head.value().outline.has_value();
    const bool passes_outline = head.value().outline && visitor.wants_outlines();
    const BytesView whole = TRY(passes_outline ? head.value().first : value(table, row, head.value(), found));
    if (found.items > bound.items) return damaged(path_, "it has more rows than were written");
    if (const StorageStatus status = visitor.row(row, whole); !status || !visitor.wants_more()) return status;
  }
}

StorageResult<std::uint64_t> Rows::count(Table table) const {
  MDB_stat figures{};
  const int code = ::mdb_stat(transaction_.get(), handles_.of(table), &figures);
  if (code != 0) return failed("read", path_, code);
  return std::uint64_t{figures.ms_entries};
}

StorageStatus Rows::check_count(Table table, std::uint64_t found) const {
  const std::uint64_t written = TRY(count(table));
  if (found == written) return Done{};
  return damaged(path_, "a table has " + std::to_string(found) + " rows of " + std::to_string(written));
}

StorageResult<std::optional<HeadItem>> Rows::head(Table table, BytesView key) const {
  MDB_val name = to_value(key);
  MDB_val item{};
  const int code = read_map([&] { return ::mdb_get(transaction_.get(), handles_.of(table), &name, &item); });
  if (code == MDB_NOTFOUND) return std::optional<HeadItem>();
  if (code != 0) return failed("read", path_, code);
  TRY(touch(to_view(item)));
  const Result<HeadItem, std::string_view> head = read_head(table, key, to_view(item));
  if (!head) return damaged(path_, describe_row(table, key) + ": " + std::string(head.error()));
  return std::optional(head.value());
}

StorageResult<BytesView> Rows::value(Table table, BytesView key, const HeadItem& head, Summary& found) {
  if (!head.outline && head.first.size() == head.value_size) return head.first;
  if (!head.outline) {
    const StorageStatus status = add_parts(table, key, head, found);
    return status ? StorageResult<BytesView>(value_) : status.error();
  }
  const mvcc::Digest& digest = head.outline->digest;
  value_.resize(put_mark.size() + digest.size);
  const std::span<char> message = std::span(value_).subspan(put_mark.copy(value_.data(), put_mark.size()));
  StorageStatus status = copy_pieces(key, message, reader_);
  // The reader must forget the pieces in any case.
  if (const StorageStatus read = reader_.read(); status) status = read;
  pieces_ = {{message.data(), message.size()}};
  if (status) status = check_hash(key, digest);
  return status ? StorageResult<BytesView>(value_) : status.error();
}

StorageStatus Rows::copy_pieces(BytesView key, std::span<char> message, PieceReader& reader) {
  if (const int code = find_pieces(key, message.size()); code != 0) return part_error(Table::records, key, code);
  copy_found(message, reader);
  return Done{};
}

StorageResult<bool> Rows::try_copy_pieces(BytesView key, std::span<char> message, PieceReader& reader) {
  // A whole row may have parts under the same keys. They can be told from pieces only by the size of the last one.
  // So if the last piece is full, the caller must look at the head.
  const int code = message.size() % item_bytes_max == 0 ? MDB_NOTFOUND : find_pieces(key, message.size());
  if (code == MDB_NOTFOUND || code == MDB_BAD_VALSIZE) return false;
  if (code != 0) return failed("read", path_, code);
  copy_found(message, reader);
  return true;
}

int Rows::find_pieces(BytesView key, std::size_t message_size) {
  found_.clear();
  for (std::size_t at = 0; at < message_size; at += item_bytes_max) {
    Item& piece = found_.emplace_back();
    if (const int code = find_part(Table::records, key, found_.size() - 1, piece); code != 0) return code;
    if (piece.bytes.mv_size != std::min(item_bytes_max, message_size - at)) return MDB_BAD_VALSIZE;
  }
  return 0;
}

void Rows::copy_found(std::span<char> message, PieceReader& reader) const {
  char* out = message.data();
  for (const Item& piece : found_) reader.add(piece.name, piece.bytes, std::exchange(out, out + piece.bytes.mv_size));
}

port::StorageError Rows::part_error(Table table, BytesView key, int code) const {
  if (code == MDB_NOTFOUND) return damaged(path_, describe_row(table, key) + ": a part of it is missing");
  if (code == MDB_BAD_VALSIZE) return damaged(path_, describe_row(table, key) + ": a piece has a wrong size");
  return failed("read", path_, code);
}

StorageStatus Rows::touch(BytesView item) const {
  // A shorter item lies in the leaf, which LMDB has read. Source: me_nodemax in mdb.c.
  constexpr std::size_t inline_bytes = 1'024;
  if (const int code = item.size() > inline_bytes ? touch_pages(item) : 0; code != 0)
    return failed("read", path_, code);
  return Done{};
}

int Rows::find_part(Table table, BytesView key, std::size_t number, Item& part) {
  const std::string wanted = part_key(table, key, number);
  part.name = to_value(wanted);
  int code = handles_.parts == TableHandles::absent ? MDB_NOTFOUND : 0;
  if (code == 0 && !parts_) code = parts_.emplace().open(transaction_, handles_.parts);
  if (code == 0) code = number == 0 ? parts_->seek(part.name, part.bytes) : parts_->next(part.name, part.bytes);
  return code == 0 && to_view(part.name) != wanted ? MDB_NOTFOUND : code;
}

StorageStatus Rows::check_pieces(BytesView key, const mvcc::Digest& digest) {
  if (const int code = find_pieces(key, digest.size); code != 0) return part_error(Table::records, key, code);
  pieces_.clear();
  for (const Item& piece : found_) {
    TRY(touch(to_view(piece.bytes)));
    pieces_.push_back({to_view(piece.bytes).data(), piece.bytes.mv_size});
  }
  return check_hash(key, digest);
}

StorageStatus Rows::check_hash(BytesView key, const mvcc::Digest& digest) const {
  if (mvcc::hash_of(pieces_, *decode_revision(key)) == digest.hash) return Done{};
  return damaged(path_, describe_row(Table::records, key) + ": the hash of its value does not match");
}

StorageStatus Rows::add_parts(Table table, BytesView key, const HeadItem& head, Summary& found) {
  value_ = head.first;
  for (std::size_t number = 0; number < part_count(head.value_size); ++number) {
    Item item;
    if (const int code = find_part(table, key, number, item); code != 0) return part_error(table, key, code);
    TRY(touch(to_view(item.bytes)));
    const Result<Part, std::string_view> part = read_part(to_view(item.name), to_view(item.bytes));
    if (!part) return damaged(path_, describe_row(table, key) + ": " + std::string(part.error()));
    found.add(part.value().crc);
    value_ += part.value().bytes;
  }
  if (value_.size() == head.value_size) return Done{};
  return damaged(path_, describe_row(table, key) + ": its parts do not add up to its value");
}

}  // namespace metastore::storage
