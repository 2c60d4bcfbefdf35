// A result of a command, such as "PASS seed=5 members=3". With -w json it is an object with the same fields.
#ifndef METASTORE_SIM_TOOLS_RESULT_LINE_H_
#define METASTORE_SIM_TOOLS_RESULT_LINE_H_

#include <concepts>
#include <string>
#include <string_view>

#include "core/base/json_text.h"
#include "sim/tools/options.h"

namespace metastore::sim {

struct ResultLine {
  explicit ResultLine(std::string_view result) : text(result) { json.string("result", result); }

  ResultLine& word(std::string_view name, const std::string& value) {
    return detail(name, value, " " + std::string(name) + "=" + value);
  }
  ResultLine& count(std::string_view name, std::integral auto value) { return digits(name, std::to_string(value)); }
  /// Such as "2.345".
  ResultLine& digits(std::string_view name, const std::string& value) {
    json.raw(name, value);
    text += " " + std::string(name) + "=" + value;
    return *this;
  }
  /// A field that the text shows in another form.
  ResultLine& detail(std::string_view name, std::string_view value, std::string_view shown) {
    json.string(name, value);
    text += shown;
    return *this;
  }
  std::string render(const Options& options) const { return options.writes_json ? json.line() : text + "\n"; }

  std::string text;
  JsonText json{JsonStyle::visible};
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TOOLS_RESULT_LINE_H_
