// `metastore top`: asks members for their accounting, and shows it once or again and again.
#ifndef METASTORE_TOOLS_TOP_TOP_COMMAND_ASIO_H_
#define METASTORE_TOOLS_TOP_TOP_COMMAND_ASIO_H_

#include "cli/arguments.h"

namespace metastore::tools {

/// On a terminal, it returns only if no member answers at first.
cli::Exit run_top_command(cli::Arguments& arguments);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_TOP_TOP_COMMAND_ASIO_H_
