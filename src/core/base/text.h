// Writes numbers, times and arbitrary bytes as text: for terminals, logs, JSON and the names of files. Keys and names
// can be any bytes, and must never move the cursor or end a string early. No result depends on a locale.
#ifndef METASTORE_CORE_BASE_TEXT_H_
#define METASTORE_CORE_BASE_TEXT_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/time.h"

namespace metastore {

/// These two change only ASCII letters.
std::string lower_case(std::string_view text);
std::string upper_case(std::string_view text);
/// Without ASCII white space at both ends.
std::string_view trimmed(std::string_view text);
/// Empty parts are left out.
std::vector<std::string_view> split(std::string_view text, char separator);
/// With commas between them.
std::string joined(const std::vector<std::string>& texts);

/// With leading zeros up to `digits_min`.
std::string decimal(std::uint64_t number, std::size_t digits_min);
/// In lower case. Without leading zeros, this is how etcd writes an id.
std::string hexadecimal(std::uint64_t number, std::size_t digits_min = 1);
/// Two digits for each byte.
std::string hexadecimal_bytes(BytesView bytes);
/// Such as "\x1b".
std::string backslash_escape(char byte);
/// Such as "%1B".
std::string percent_escape(char byte);

/// In UTC: "2026-01-02T15:04:05.000000Z".
void append_time(std::string& out, WallTime time);

/// One character of UTF-8, or one byte that is not valid there.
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
Character first_character(BytesView bytes);

/// The notation of keys and values for people, as in the console. It keeps spaces and visible characters. Any other
/// byte is \xNN, and a backslash is doubled.
std::string to_notation(BytesView bytes);
/// Removes the notation of one byte from the start of `text`, and returns the byte. Nothing if it is a wrong escape.
/// Requires: !text.empty().
std::optional<char> take_byte(std::string_view& text);

/// What a JSON string escapes besides quotes, backslashes and control characters. The last two styles also escape "<",
/// so that they can stand in a script of an HTML page.
enum class JsonStyle : std::uint8_t {
  plain,    ///< A byte that is not UTF-8 becomes U+FFFD.
  log,      ///< As `plain`, but a line feed has its short escape, as in etcd's log.
  visible,  ///< Each character that is not visible. A byte that is not UTF-8 becomes the character with its number.
  bytes,    ///< Each byte outside ASCII becomes the character with its number, so none is lost.
};

/// With its quotes.
void append_json_string(std::string& out, BytesView text, JsonStyle style = JsonStyle::plain);
std::string json_string(BytesView text, JsonStyle style);

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_TEXT_H_
