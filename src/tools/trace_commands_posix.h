// The commands `metastore trace save` and `metastore trace redact`. They only read their source.
#ifndef METASTORE_TOOLS_TRACE_COMMANDS_POSIX_H_
#define METASTORE_TOOLS_TRACE_COMMANDS_POSIX_H_

#include <span>
#include <string_view>

#include "server/flags/flags.h"

namespace metastore::tools {

/// `arguments` follow the word "trace".
server::Exit run_trace_command(std::span<const std::string_view> arguments);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_TRACE_COMMANDS_POSIX_H_
