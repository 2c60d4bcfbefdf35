// What `metastore top` prints of the members' answers. All of it is printable UTF-8, whatever a server has sent.
#ifndef METASTORE_TOOLS_TOP_TOP_SCREEN_H_
#define METASTORE_TOOLS_TOP_TOP_SCREEN_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "tools/client/accounting_answers.h"

namespace metastore::tools {

struct ScreenLine {
  std::string text;
  bool is_heading = false;
};

/// As many whole characters of a line as fit on a terminal of this width.
std::string first_columns(std::string_view text, std::size_t columns);

/// Of /accounting/top or /accounting/keys. Each table has up to `rows` rows; fewer, if they must fit into `height`.
std::vector<ScreenLine> top_screen(const std::vector<EndpointAnswer>& answers, std::size_t rows, std::size_t height);
/// An array with each endpoint and its page or error.
std::string top_json(const std::vector<EndpointAnswer>& answers);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_TOP_TOP_SCREEN_H_
