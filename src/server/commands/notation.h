// How `undo` and `archive` write bytes for people, and read them back. A byte that is not visible text is \xNN, and a
// backslash is \\, as in the console. So no key or value can control the terminal.
#ifndef METASTORE_SERVER_COMMANDS_NOTATION_H_
#define METASTORE_SERVER_COMMANDS_NOTATION_H_

#include <optional>
#include <string>
#include <string_view>

#include "core/base/bytes.h"

namespace metastore::server {

/// Keeps visible ASCII, spaces and visible UTF-8.
std::string to_notation(BytesView bytes);

/// Removes the notation of one byte from the start of `text`, and returns the byte. Nothing if it is a wrong escape.
/// Requires: !text.empty().
std::optional<char> take_byte(std::string_view& text);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_COMMANDS_NOTATION_H_
