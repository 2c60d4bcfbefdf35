// Keeps a new backup from destroying an earlier one that it does not supersede. Without --keep, such a file is renamed
// to NAME.former-N.
#ifndef METASTORE_TOOLS_BACKUP_EARLIER_BACKUPS_H_
#define METASTORE_TOOLS_BACKUP_EARLIER_BACKUPS_H_

#include <string>

#include "core/host/port/files.h"

namespace metastore::tools {

/// Whether the snapshot `later` is of the cluster of `earlier`, which was neither emptied nor restored in between.
/// Errors: a file cannot be read.
port::StorageResult<bool> continues(port::Files& files, const std::string& later, const std::string& earlier);

/// Renames the snapshot `unfinished` to `name`. It keeps an existing snapshot of that name, unless the new one
/// continues it and is not doubtful. Returns a clause that says what was kept and removed, or "".
port::StorageResult<std::string> replace_backup(port::Files& files, const std::string& unfinished,
                                                const std::string& name, bool is_doubtful);

port::StorageStatus rename_durably(port::Files& files, const std::string& from, const std::string& to);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_BACKUP_EARLIER_BACKUPS_H_
