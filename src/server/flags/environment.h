// Environment variables as flags: ETCD_INITIAL_CLUSTER sets --initial-cluster (etcd: Flags), and METASTORE_ENGINE sets
// a flag that etcd does not have. Other programs set variables with the same prefixes: Kubernetes sets ETCD_PORT for a
// service named etcd, and METASTORE_PORT for one named metastore. Such variables must never prevent a start.
#ifndef METASTORE_SERVER_FLAGS_ENVIRONMENT_H_
#define METASTORE_SERVER_FLAGS_ENVIRONMENT_H_

#include <span>
#include <string>
#include <string_view>

#include "core/base/result.h"
#include "server/flags/flags.h"

namespace metastore::server {

/// Sets the flags that the command line has not set. `environment` as in environ(7).
/// Errors: a sentence that names the variable.
Status<std::string> read_environment(std::span<const std::string_view> environment, Flags& flags);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_ENVIRONMENT_H_
