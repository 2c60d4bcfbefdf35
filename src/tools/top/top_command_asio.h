// `metastore top`: asks members for their accounting, and shows it once or again and again.
#ifndef METASTORE_TOOLS_TOP_TOP_COMMAND_ASIO_H_
#define METASTORE_TOOLS_TOP_TOP_COMMAND_ASIO_H_

#include <span>
#include <string_view>

#include "server/flags/flags.h"

namespace metastore::tools {

/// `arguments` are those behind "top". On a terminal, it returns only if no member answers at first.
server::Exit run_top_command(std::span<const std::string_view> arguments,
                             std::span<const std::string_view> environment);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_TOP_TOP_COMMAND_ASIO_H_
