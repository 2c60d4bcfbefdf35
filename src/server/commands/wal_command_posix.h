// The command `metastore wal dump`. It prints the log of a data directory, and changes nothing.
#ifndef METASTORE_SERVER_COMMANDS_WAL_COMMAND_POSIX_H_
#define METASTORE_SERVER_COMMANDS_WAL_COMMAND_POSIX_H_

#include <span>
#include <string_view>

#include "server/flags/flags.h"

namespace metastore::server {

/// `arguments` follow the word "wal".
Exit run_wal_command(std::span<const std::string_view> arguments);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_COMMANDS_WAL_COMMAND_POSIX_H_
