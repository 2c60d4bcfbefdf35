// Runs `metastore revert` and `metastore snapshot save` on the data directory of a stopped member. Root acts as the
// directory's owner, so that the server can open all files afterwards.
#ifndef METASTORE_SERVER_COMMANDS_STOPPED_MEMBER_POSIX_H_
#define METASTORE_SERVER_COMMANDS_STOPPED_MEMBER_POSIX_H_

#include <string>

#include "core/host/port/files.h"
#include "server/commands/backup_flags.h"
#include "server/commands/offline_posix.h"

namespace metastore::server {

/// Both return the text for standard output.
port::StorageResult<std::string> run_revert(const BackupCommand& command, ProgressLines& progress);
port::StorageResult<std::string> run_save(const BackupCommand& command, ProgressLines& progress);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_COMMANDS_STOPPED_MEMBER_POSIX_H_
