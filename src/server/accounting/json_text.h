// Writes the JSON of the accounting's pages, member by member. Names are literals, and need no escapes.
#ifndef METASTORE_SERVER_ACCOUNTING_JSON_TEXT_H_
#define METASTORE_SERVER_ACCOUNTING_JSON_TEXT_H_

#include <concepts>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/text.h"

namespace metastore::server {

/// Within an array, and for the outermost value, the name is empty.
class JsonText {
 public:
  void object(std::string_view name, const auto& write_members) {
    raw(name, "{");
    write_members();
    text_ += '}';
  }
  /// `write_item` is called for each item.
  void array(std::string_view name, const auto& items, const auto& write_item) {
    raw(name, "[");
    for (const auto& item : items) write_item(item);
    text_ += ']';
  }
  /// An array of objects.
  void table(std::string_view name, const auto& rows, const auto& write_members) {
    array(name, rows, [&](const auto& row) { object({}, [&] { write_members(row); }); });
  }
  void number(std::string_view name, std::integral auto value) { raw(name, std::to_string(value)); }
  void flag(std::string_view name, bool value) { raw(name, value ? "true" : "false"); }
  void null(std::string_view name) { raw(name, "null"); }
  void string(std::string_view name, std::string_view value) {
    raw(name, {});
    append_json_string(text_, value);
  }

  std::string take() { return std::move(text_) + "\n"; }

 private:
  void raw(std::string_view name, std::string_view value) {
    if (!text_.empty() && text_.back() != '{' && text_.back() != '[') text_ += ',';
    if (!name.empty()) text_.append("\"").append(name).append("\":");
    text_ += value;
  }

  std::string text_;
};

}  // namespace metastore::server

#endif  // METASTORE_SERVER_ACCOUNTING_JSON_TEXT_H_
