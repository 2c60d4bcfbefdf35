// Writes JSON, member by member. Names are literals, and need no escapes.
#ifndef METASTORE_CORE_BASE_JSON_TEXT_H_
#define METASTORE_CORE_BASE_JSON_TEXT_H_

#include <concepts>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/text.h"

namespace metastore {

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
  void strings(std::string_view name, const auto& items) {
    array(name, items, [&](std::string_view item) { string({}, item); });
  }
  JsonText& number(std::string_view name, std::integral auto value) { return raw(name, std::to_string(value)); }
  JsonText& flag(std::string_view name, bool value) { return raw(name, value ? "true" : "false"); }
  JsonText& null(std::string_view name) { return raw(name, "null"); }
  JsonText& string(std::string_view name, std::string_view value) {
    append_json_string(raw(name, {}).text_, value);
    return *this;
  }
  /// `value` is JSON already.
  JsonText& raw(std::string_view name, std::string_view value) {
    if (!text_.empty() && text_.back() != '{' && text_.back() != '[') text_ += ',';
    if (!name.empty()) text_.append("\"").append(name).append("\":");
    text_ += value;
    return *this;
  }

  /// The outermost value, as a line.
  std::string take() { return std::move(text_) + "\n"; }
  /// For members that were written without an outermost value: their object, as a line.
  std::string line() const { return "{" + text_ + "}\n"; }

 private:
  std::string text_;
};

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_JSON_TEXT_H_
