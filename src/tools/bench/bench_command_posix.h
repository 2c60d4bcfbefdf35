// `metastore bench`: measures MetaStore, and etcd beside it, on this machine (docs/reference/bench.md). A child process
// does the work. This one only removes what that leaves, however it ends.
#ifndef METASTORE_TOOLS_BENCH_BENCH_COMMAND_POSIX_H_
#define METASTORE_TOOLS_BENCH_BENCH_COMMAND_POSIX_H_

#include "cli/arguments.h"

namespace metastore::bench {

cli::Exit run_command(cli::Arguments& arguments);

}  // namespace metastore::bench

#endif  // METASTORE_TOOLS_BENCH_BENCH_COMMAND_POSIX_H_
