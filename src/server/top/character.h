// Which characters of UTF-8 are safe to print on a terminal, and how wide they are. Keys and names are any bytes, and
// must not move the cursor or reverse a line. The commands escape all others.
#ifndef METASTORE_SERVER_TOP_CHARACTER_H_
#define METASTORE_SERVER_TOP_CHARACTER_H_

#include <cstddef>
#include <cstdint>

#include "core/base/bytes.h"
#include "core/base/utf8.h"

namespace metastore::server {

struct Character {
  std::uint32_t code = 0;
  std::size_t size = 1;
  bool is_valid = true;

  bool is_in(std::uint32_t first, std::uint32_t last) const { return code >= first && code <= last; }
  /// Not a control, a line break, a mark of direction or a character without width.
  bool is_visible() const {
    return is_valid && code >= ' ' && !is_in(0x7f, 0xa0) && code != 0xad && code != 0x61c && !is_in(0x2000, 0x200f) &&
           !is_in(0x2028, 0x202f) && !is_in(0x205f, 0x206f) && code != 0xfeff && !is_in(0xe0000, 0xe007f);
  }
  /// On a terminal: none for the usual combining marks, two for East Asian scripts and emoji. Rarer ones count as one.
  std::size_t columns() const {
    if (is_in(0x300, 0x36f) || is_in(0xfe00, 0xfe0f)) return 0;
    const bool is_wide = is_in(0x1100, 0x115f) || is_in(0x2e80, 0xa4cf) || is_in(0xac00, 0xd7a3) ||
                         is_in(0xf900, 0xfaff) || is_in(0xff01, 0xff60) || is_in(0x1f300, 0x1faff) ||
                         is_in(0x20000, 0x3fffd);
    return is_wide ? 2 : 1;
  }
};

/// Requires: !bytes.empty().
inline Character first_character(BytesView bytes) {
  const std::size_t size = utf8_length(bytes);
  std::uint32_t code = static_cast<unsigned char>(bytes[0]);
  if (size <= 1) return {code, 1, size == 1};
  code &= 0x7fU >> size;
  for (const char byte : bytes.substr(1, size - 1)) code = code << 6 | (static_cast<unsigned char>(byte) & 0x3fU);
  return {code, size};
}

}  // namespace metastore::server

#endif  // METASTORE_SERVER_TOP_CHARACTER_H_
