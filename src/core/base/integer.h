// Parses a text that is one integer and nothing else. No result depends on a locale.
#ifndef METASTORE_CORE_BASE_INTEGER_H_
#define METASTORE_CORE_BASE_INTEGER_H_

#include <charconv>
#include <optional>
#include <string_view>

namespace metastore {

/// Accepts only digits, after a minus sign if the type is signed. Nothing if the number does not fit.
template <typename Integer>
std::optional<Integer> to_integer(std::string_view text, int base = 10) {
  Integer number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_INTEGER_H_
