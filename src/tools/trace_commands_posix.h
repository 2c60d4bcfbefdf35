// The commands `metastore trace save` and `metastore trace redact`. They only read their source.
#ifndef METASTORE_TOOLS_TRACE_COMMANDS_POSIX_H_
#define METASTORE_TOOLS_TRACE_COMMANDS_POSIX_H_

#include "cli/arguments.h"

namespace metastore::tools {

cli::Exit run_trace_command(cli::Arguments& arguments);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_TRACE_COMMANDS_POSIX_H_
