// Runs `metastore snapshot`, `migrate` and `revert` on real files. Each reads and checks its whole source before it
// writes anything. Only `revert` changes its source.
#ifndef METASTORE_SERVER_COMMANDS_BACKUP_COMMANDS_POSIX_H_
#define METASTORE_SERVER_COMMANDS_BACKUP_COMMANDS_POSIX_H_

#include <span>
#include <string_view>

#include "server/flags/flags.h"

namespace metastore::server {

/// Requires: is_backup_command(). Long work shows its progress on standard error.
Exit run_backup_command(std::span<const std::string_view> arguments);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_COMMANDS_BACKUP_COMMANDS_POSIX_H_
