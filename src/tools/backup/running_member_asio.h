// `metastore snapshot save --endpoints`: saves a snapshot from a member that passes a linearizable read. With --keep,
// the file joins a series, whose oldest files are removed once the new one is verified and durable.
#ifndef METASTORE_TOOLS_BACKUP_RUNNING_MEMBER_ASIO_H_
#define METASTORE_TOOLS_BACKUP_RUNNING_MEMBER_ASIO_H_

#include "cli/arguments.h"

namespace metastore::tools {

cli::Exit save_running_member(cli::Arguments& flags);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_BACKUP_RUNNING_MEMBER_ASIO_H_
