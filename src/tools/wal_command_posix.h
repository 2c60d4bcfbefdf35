// The command `metastore wal dump`. It prints the log of a data directory, and changes nothing.
#ifndef METASTORE_TOOLS_WAL_COMMAND_POSIX_H_
#define METASTORE_TOOLS_WAL_COMMAND_POSIX_H_

#include "cli/arguments.h"

namespace metastore::tools {

cli::Exit run_wal_command(cli::Arguments& arguments);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_WAL_COMMAND_POSIX_H_
