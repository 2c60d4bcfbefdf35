// Finds where each object ends in JSON text that arrives in pieces. It judges nothing: the reader does that.
#ifndef METASTORE_API_JSON_JSON_SPLITTER_H_
#define METASTORE_API_JSON_JSON_SPLITTER_H_

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

namespace metastore::api {

class JsonSplitter {
 public:
  /// Moves the front of `text` to `object`, up to the end of that object. Returns whether it is complete.
  bool move(std::string_view& text, std::string& object) {
    if (object.empty()) text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
    std::size_t size = 0;
    bool is_complete = false;
    while (size < text.size() && !is_complete) is_complete = ends_object(text[size++]);
    object.append(text.substr(0, size));
    text.remove_prefix(size);
    return is_complete;
  }

 private:
  bool ends_object(char letter) {
    if (std::exchange(is_escaped_, false)) return false;
    is_escaped_ = is_in_string_ && letter == '\\';
    if (letter == '"') is_in_string_ = !is_in_string_;
    if (is_in_string_) return false;
    if (letter == '{') ++depth_;
    return letter == '}' && (depth_ == 0 || --depth_ == 0);
  }

  std::size_t depth_ = 0;
  bool is_in_string_ = false;
  bool is_escaped_ = false;
};

}  // namespace metastore::api

#endif  // METASTORE_API_JSON_JSON_SPLITTER_H_
