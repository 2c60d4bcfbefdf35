#include "core/replica/stored/checkpoint.h"

#include <limits>
#include <type_traits>

#include "core/base/assert.h"

namespace metastore {

std::uint64_t Checkpoint::size_bytes() const {
  std::uint64_t size = rows.size();
  for (const Bytes& message : messages) size += message.size();
  return size;
}

std::size_t row_size(BytesView key, std::size_t value_size) {
  return 2 + varint_size(key.size()) + key.size() + varint_size(value_size) + value_size;
}

char* begin_row(char* out, Table table, BytesView key, std::size_t value_size) {
  *out++ = static_cast<char>(table);
  out = write_varint(out, key.size());
  out += key.copy(out, key.size());
  *out++ = 1;
  return write_varint(out, value_size);
}

void RowWriter::put(Table table, BytesView key, BytesView value_head, BytesView value_tail) {
  const std::size_t begin = rows_.size();
  const std::size_t value_size = value_head.size() + value_tail.size();
  rows_.resize(begin + row_size(key, value_size) - value_size);
  begin_row(&rows_[begin], table, key, value_size);
  rows_.append(value_head);
  rows_.append(value_tail);
}

void RowWriter::erase(Table table, BytesView key) {
  Encoder out(rows_);
  out.u64(static_cast<std::uint64_t>(table));
  out.bytes(key);
  out.boolean(false);
}

Bytes RowWriter::take() {
  const Bytes rows = Bytes::copy_of(rows_);
  rows_.clear();
  constexpr std::size_t kept_bytes_max = 1 << 20;
  if (rows.size() > kept_bytes_max) std::string().swap(rows_);
  return rows;
}

bool are_rows(BytesView bytes) {
  Decoder in(bytes);
  while (in.ok() && !in.at_end()) {
    if (in.u64() > std::numeric_limits<std::underlying_type_t<Table>>::max()) return false;
    in.bytes();
    if (!in.boolean()) return false;
    in.bytes();
  }
  return in.ok();
}

std::optional<Row> RowReader::next() {
  if (in_.at_end()) return std::nullopt;
  Row row;
  row.table = static_cast<Table>(in_.u64());
  row.key = in_.bytes();
  if (in_.boolean()) row.value = in_.bytes();
  ASSERT(in_.ok());
  return row;
}

}  // namespace metastore
