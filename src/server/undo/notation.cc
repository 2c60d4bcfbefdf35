#include "server/undo/notation.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <utility>

#include "core/base/utf8.h"

namespace metastore::server::undo {
namespace {

/// Controls, marks of direction, and characters that take no room or look like a space. Both ends are included.
constexpr std::pair<std::uint32_t, std::uint32_t> hidden_characters[] = {
    {0x0, 0x1f},      {0x7f, 0xa0},       {0xad, 0xad},       {0x34f, 0x34f},     {0x61c, 0x61c},   {0x115f, 0x1160},
    {0x1680, 0x1680}, {0x17b4, 0x17b5},   {0x180b, 0x180f},   {0x2000, 0x200f},   {0x2028, 0x202f}, {0x205f, 0x206f},
    {0x3000, 0x3000}, {0x3164, 0x3164},   {0xe000, 0xf8ff},   {0xfe00, 0xfe0f},   {0xfeff, 0xfeff}, {0xffa0, 0xffa0},
    {0xfff0, 0xffff}, {0x1bca0, 0x1bca3}, {0x1d173, 0x1d17a}, {0xe0000, 0x10ffff}};

/// Requires: `character` is one well-formed sequence.
bool is_hidden(BytesView character) {
  const auto first = static_cast<std::uint8_t>(character[0]);
  std::uint32_t code = character.size() == 1 ? first : first & (0x7fU >> character.size());
  for (const char byte : character.substr(1)) code = code << 6 | (static_cast<std::uint8_t>(byte) & 0x3fU);
  return std::ranges::any_of(hidden_characters,
                             [&](const auto& span) { return code >= span.first && code <= span.second; });
}

}  // namespace

std::string to_notation(BytesView bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text;
  while (!bytes.empty()) {
    const std::size_t length = utf8_length(bytes);
    if (length == 0 || is_hidden(bytes.substr(0, length))) {
      const auto byte = static_cast<std::uint8_t>(bytes[0]);
      text += {'\\', 'x', digits[byte >> 4], digits[byte & 15]};
      bytes.remove_prefix(1);
    } else {
      text += bytes[0] == '\\' ? "\\\\" : bytes.substr(0, length);
      bytes.remove_prefix(length);
    }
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
  std::uint8_t byte = 0;
  if (std::from_chars(whole.data() + 2, whole.data() + 4, byte, 16).ptr != whole.data() + 4) return std::nullopt;
  text.remove_prefix(4);
  return static_cast<char>(byte);
}

}  // namespace metastore::server::undo
