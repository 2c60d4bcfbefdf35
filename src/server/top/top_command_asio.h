// `metastore top`: asks members for their accounting, and shows it once or again and again.
#ifndef METASTORE_SERVER_TOP_TOP_COMMAND_ASIO_H_
#define METASTORE_SERVER_TOP_TOP_COMMAND_ASIO_H_

#include <span>
#include <string_view>

#include "server/flags/flags.h"

namespace metastore::server {

/// `arguments` are those behind "top". On a terminal, it returns only if no member answers at first.
Exit run_top_command(std::span<const std::string_view> arguments, std::span<const std::string_view> environment);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_TOP_TOP_COMMAND_ASIO_H_
