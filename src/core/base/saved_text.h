// Text as editors and shells save it. Only a byte-order mark says that it is UTF-16; nothing is guessed.
#ifndef METASTORE_CORE_BASE_SAVED_TEXT_H_
#define METASTORE_CORE_BASE_SAVED_TEXT_H_

#include <optional>
#include <string>
#include <string_view>

namespace metastore {

/// For text that can only be UTF-8, such as a variable or a request.
std::string_view without_byte_order_mark(std::string_view text);

/// Removes a byte-order mark, and turns UTF-16 into UTF-8. None if that UTF-16 is invalid. Other bytes stay as they
/// are.
std::optional<std::string> decode_saved_text(std::string_view bytes);

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_SAVED_TEXT_H_
