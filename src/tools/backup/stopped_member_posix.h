// Runs `metastore revert` and `metastore snapshot save` on the data directory of a stopped member. Root acts as the
// directory's owner, so that the server can open all files afterwards.
#ifndef METASTORE_TOOLS_BACKUP_STOPPED_MEMBER_POSIX_H_
#define METASTORE_TOOLS_BACKUP_STOPPED_MEMBER_POSIX_H_

#include <string>

#include "core/host/port/files.h"
#include "tools/backup/backup_flags.h"
#include "tools/terminal/progress_lines_posix.h"

namespace metastore::tools {

/// Both return the text for standard output.
port::StorageResult<std::string> run_revert(const BackupCommand& command, ProgressLines& progress);
port::StorageResult<std::string> run_save(const BackupCommand& command, ProgressLines& progress);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_BACKUP_STOPPED_MEMBER_POSIX_H_
