// Writes JSON, member by member.
#ifndef METASTORE_CORE_BASE_JSON_TEXT_H_
#define METASTORE_CORE_BASE_JSON_TEXT_H_

#include <concepts>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/overloaded.h"
#include "core/base/text.h"

namespace metastore {

/// Within an array, and for the outermost value, the name is empty.
class JsonText {
 public:
  JsonText() = default;
  explicit JsonText(JsonStyle style) : style_(style) {}

  void object(std::string_view name, const auto& write_members) {
    raw(name, "{");
    write_members();
    text_ += '}';
  }
  void array(std::string_view name, const auto& write_items) {
    raw(name, "[");
    write_items();
    text_ += ']';
  }
  /// `write_item` is called for each item.
  void array(std::string_view name, const auto& items, const auto& write_item) {
    array(name, [&] {
      for (const auto& item : items) write_item(item);
    });
  }
  /// An array of numbers and strings.
  void row(std::string_view name, const auto&... items) {
    const Overloaded write{[&](std::integral auto item) { number({}, item); },
                           [&](std::string_view item) { string({}, item); }};
    array(name, [&] { (write(items), ...); });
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
    append_json_string(raw(name, {}).text_, value, style_);
    return *this;
  }
  /// `value` is JSON already.
  JsonText& raw(std::string_view name, std::string_view value) {
    if (!text_.empty() && text_.back() != '{' && text_.back() != '[') text_ += ',';
    if (!name.empty()) text_ += json_string(name, style_) + ":";
    text_ += value;
    return *this;
  }

  /// Adds members that were written without an outermost value.
  JsonText& add(const JsonText& members) { return members.text_.empty() ? *this : raw({}, members.text_); }

  /// The outermost value, as a line.
  std::string take() { return std::move(text_) + "\n"; }
  /// For members that were written without an outermost value: their object.
  std::string object() const { return "{" + text_ + "}"; }
  std::string line() const { return object() + "\n"; }

 private:
  JsonStyle style_ = JsonStyle::plain;
  std::string text_;
};

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_JSON_TEXT_H_
