#include "api/http2/header_decoder.h"

#include <iterator>

#include "api/http2/huffman.h"

namespace metastore::api::http2 {
namespace {

// clang-format off
/// Source: RFC 7541, appendix A.
constexpr HeaderDecoder::Field static_table[] = {
    {":authority", ""}, {":method", "GET"}, {":method", "POST"}, {":path", "/"}, {":path", "/index.html"},
    {":scheme", "http"}, {":scheme", "https"}, {":status", "200"}, {":status", "204"}, {":status", "206"},
    {":status", "304"}, {":status", "400"}, {":status", "404"}, {":status", "500"}, {"accept-charset", ""},
    {"accept-encoding", "gzip, deflate"}, {"accept-language", ""}, {"accept-ranges", ""}, {"accept", ""},
    {"access-control-allow-origin", ""}, {"age", ""}, {"allow", ""}, {"authorization", ""}, {"cache-control", ""},
    {"content-disposition", ""}, {"content-encoding", ""}, {"content-language", ""}, {"content-length", ""},
    {"content-location", ""}, {"content-range", ""}, {"content-type", ""}, {"cookie", ""}, {"date", ""}, {"etag", ""},
    {"expect", ""}, {"expires", ""}, {"from", ""}, {"host", ""}, {"if-match", ""}, {"if-modified-since", ""},
    {"if-none-match", ""}, {"if-range", ""}, {"if-unmodified-since", ""}, {"last-modified", ""}, {"link", ""},
    {"location", ""}, {"max-forwards", ""}, {"proxy-authenticate", ""}, {"proxy-authorization", ""}, {"range", ""},
    {"referer", ""}, {"refresh", ""}, {"retry-after", ""}, {"server", ""}, {"set-cookie", ""},
    {"strict-transport-security", ""}, {"transfer-encoding", ""}, {"user-agent", ""}, {"vary", ""}, {"via", ""},
    {"www-authenticate", ""}};
// clang-format on

/// It bounds the memory for a field that is cut.
constexpr std::size_t literal_bytes_max = 65'536;
/// How much memory a buffer keeps for the next block. Usual headers fit.
constexpr std::size_t buffer_bytes_kept = 1'024;

// The first bits of a field say how it is represented.
constexpr unsigned indexed_bit = 0x80;
constexpr unsigned added_bit = 0x40;
constexpr unsigned size_update_bit = 0x20;

}  // namespace

bool HeaderDecoder::next(Field& field) {
  while (!rest_.empty()) {
    BytesView in = rest_;
    const auto first = static_cast<unsigned char>(in.front());
    std::size_t number = 0;
    if (first >= size_update_bit && first < added_bit) {
      if (!require(!has_field_) || !read_number(in, 5, number) || !require(number <= header_table_bytes)) return false;
      evict(table_bytes_max_ = number);
      rest_ = in;
      continue;
    }
    const bool is_read = first >= indexed_bit ? read_number(in, 7, number) && look_up(number, field)
                                              : read_field(in, first >= added_bit, field);
    if (!is_read) return false;
    rest_ = in;
    has_field_ = true;
    return true;
  }
  return false;
}

bool HeaderDecoder::read_number(BytesView& in, int prefix_bits, std::size_t& number) {
  if (in.empty()) return false;
  const unsigned prefix_max = (1U << prefix_bits) - 1;
  number = static_cast<unsigned char>(in.front()) & prefix_max;
  in.remove_prefix(1);
  if (number < prefix_max) return true;
  for (int shift = 0; require(shift <= 28) && !in.empty(); shift += 7) {
    const auto byte = static_cast<unsigned char>(in.front());
    in.remove_prefix(1);
    number += std::size_t{byte & 0x7fU} << shift;
    if (byte < 0x80) return true;
  }
  return false;
}

bool HeaderDecoder::read_literal(BytesView& in, Literal& literal) {
  literal.is_huffman = !in.empty() && static_cast<unsigned char>(in.front()) >= 0x80;
  std::size_t size = 0;
  if (!read_number(in, 7, size) || !require(size <= literal_bytes_max) || size > in.size()) return false;
  literal.bytes = in.substr(0, size);
  in.remove_prefix(size);
  return true;
}

bool HeaderDecoder::read_field(BytesView& in, bool is_added, Field& field) {
  // Nothing is expanded before the field is complete, so a field in many pieces costs no more than its bytes.
  std::size_t index = 0;
  Literal name;
  Literal value;
  if (!read_number(in, is_added ? 6 : 4, index) || !(index == 0 ? read_literal(in, name) : look_up(index, field)) ||
      !read_literal(in, value)) {
    return false;
  }
  if ((index == 0 && !expand(name, name_, field.name)) || !expand(value, value_, field.value)) return false;
  if (!is_added) return true;
  // A new row moves the others, and may evict the one that has its name.
  if (index > std::size(static_table)) {
    name_.coded.clear();
    field.name = name_.text.assign(field.name);
  }
  add_row(field);
  return true;
}

bool HeaderDecoder::expand(const Literal& literal, Expansion& last, BytesView& text) {
  text = literal.bytes;
  if (!literal.is_huffman || text.empty()) return true;
  if (text != last.coded && !require(decode_huffman(last.coded.assign(text), last.text))) return false;
  text = last.text;
  return true;
}

bool HeaderDecoder::look_up(std::size_t index, Field& field) {
  if (!require(index > 0 && index <= std::size(static_table) + rows_.size() - evicted_)) return false;
  if (index <= std::size(static_table)) {
    field = static_table[index - 1];
  } else {
    const Row& row = rows_[rows_.size() - (index - std::size(static_table))];
    const char* const name = row_bytes_.data() + row.offset;
    field = {{name, row.name_bytes}, {name + row.name_bytes, row.value_bytes}};
  }
  return true;
}

void HeaderDecoder::add_row(const Field& field) {
  const std::size_t bytes = field.name.size() + field.value.size() + header_overhead_bytes;
  if (bytes > table_bytes_max_) return evict(0);
  evict(table_bytes_max_ - bytes);
  rows_.push_back({row_bytes_.size(), field.name.size(), field.value.size()});
  row_bytes_.append(field.name).append(field.value);
  table_bytes_ += bytes;
}

void HeaderDecoder::evict(std::size_t bytes_max) {
  for (; table_bytes_ > bytes_max; ++evicted_)
    table_bytes_ -= rows_[evicted_].name_bytes + rows_[evicted_].value_bytes + header_overhead_bytes;
  // Evicted rows stay until they outweigh the others, so that a new row does not move all of them.
  const std::size_t bytes = evicted_ < rows_.size() ? rows_[evicted_].offset : row_bytes_.size();
  if (bytes + evicted_ * header_overhead_bytes <= table_bytes_) return;
  rows_.erase(rows_.begin(), rows_.begin() + static_cast<std::ptrdiff_t>(evicted_));
  evicted_ = 0;
  row_bytes_.erase(0, bytes);
  for (Row& row : rows_) row.offset -= bytes;
}

bool HeaderDecoder::end_piece(bool is_last) {
  if (!cut_.empty()) {
    cut_.erase(0, cut_.size() - rest_.size());
  } else if (!rest_.empty()) {
    cut_ = rest_;
  }
  if (!is_last) return is_valid_;
  has_field_ = false;
  require(cut_.empty());
  if (cut_.capacity() > buffer_bytes_kept) std::string().swap(cut_);
  for (Expansion* last : {&name_, &value_}) {
    if (last->text.capacity() <= buffer_bytes_kept) continue;
    std::string().swap(last->coded);
    std::string().swap(last->text);
  }
  return is_valid_;
}

}  // namespace metastore::api::http2
