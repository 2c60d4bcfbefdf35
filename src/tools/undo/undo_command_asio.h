// `metastore undo`: compares the selected keys of a running cluster with an earlier point, and shows the difference.
// It writes only with --apply, and only as an ordinary client.
#ifndef METASTORE_TOOLS_UNDO_UNDO_COMMAND_ASIO_H_
#define METASTORE_TOOLS_UNDO_UNDO_COMMAND_ASIO_H_

#include <span>
#include <string_view>

#include "server/flags/flags.h"

namespace metastore::tools::undo {

/// `arguments` are those behind "undo".
server::Exit run_command(std::span<const std::string_view> arguments, std::span<const std::string_view> environment);

}  // namespace metastore::tools::undo

#endif  // METASTORE_TOOLS_UNDO_UNDO_COMMAND_ASIO_H_
