#include "api/json/json_scanner.h"

#include <algorithm>

#include "core/base/integer.h"
#include "core/base/utf8.h"

namespace metastore::api {
namespace {

bool take_one_of(std::string_view& text, std::string_view characters) {
  if (text.empty() || !characters.contains(text.front())) return false;
  text.remove_prefix(1);
  return true;
}

std::string_view take_digits(std::string_view& text) {
  const std::string_view digits = text.substr(0, text.find_first_not_of("0123456789"));
  text.remove_prefix(digits.size());
  return digits;
}

struct NumberParts {
  bool is_negative = false;
  std::string_view whole;
  std::string_view fraction;
  std::int64_t exponent = 0;
};

std::optional<NumberParts> take_number_parts(std::string_view& text) {
  NumberParts parts;
  parts.is_negative = take_one_of(text, "-");
  parts.whole = take_digits(text);
  if (parts.whole.empty() || (parts.whole.size() > 1 && parts.whole.front() == '0')) return std::nullopt;
  if (take_one_of(text, ".")) {
    parts.fraction = take_digits(text);
    if (parts.fraction.empty()) return std::nullopt;
  }
  if (!take_one_of(text, "eE")) return parts;
  const bool is_negative = text.starts_with('-');
  take_one_of(text, "+-");
  const std::string_view digits = take_digits(text);
  if (digits.empty()) return std::nullopt;
  // No request has enough digits to make up for a larger exponent.
  constexpr std::int64_t exponent_max = std::int64_t{1} << 40;
  for (const char digit : digits) parts.exponent = std::min(parts.exponent * 10 + (digit - '0'), exponent_max);
  if (is_negative) parts.exponent = -parts.exponent;
  return parts;
}

/// Reads "\u" and four hexadecimal digits.
std::optional<std::uint32_t> take_code_unit(std::string_view& text) {
  if (text.size() < 6 || !text.starts_with("\\u")) return std::nullopt;
  const auto unit = to_integer<std::uint32_t>(text.substr(2, 4), 16);
  if (unit) text.remove_prefix(6);
  return unit;
}

void append_code_point(std::string& out, std::uint32_t point) {
  constexpr std::uint32_t first_bits[] = {0x00, 0xc0, 0xe0, 0xf0};
  int following = (point >= 0x80) + (point >= 0x800) + (point >= 0x10000);
  out += static_cast<char>(first_bits[following] | point >> (6 * following));
  while (following-- > 0) out += static_cast<char>(0x80 | (point >> (6 * following) & 0x3f));
}

/// Requires: `text` begins with a backslash.
bool take_escape(std::string_view& text, std::string& out) {
  constexpr std::string_view letters = "\"\\/bfnrt";
  constexpr std::string_view meanings = "\"\\/\b\f\n\r\t";
  if (text.size() < 2) return false;
  if (const std::size_t at = letters.find(text[1]); at != std::string_view::npos) {
    out += meanings[at];
    text.remove_prefix(2);
    return true;
  }
  std::optional<std::uint32_t> point = take_code_unit(text);
  if (!point) return false;
  if ((*point & 0xfc00) == 0xd800) {
    const std::optional<std::uint32_t> low = take_code_unit(text);
    if (!low || (*low & 0xfc00) != 0xdc00) return false;
    point = 0x10000 + ((*point & 0x3ff) << 10 | (*low & 0x3ff));
  }
  append_code_point(out, *point);
  return true;
}

}  // namespace

std::optional<JsonInteger> json_integer(std::string_view number) {
  const std::optional<NumberParts> parts = take_number_parts(number);
  if (!parts || !number.empty()) return std::nullopt;
  std::uint64_t magnitude = 0;
  const auto append = [&](unsigned digit) {
    return !__builtin_mul_overflow(magnitude, 10U, &magnitude) && !__builtin_add_overflow(magnitude, digit, &magnitude);
  };
  std::int64_t before_point = static_cast<std::int64_t>(parts->whole.size()) + parts->exponent;
  for (const std::string_view digits : {parts->whole, parts->fraction}) {
    for (const char digit : digits) {
      if (before_point-- > 0 ? !append(static_cast<unsigned>(digit - '0')) : digit != '0') return std::nullopt;
    }
  }
  for (; before_point > 0 && magnitude != 0; --before_point) {
    if (!append(0)) return std::nullopt;
  }
  return JsonInteger{parts->is_negative && magnitude != 0, magnitude};
}

std::string_view JsonScanner::rest() {
  text_.remove_prefix(std::min(text_.find_first_not_of(" \t\r\n"), text_.size()));
  return text_;
}

bool JsonScanner::take(std::string_view token) {
  if (!rest().starts_with(token)) return false;
  text_.remove_prefix(token.size());
  return true;
}

std::optional<std::string_view> JsonScanner::take_string() {
  std::string_view text = rest();
  if (!take_one_of(text, "\"")) return std::nullopt;
  unescaped_.clear();
  bool is_ascii = true;
  for (;;) {
    const char* end = text.data();
    for (const char* const last = end + text.size(); end != last && *end != '"' && *end != '\\'; ++end) {
      const auto byte = static_cast<unsigned char>(*end);
      if (byte < ' ') return std::nullopt;
      is_ascii &= byte < 0x80;
    }
    std::string_view plain(text.data(), end);
    text.remove_prefix(plain.size());
    if (take_one_of(text, "\"")) {
      if (!unescaped_.empty()) plain = unescaped_.append(plain);
      if (!is_ascii && !is_utf8(plain)) return std::nullopt;
      text_ = text;
      return plain;
    }
    is_ascii = false;
    if (text.empty() || !take_escape(text, unescaped_.append(plain))) return std::nullopt;
  }
}

std::optional<std::string_view> JsonScanner::take_number() {
  std::string_view text = rest();
  if (!take_number_parts(text)) return std::nullopt;
  const std::string_view number = text_.substr(0, text_.size() - text.size());
  text_ = text;
  return number;
}

}  // namespace metastore::api
