// The command `metastore wal dump`. It prints the log of a data directory, and changes nothing.
#ifndef METASTORE_TOOLS_WAL_COMMAND_POSIX_H_
#define METASTORE_TOOLS_WAL_COMMAND_POSIX_H_

#include <span>
#include <string_view>

#include "server/flags/flags.h"

namespace metastore::tools {

/// `arguments` follow the word "wal".
server::Exit run_wal_command(std::span<const std::string_view> arguments);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_WAL_COMMAND_POSIX_H_
