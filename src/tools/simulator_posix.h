// `metastore explain` and `metastore replay` run metastore-sim. So an operator needs one program, and a member carries
// no simulator.
#ifndef METASTORE_TOOLS_SIMULATOR_POSIX_H_
#define METASTORE_TOOLS_SIMULATOR_POSIX_H_

#include "cli/exit.h"

namespace metastore::tools {

/// Replaces this process, with the arguments of main(). Returns only if that fails.
cli::Exit run_simulator(char** argv);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_SIMULATOR_POSIX_H_
