#include "server/commands/notation.h"

#include <charconv>
#include <cstdint>

#include "server/top/character.h"

namespace metastore::server {

std::string to_notation(BytesView bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text;
  while (!bytes.empty()) {
    const Character character = first_character(bytes);
    if (!character.is_visible()) {
      const auto byte = static_cast<std::uint8_t>(bytes[0]);
      text += {'\\', 'x', digits[byte >> 4], digits[byte & 15]};
      bytes.remove_prefix(1);
    } else {
      text += bytes[0] == '\\' ? "\\\\" : bytes.substr(0, character.size);
      bytes.remove_prefix(character.size);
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

}  // namespace metastore::server
