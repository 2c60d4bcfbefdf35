// Runs `metastore snapshot`, `migrate` and `revert` on real files. Each reads and checks its whole source before it
// writes anything. Only `revert` changes its source.
#ifndef METASTORE_TOOLS_BACKUP_BACKUP_COMMANDS_POSIX_H_
#define METASTORE_TOOLS_BACKUP_BACKUP_COMMANDS_POSIX_H_

#include <span>
#include <string_view>

#include "server/flags/flags.h"

namespace metastore::tools {

/// Requires: is_backup_command(). Long work shows its progress on standard error.
server::Exit run_backup_command(std::span<const std::string_view> arguments);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_BACKUP_BACKUP_COMMANDS_POSIX_H_
