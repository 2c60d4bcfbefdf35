// Reads JSON token by token, without building a tree. Numbers stay text, so 64-bit integers are exact and no floating
// point is involved. Source: RFC 8259.
#ifndef METASTORE_API_JSON_JSON_SCANNER_H_
#define METASTORE_API_JSON_JSON_SCANNER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace metastore::api {

struct JsonInteger {
  bool is_negative = false;
  std::uint64_t magnitude = 0;
};

/// The value of a JSON number if it is an integer, however it is written: "100", "100.0", "1e2".
std::optional<JsonInteger> json_integer(std::string_view number);

/// All functions skip white space first.
class JsonScanner {
 public:
  explicit JsonScanner(std::string_view text) : text_(text) {}

  /// The text that has not been read.
  std::string_view rest();
  /// Reads `token` if it comes next.
  bool take(std::string_view token);
  /// The next token with its escapes resolved, if it is a valid string. The view is valid until the next call.
  std::optional<std::string_view> take_string();
  std::optional<std::string_view> take_number();

 private:
  std::string_view text_;
  std::string unescaped_;
};

}  // namespace metastore::api

#endif  // METASTORE_API_JSON_JSON_SCANNER_H_
