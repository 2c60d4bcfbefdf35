// Runs `metastore revert` and `metastore snapshot save` on the data directory of a stopped member. Root acts as the
// directory's owner, so that the server can open all files afterwards.
#ifndef METASTORE_TOOLS_BACKUP_STOPPED_MEMBER_POSIX_H_
#define METASTORE_TOOLS_BACKUP_STOPPED_MEMBER_POSIX_H_

#include "server/flags/configuration.h"
#include "tools/terminal/printout.h"
#include "tools/terminal/progress_lines_posix.h"

namespace metastore::tools {

Printed run_revert(const cli::Arguments& flags, const server::Configuration& configuration, ProgressLines& progress);
Printed run_save(const cli::Arguments& flags, const server::Configuration& configuration, ProgressLines& progress);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_BACKUP_STOPPED_MEMBER_POSIX_H_
