// Runs `metastore snapshot`, `migrate` and `revert` on real files. Each reads and checks its whole source before it
// writes anything. Only `revert` changes its source.
#ifndef METASTORE_TOOLS_BACKUP_BACKUP_COMMANDS_POSIX_H_
#define METASTORE_TOOLS_BACKUP_BACKUP_COMMANDS_POSIX_H_

#include "cli/arguments.h"

namespace metastore::tools {

/// Long work shows its progress on standard error.
cli::Exit run_backup_command(cli::Arguments& arguments);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_BACKUP_BACKUP_COMMANDS_POSIX_H_
