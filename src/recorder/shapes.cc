#include "recorder/shapes.h"

namespace metastore::recorder {

std::string_view take_shape(std::string_view& shapes) {
  std::size_t size = 0;
  for (std::ptrdiff_t open = 0; size < shapes.size();) {
    const char letter = shapes[size++];
    open += (letter == '(' || letter == '<') - (letter == ')' || letter == '>');
    if (open <= 0 && letter != '?' && letter != '*') break;
  }
  return std::exchange(shapes, shapes.substr(size)).substr(0, size);
}

std::string_view released_shapes(std::string_view names) {
  constexpr std::string_view all =
#include "recorder/released_shapes.inc"
      ;
  const std::size_t line = all.find('\n' + std::string(names) + shapes_mark);
  if (line == std::string_view::npos) return {};
  const std::string_view rest = all.substr(line + names.size() + 2);
  return rest.substr(0, rest.find('\n'));
}

}  // namespace metastore::recorder
