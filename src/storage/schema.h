// How rows are stored in the engine's file: their items, checksums and the format row. This does not depend on the
// library that keeps the file. Pure.
// A row is a head item under its own key in its table. If the value is long, the rest is in parts in a table of their
// own, so that no item needs more than one page. Each item has a CRC-32C over its position and its contents. The format
// row counts all items and sums their checksums, which shows if the tree has lost or gained a whole page.
//
// A record with a large value has its outline as the head, so that a start need not read the value. Its whole message
// is in pieces, which lie among the parts. They have no checksums and are not counted: the outline has their hash.
#ifndef METASTORE_STORAGE_SCHEMA_H_
#define METASTORE_STORAGE_SCHEMA_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/bytes.h"
#include "core/base/result.h"
#include "core/host/port/files.h"
#include "core/replica/stored/checkpoint.h"
#include "core/replica/stored/state_rows.h"

namespace metastore::storage {

/// The newest format. A file has format 1 until it gets its first outline.
inline constexpr std::uint64_t format_version = 2;

/// In the order of their numbers. If a file has no such table, it counts as empty.
inline constexpr std::array<Table, 5> tables = {Table::state, Table::records, Table::leases, Table::members,
                                                Table::alarms};
std::string_view table_name(Table table);
inline constexpr std::string_view parts_name = "parts";
inline constexpr std::string_view format_name = "format";

/// The maximum size of a row's key; the minimum is 1. LMDB accepts 511 bytes, and the key of a part is 5 bytes longer.
inline constexpr std::size_t row_key_bytes_max = 506;
/// The capacity of an overflow page of 4096 bytes.
inline constexpr std::size_t item_bytes_max = 4080;

/// The number of stored items, and the sum of their checksums.
struct Summary {
  std::uint64_t items = 0;
  std::uint64_t sum = 0;
  bool has_outlines = false;  ///< Stays true after the last outline is erased.

  void add(std::uint32_t crc) {
    ++items;
    sum += crc;
  }
  void add(const Summary& part) {
    items += part.items;
    sum += part.sum;
    has_outlines = has_outlines || part.has_outlines;
  }
  void remove(const Summary& part) {
    items -= part.items;
    sum -= part.sum;
  }
  bool operator==(const Summary&) const = default;
};

std::string encode_format(const Summary& summary);
/// Errors: the row is damaged, or of a newer format. The cause does not name the file.
port::StorageResult<Summary> decode_format(BytesView item);

/// The size of the item under the row's own key: a checksum, the length of the value, and as much of the value as fits.
std::size_t head_size(std::size_t value_size);
/// Writes head_size(value.size()) bytes at `out` and returns their checksum.   Requires: an outline fits its head.
std::uint32_t write_head(Table table, BytesView key, BytesView value, char* out, bool is_outline = false);

/// The contents of a head item. `first` is the beginning of the value, or all of it.
struct HeadItem {
  std::uint32_t crc = 0;
  std::size_t value_size = 0;
  BytesView first;
  std::optional<Outline> outline = {};  ///< If `first` is one.
};
/// Errors: what is wrong with the item, as part of a sentence.
Result<HeadItem, std::string_view> read_head(Table table, BytesView key, BytesView item);

/// The number of parts that a value has besides its head.
std::size_t part_count(std::size_t value_size);
/// The key of part `number`, counted from 0.
std::string part_key(Table table, BytesView key, std::size_t number);
/// The bytes of the value in part `number`.
BytesView part_of(BytesView value, std::size_t number);
/// Writes part.size() + part_header_bytes bytes at `out` and returns their checksum.
inline constexpr std::size_t part_header_bytes = 4;
std::uint32_t write_part(BytesView part_key, BytesView part, char* out);
/// The contents of a part, and its checksum.
struct Part {
  std::uint32_t crc = 0;
  BytesView bytes;
};
Result<Part, std::string_view> read_part(BytesView part_key, BytesView item);

/// The number of pieces of a message. They have the keys of parts.
constexpr std::size_t piece_count(std::size_t message_size) {
  return (message_size + item_bytes_max - 1) / item_bytes_max;
}

/// Such as "row 0000000000000002 of table leases". The key is quoted if it is text.
std::string describe_row(Table table, BytesView key);

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_SCHEMA_H_
