// `metastore preflight`: the checks of a start and of a conversion, beside the etcd that still runs. It changes no
// file, takes none of the member's ports, and calls no other member.
#ifndef METASTORE_TOOLS_PREFLIGHT_ASIO_H_
#define METASTORE_TOOLS_PREFLIGHT_ASIO_H_

#include "server/flags/configuration.h"

namespace metastore::tools {

/// Prints a line for each check. The status is 0 if all have passed.
cli::Exit run_preflight(const server::Configuration& configuration, bool writes_json);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_PREFLIGHT_ASIO_H_
