#include "core/base/text.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>
#include <absl/time/civil_time.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "core/base/integer.h"
#include "core/base/utf8.h"

namespace metastore {
namespace {

std::string digits_in_base(std::uint64_t number, int base, std::size_t digits_min) {
  char digits[20];
  const auto size = static_cast<std::size_t>(std::to_chars(digits, digits + sizeof digits, number, base).ptr - digits);
  std::string text(std::max(digits_min, size) - size, '0');
  text.append(digits, size);
  return text;
}

/// JSON writes a character beyond 16 bits as a surrogate pair.
void append_json_escape(std::string& out, std::uint32_t code) {
  if (code > 0xffff) {
    append_json_escape(out, 0xd7c0 + (code >> 10));
    code = 0xdc00 + (code & 0x3ff);
  }
  out.append("\\u").append(hexadecimal(code, 4));
}

}  // namespace

// Debian 12's Abseil has a string_view of its own, which these functions hide.
std::string lower_case(std::string_view text) { return absl::AsciiStrToLower({text.data(), text.size()}); }

std::string upper_case(std::string_view text) { return absl::AsciiStrToUpper({text.data(), text.size()}); }

std::string_view trimmed(std::string_view text) {
  const absl::string_view inner = absl::StripAsciiWhitespace({text.data(), text.size()});
  return {inner.data(), inner.size()};
}

std::vector<std::string_view> split(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  for (const auto part : absl::StrSplit(absl::string_view(text.data(), text.size()), separator, absl::SkipEmpty()))
    parts.emplace_back(part.data(), part.size());
  return parts;
}

std::string joined(const std::vector<std::string>& texts) { return absl::StrJoin(texts, ","); }

std::string decimal(std::uint64_t number, std::size_t digits_min) { return digits_in_base(number, 10, digits_min); }

std::string hexadecimal(std::uint64_t number, std::size_t digits_min) { return digits_in_base(number, 16, digits_min); }

std::string hexadecimal_bytes(BytesView bytes) { return absl::BytesToHexString({bytes.data(), bytes.size()}); }

std::string backslash_escape(char byte) { return "\\x" + hexadecimal_bytes({&byte, 1}); }

std::string percent_escape(char byte) { return "%" + upper_case(hexadecimal_bytes({&byte, 1})); }

void append_time(std::string& out, WallTime time) {
  const std::int64_t microseconds = time.unix_nanoseconds / 1'000;
  const std::int64_t fraction = (microseconds % 1'000'000 + 1'000'000) % 1'000'000;
  const absl::CivilSecond civil = absl::CivilSecond(1970) + (microseconds - fraction) / 1'000'000;
  out += decimal(static_cast<std::uint64_t>(civil.year()), 4);
  for (const auto& [separator, number] :
       {std::pair('-', civil.month()), std::pair('-', civil.day()), std::pair('T', civil.hour()),
        std::pair(':', civil.minute()), std::pair(':', civil.second())}) {
    out += separator;
    out += decimal(static_cast<std::uint64_t>(number), 2);
  }
  out += '.';
  out += decimal(static_cast<std::uint64_t>(fraction), 6);
  out += 'Z';
}

Character first_character(BytesView bytes) {
  const std::size_t size = utf8_length(bytes);
  std::uint32_t code = static_cast<unsigned char>(bytes[0]);
  if (size <= 1) return {code, 1, size == 1};
  code &= 0x7fU >> size;
  for (const char byte : bytes.substr(1, size - 1)) code = code << 6 | (static_cast<unsigned char>(byte) & 0x3fU);
  return {code, size};
}

std::string to_notation(BytesView bytes) {
  std::string text;
  while (!bytes.empty()) {
    const Character character = first_character(bytes);
    if (character.is_visible()) {
      text += bytes[0] == '\\' ? "\\\\" : bytes.substr(0, character.size);
    } else {
      for (const char byte : bytes.substr(0, character.size)) text += backslash_escape(byte);
    }
    bytes.remove_prefix(character.size);
  }
  return text;
}

std::optional<char> take_byte(std::string_view& text) {
  const std::string_view whole = text;
  if (whole[0] != '\\' || whole.starts_with("\\\\")) {
    text.remove_prefix(whole[0] == '\\' ? 2 : 1);
    return whole[0];
  }
  if (whole.size() < 4 || whole[1] != 'x') return std::nullopt;
  const auto byte = to_integer<std::uint8_t>(whole.substr(2, 2), 16);
  if (!byte) return std::nullopt;
  text.remove_prefix(4);
  return static_cast<char>(*byte);
}

void append_json_string(std::string& out, BytesView text, JsonStyle style) {
  const bool is_for_scripts = style == JsonStyle::visible || style == JsonStyle::bytes;
  out += '"';
  while (!text.empty()) {
    const Character character = first_character(style == JsonStyle::bytes ? text.substr(0, 1) : text);
    const std::uint32_t code = character.code;
    if (code == '\n' && style == JsonStyle::log) {
      out += "\\n";
    } else if (is_for_scripts ? !character.is_visible() || code == '<' : code < ' ') {
      append_json_escape(out, code);
    } else if (!character.is_valid) {
      out += "\\ufffd";
    } else {
      if (code == '"' || code == '\\') out += '\\';
      out += text.substr(0, character.size);
    }
    text.remove_prefix(character.size);
  }
  out += '"';
}

std::string json_string(BytesView text, JsonStyle style) {
  std::string out;
  append_json_string(out, text, style);
  return out;
}

}  // namespace metastore
