#include "core/base/saved_text.h"

#include <boost/locale/encoding_utf.hpp>
#include <utility>

#include "core/base/endian.h"

namespace metastore {

std::string_view without_byte_order_mark(std::string_view text) {
  return text.substr(text.starts_with("\xef\xbb\xbf") ? 3 : 0);
}

std::optional<std::string> decode_saved_text(std::string_view bytes) {
  const bool is_little = bytes.starts_with("\xff\xfe");
  if (!is_little && !bytes.starts_with("\xfe\xff")) return std::string(without_byte_order_mark(bytes));
  if (bytes.size() % 2 != 0) return std::nullopt;
  std::u16string units;
  for (std::size_t at = 2; at < bytes.size(); at += 2)
    units += static_cast<char16_t>((is_little ? load_little : load_big)(bytes.substr(at, 2)));
  // Boost skips a lone surrogate, so the way back shows it. Its other mode throws.
  using boost::locale::conv::utf_to_utf;
  std::string text = utf_to_utf<char>(units);
  return utf_to_utf<char16_t>(text) == units ? std::optional(std::move(text)) : std::nullopt;
}

}  // namespace metastore
