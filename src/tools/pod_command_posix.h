// Runs `metastore pod`: the few things that packaging/helm/incident.py needs in an image without a shell. Files travel
// through the streams of `kubectl exec`, so Kubernetes authenticates each transfer. No command opens a port, overwrites
// a file or deletes a member's current data.
#ifndef METASTORE_TOOLS_POD_COMMAND_POSIX_H_
#define METASTORE_TOOLS_POD_COMMAND_POSIX_H_

#include "cli/arguments.h"

namespace metastore::tools {

cli::Exit run_pod_command(cli::Arguments& arguments);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_POD_COMMAND_POSIX_H_
