// The command line of `metastore top`. It has etcdctl's flags and its own.
#ifndef METASTORE_TOOLS_TOP_TOP_FLAGS_H_
#define METASTORE_TOOLS_TOP_TOP_FLAGS_H_

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "core/base/time.h"
#include "tools/client/client_flags.h"

namespace metastore::tools {

struct TopCommand {
  ClientSettings client;
  bool asks_cluster = false;  ///< Also the other members, at their advertised URLs.
  bool writes_json = false;
  bool is_once = false;
  Duration interval;
  Duration window;
  std::uint64_t rows = 0;             ///< 0: as many as fit.
  std::optional<std::string> prefix;  ///< Its children are shown instead of the tables.
};

/// `arguments` are those behind "top".
Result<TopCommand, server::Exit> parse_top_command(std::span<const std::string_view> arguments,
                                                   std::span<const std::string_view> environment);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_TOP_TOP_FLAGS_H_
