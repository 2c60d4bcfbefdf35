// `metastore undo`: compares the selected keys of a running cluster with an earlier point, and shows the difference.
// It writes only with --apply, and only as an ordinary client.
#ifndef METASTORE_TOOLS_UNDO_UNDO_COMMAND_ASIO_H_
#define METASTORE_TOOLS_UNDO_UNDO_COMMAND_ASIO_H_

#include "cli/arguments.h"

namespace metastore::tools::undo {

cli::Exit run_command(cli::Arguments& arguments);

}  // namespace metastore::tools::undo

#endif  // METASTORE_TOOLS_UNDO_UNDO_COMMAND_ASIO_H_
