// The entry of both programs into their command line. It handles what needs only the table: mistakes, help, the version
// and completion.
#ifndef METASTORE_CLI_COMMAND_LINE_H_
#define METASTORE_CLI_COMMAND_LINE_H_

#include <span>
#include <string_view>

#include "cli/arguments.h"
#include "core/base/result.h"

namespace metastore::cli {

/// Returns the command to run, or how the process exits without one. `words` follow the program's name, and
/// `environment` is as in environ(7).
Result<Arguments, Exit> read_command_line(const Program& program, std::span<const std::string_view> words,
                                          std::span<const std::string_view> environment = {});

}  // namespace metastore::cli

#endif  // METASTORE_CLI_COMMAND_LINE_H_
