// Runs `metastore archive`. It only reads the archive, so its members may go on.
#ifndef METASTORE_TOOLS_ARCHIVE_ARCHIVE_COMMAND_POSIX_H_
#define METASTORE_TOOLS_ARCHIVE_ARCHIVE_COMMAND_POSIX_H_

#include <functional>
#include <memory>

#include "tools/archive/archive_flags.h"

namespace metastore::tools {

cli::Exit run_archive_command(cli::Arguments& arguments);
/// The state at the point `command.to`. Its large values are in a scratch file, which has no name.
port::StorageResult<backup::OfflineState> read_archived_state(const ArchiveCommand& command);

using RevisionVisit = std::function<void(const archive::Replay&, const archive::Entry&)>;
/// Visits each revision from `command.from` on, in the history that has the point `command.to`. Returns the
/// value of --history for it, or 0 if there is no other.
port::StorageResult<std::size_t> visit_archive(const ArchiveCommand& command, const RevisionVisit& visit);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_ARCHIVE_ARCHIVE_COMMAND_POSIX_H_
