#include "storage/schema.h"

#include <algorithm>
#include <charconv>

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/base/endian.h"
#include "core/base/text.h"
#include "core/host/port/remedy.h"

namespace metastore::storage {

namespace {

constexpr std::size_t head_header_bytes = 8;
constexpr std::size_t first_bytes_max = item_bytes_max - head_header_bytes;
constexpr std::size_t part_bytes_max = item_bytes_max - part_header_bytes;
/// In the length of a head.
constexpr std::uint32_t outline_bit = 1U << 31;
constexpr std::string_view format_begin = "metastore-engine ";

std::uint32_t read_u32(BytesView in) { return static_cast<std::uint32_t>(load_little(in.substr(0, 4))); }

/// The checksum of a head: it covers the table, the key, and the item after the checksum.
std::uint32_t head_crc(Table table, BytesView key, BytesView rest) {
  const char number = static_cast<char>(table);
  return crc32c_extend(crc32c_extend(crc32c_extend(0, {&number, 1}), key), rest);
}

std::uint32_t part_crc(BytesView part_key, BytesView bytes) { return crc32c_extend(crc32c_extend(0, part_key), bytes); }

/// Takes " NAME VALUE" from the front of `text`.
bool take_field(std::string_view& text, std::string_view name, std::uint64_t& value) {
  if (!text.starts_with(name)) return false;
  text.remove_prefix(name.size());
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc()) return false;
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  return true;
}

}  // namespace

std::string_view table_name(Table table) {
  switch (table) {
    case Table::state:
      return "state";
    case Table::records:
      return "records";
    case Table::leases:
      return "leases";
    case Table::members:
      return "members";
    case Table::alarms:
      return "alarms";
  }
  UNREACHABLE();
}

std::string encode_format(const Summary& summary) {
  const std::string text = std::string(format_begin) + std::to_string(summary.has_outlines ? 2 : 1) + " items " +
                           std::to_string(summary.items) + " sum " + std::to_string(summary.sum);
  return text + " crc32c " + std::to_string(crc32c_extend(0, text)) + "\n";
}

port::StorageResult<Summary> decode_format(BytesView item) {
  std::string_view rest = item;
  std::uint64_t version = 0;
  if (!take_field(rest, format_begin, version)) return port::damage_error("its format row is damaged");
  if (version > format_version) {
    return port::StorageError{"it has format " + std::to_string(version) +
                                  ", and this build of metastore knows formats up to " + std::to_string(format_version),
                              "start a newer build on it"};
  }
  Summary summary{.has_outlines = version == 2};
  const bool whole = take_field(rest, " items ", summary.items) && take_field(rest, " sum ", summary.sum);
  // There is only one valid text, so comparing it also checks the checksum.
  if (!whole || encode_format(summary) != item) return port::damage_error("its format row is damaged");
  return summary;
}

std::size_t head_size(std::size_t value_size) { return head_header_bytes + std::min(value_size, first_bytes_max); }

std::uint32_t write_head(Table table, BytesView key, BytesView value, char* out, bool is_outline) {
  ASSERT(value.size() < outline_bit);
  store_little(out + 4, static_cast<std::uint32_t>(value.size()) | (is_outline ? outline_bit : 0), 4);
  const std::size_t size = head_size(value.size());
  value.copy(out + head_header_bytes, size - head_header_bytes);
  const std::uint32_t crc = head_crc(table, key, BytesView(out + 4, size - 4));
  store_little(out, crc, 4);
  return crc;
}

Result<HeadItem, std::string_view> read_head(Table table, BytesView key, BytesView item) {
  if (item.size() < head_header_bytes) return std::string_view("it is too short");
  HeadItem head{read_u32(item), read_u32(item.substr(4)) & ~outline_bit, item.substr(head_header_bytes)};
  if (head.crc != head_crc(table, key, item.substr(4))) return std::string_view("its checksum does not match");
  if (item.size() != head_size(head.value_size)) return std::string_view("its length does not fit its value");
  if ((read_u32(item.substr(4)) & outline_bit) == 0) return head;
  head.outline = decode_outline(head.first);
  if (!head.outline || table != Table::records || !decode_revision(key)) return std::string_view("it is no outline");
  return head;
}

std::size_t part_count(std::size_t value_size) {
  if (value_size <= first_bytes_max) return 0;
  return (value_size - first_bytes_max + part_bytes_max - 1) / part_bytes_max;
}

std::string part_key(Table table, BytesView key, std::size_t number) {
  std::string result;
  result.reserve(key.size() + 5);
  result.push_back(static_cast<char>(table));
  result.append(key);
  result += big_endian(number, 4);
  return result;
}

BytesView part_of(BytesView value, std::size_t number) {
  return value.substr(first_bytes_max + number * part_bytes_max, part_bytes_max);
}

std::uint32_t write_part(BytesView part_key, BytesView part, char* out) {
  const std::uint32_t crc = part_crc(part_key, part);
  store_little(out, crc, 4);
  part.copy(out + part_header_bytes, part.size());
  return crc;
}

Result<Part, std::string_view> read_part(BytesView part_key, BytesView item) {
  if (item.size() <= part_header_bytes) return std::string_view("a part of it is too short");
  const Part part{read_u32(item), item.substr(part_header_bytes)};
  if (part.crc != part_crc(part_key, part.bytes)) return std::string_view("the checksum of a part does not match");
  return part;
}

std::string describe_row(Table table, BytesView key) {
  const bool is_text = std::all_of(key.begin(), key.end(), [](char c) { return ('a' <= c && c <= 'z') || c == ' '; });
  const std::string name = is_text ? "'" + std::string(key) + "'" : hexadecimal_bytes(key);
  return "row " + name + " of table " + std::string(table_name(table));
}

}  // namespace metastore::storage
