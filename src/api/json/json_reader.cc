#include "api/json/json_reader.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <vector>

#include "api/grpc/grpc.h"
#include "api/json/json_scanner.h"
#include "core/base/base64.h"
#include "core/base/encoder.h"
#include "core/kv/wire.h"

namespace metastore::api {
namespace {

/// Objects and arrays within each other, which bounds the stack. A nested transaction takes three.
constexpr int json_depth_max = 1'000;
/// How much of an invalid value an error quotes.
constexpr std::size_t quoted_bytes_max = 100;

constexpr std::string_view kind_names[] = {"int64", "uint64", "uint32", "bool", "string", "bytes", "enum", "message"};

/// The varint for `number`, if it is in the range of `kind`.
std::optional<std::uint64_t> varint_of(FieldKind kind, std::string_view number) {
  const std::optional<JsonInteger> integer = json_integer(number);
  if (!integer) return std::nullopt;
  const bool is_signed = kind == FieldKind::int64 || kind == FieldKind::enumeration;
  const bool is_short = kind == FieldKind::uint32 || kind == FieldKind::enumeration;
  const std::uint64_t max = std::numeric_limits<std::uint64_t>::max() >> ((is_short ? 32 : 0) + (is_signed ? 1 : 0));
  if (!integer->is_negative) return integer->magnitude <= max ? std::optional(integer->magnitude) : std::nullopt;
  return is_signed && integer->magnitude - 1 <= max ? std::optional(0 - integer->magnitude) : std::nullopt;
}

/// The program base64 breaks long lines, and Go's decoder skips the breaks.
std::optional<std::string> decode_base64_lines(std::string_view text) {
  if (auto bytes = decode_base64(text)) return bytes;
  std::string joined(text);
  std::erase_if(joined, [](char c) { return c == '\r' || c == '\n'; });
  return decode_base64(joined);
}

/// Functions return false after they have set the error.
class JsonReader {
 public:
  explicit JsonReader(std::string_view text) : text_(text), in_(text) {}

  bool read_message(const MessageType& type) {
    Seen seen;
    return (depth_ == 0 && in_.take("null")) || read_list("{", "}", [&] { return read_member(type, seen); });
  }
  Bytes message() const;
  std::string_view rest() { return in_.rest(); }
  const std::string& error() const { return error_; }

 private:
  /// Bits by position in the message's table.
  struct Seen {
    std::uint64_t fields = 0;
    std::uint64_t oneofs = 0;
  };
  /// The length of an embedded message is known only at its end. message() inserts all of them in one pass.
  struct Length {
    std::size_t at = 0;
    std::size_t bytes = 0;
  };

  template <typename ReadElement>
  bool read_list(std::string_view open, std::string_view close, const ReadElement& read_element) {
    if (!in_.take(open)) return expected(in_quotes(open));
    if (in_.take(close)) return true;
    if (++depth_ > json_depth_max) return fail(in_.rest(), "exceeded max recursion depth");
    do {
      if (!read_element()) return false;
    } while (in_.take(","));
    --depth_;
    return in_.take(close) || expected("\",\" or " + in_quotes(close));
  }
  bool read_member(const MessageType& type, Seen& seen);
  bool read_value(const FieldType& field);
  bool read_embedded(const FieldType& field);
  /// etcd up to 3.5 takes bytes as a list of numbers too.
  bool read_byte_list(const FieldType& field);
  /// These three set no error.
  bool add_bytes(const FieldType& field, std::string_view value);
  bool add_string(const FieldType& field, std::string_view value);
  bool add_varint(const FieldType& field, std::optional<std::uint64_t> value);
  bool skip_value();
  bool expected(const std::string& what);
  /// `where` is the text from the error on.
  bool fail(std::string_view where, const std::string& reason);

  const std::string_view text_;
  JsonScanner in_;
  std::string out_;
  std::vector<Length> lengths_;
  std::size_t length_bytes_ = 0;  ///< Of the messages that have ended.
  int depth_ = 0;
  std::string error_;
};

bool JsonReader::read_member(const MessageType& type, Seen& seen) {
  const std::string_view where = in_.rest();
  const std::optional<std::string_view> name = in_.take_string();
  if (!name) return expected("a name in double quotes");
  if (!in_.take(":")) return expected("\":\"");
  const auto field = std::find_if(type.fields.begin(), type.fields.end(),
                                  [&](const FieldType& one) { return one.name == *name || one.json_name == *name; });
  if (field == type.fields.end()) return skip_value();
  const auto is_again = [](std::uint64_t& bits, std::ptrdiff_t position) {
    const std::uint64_t before = bits;
    return (bits |= std::uint64_t{1} << position) == before;
  };
  if (is_again(seen.fields, field - type.fields.begin())) return fail(where, "duplicate field " + in_quotes(*name));
  if (in_.take("null")) return true;
  const std::size_t before = out_.size();
  if (!(field->is_repeated ? read_list("[", "]", [&] { return read_value(*field); }) : read_value(*field)))
    return false;
  if (field->oneof == 0) return true;
  // Plain serializers write all operands of a comparison. An unused one is a tag and a zero, and changes nothing.
  if (field->kind != FieldKind::message && out_.size() == before + 2 && out_.back() == '\0') {
    if ((seen.oneofs >> field->oneof & 1) != 0) out_.resize(before);
    return true;
  }
  return !is_again(seen.oneofs, field->oneof) ||
         fail(where, "error parsing " + in_quotes(*name) + ", its oneof is already set");
}

bool JsonReader::read_byte_list(const FieldType& field) {
  std::string bytes;
  const auto read_byte = [&] {
    const std::string_view where = in_.rest();
    const auto number = in_.take_number();
    const std::uint64_t byte = number ? varint_of(FieldKind::uint32, *number).value_or(256) : 256;
    bytes += static_cast<char>(byte);
    return byte < 256 || fail(where, "invalid value for bytes field " + std::string(field.json_name));
  };
  return read_list("[", "]", read_byte) && add_bytes(field, bytes);
}

bool JsonReader::read_value(const FieldType& field) {
  if (field.kind == FieldKind::message) return read_embedded(field);
  if (field.kind == FieldKind::bytes && in_.rest().starts_with('[')) return read_byte_list(field);
  const std::string_view where = in_.rest();
  const bool is_boolean = field.kind == FieldKind::boolean;
  if (const auto string = in_.take_string()) {
    if (!is_boolean && add_string(field, *string)) return true;
  } else if (const auto number = in_.take_number()) {
    if (!is_boolean && !field.has_length() && add_varint(field, varint_of(field.kind, *number))) return true;
  } else if (in_.take("true") || in_.take("false")) {
    if (is_boolean) return add_varint(field, where.starts_with('t') ? 1 : 0);
  } else if (!skip_value()) {
    return false;
  }
  std::string reason = "invalid value for ";
  reason.append(kind_names[static_cast<std::size_t>(field.kind)]).append(" field ").append(field.json_name);
  const std::size_t value_bytes = std::min(where.size() - in_.rest().size(), quoted_bytes_max);
  if (field.kind != FieldKind::string) reason.append(": ").append(where.substr(0, value_bytes));
  return fail(where, reason);
}

bool JsonReader::read_embedded(const FieldType& field) {
  append_varint(out_, kv::bytes_tag(field.number));
  const std::size_t place = lengths_.size();
  const std::size_t begin = out_.size() + length_bytes_;
  lengths_.push_back({.at = out_.size()});
  if (!read_message(*field.message)) return false;
  lengths_[place].bytes = out_.size() + length_bytes_ - begin;
  length_bytes_ += varint_size(lengths_[place].bytes);
  return true;
}

bool JsonReader::add_string(const FieldType& field, std::string_view value) {
  if (field.kind == FieldKind::enumeration) {
    for (const EnumValue& known : field.values) {
      if (known.name == value) return add_varint(field, static_cast<std::uint64_t>(known.number));
    }
    return true;
  }
  if (!field.has_length()) return add_varint(field, varint_of(field.kind, value));
  std::optional<std::string> decoded;
  if (field.kind == FieldKind::bytes) {
    decoded = decode_base64_lines(value);
    if (!decoded) return false;
    value = *decoded;
  }
  return add_bytes(field, value);
}

bool JsonReader::add_bytes(const FieldType& field, std::string_view value) {
  if (value.empty() && !field.keeps_zero()) return true;
  append_varint(out_, kv::bytes_tag(field.number));
  append_varint(out_, value.size());
  out_.append(value);
  return true;
}

bool JsonReader::add_varint(const FieldType& field, std::optional<std::uint64_t> value) {
  if (!value) return false;
  if (*value == 0 && !field.keeps_zero()) return true;
  append_varint(out_, kv::varint_tag(field.number));
  append_varint(out_, *value);
  return true;
}

bool JsonReader::skip_value() {
  if (in_.rest().starts_with('{')) return read_message({});
  if (in_.rest().starts_with('[')) return read_list("[", "]", [this] { return skip_value(); });
  if (in_.rest().starts_with('"')) return in_.take_string() || expected("a complete string of valid UTF-8");
  return in_.take_number() || in_.take("true") || in_.take("false") || in_.take("null") || expected("a value");
}

bool JsonReader::expected(const std::string& what) {
  if (!in_.rest().empty()) return fail(in_.rest(), "syntax error, expected " + what);
  error_ = "unexpected EOF";
  return false;
}

bool JsonReader::fail(std::string_view where, const std::string& reason) {
  const std::string_view before = text_.substr(0, text_.size() - where.size());
  const auto line = std::count(before.begin(), before.end(), '\n') + 1;
  const std::size_t column = line == 1 ? before.size() + 1 : before.size() - before.rfind('\n');
  error_ = "proto: (line " + std::to_string(line) + ":" + std::to_string(column) + "): " + reason;
  return false;
}

Bytes JsonReader::message() const {
  return Bytes::build(out_.size() + length_bytes_, [&](char* out) {
    std::size_t copied = 0;
    for (const Length& length : lengths_) {
      out = write_varint(out + out_.copy(out, length.at - copied, copied), length.bytes);
      copied = length.at;
    }
    out_.copy(out, out_.size() - copied, copied);
  });
}

}  // namespace

Result<Bytes, std::string> take_json_message(const MessageType& type, std::string_view& text) {
  JsonReader reader(text);
  if (!reader.read_message(type)) return reader.error();
  text = reader.rest();
  return reader.message();
}

}  // namespace metastore::api
