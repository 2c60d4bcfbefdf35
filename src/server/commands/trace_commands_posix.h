// The commands `metastore trace save` and `metastore trace redact`. They only read their source.
#ifndef METASTORE_SERVER_COMMANDS_TRACE_COMMANDS_POSIX_H_
#define METASTORE_SERVER_COMMANDS_TRACE_COMMANDS_POSIX_H_

#include <span>
#include <string_view>

#include "server/flags/flags.h"

namespace metastore::server {

/// `arguments` follow the word "trace".
Exit run_trace_command(std::span<const std::string_view> arguments);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_COMMANDS_TRACE_COMMANDS_POSIX_H_
