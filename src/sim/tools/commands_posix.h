// The commands, each in a file of its own. They read and write files, start child processes and use real time.
// Simulated code must do none of this.
#ifndef METASTORE_SIM_TOOLS_COMMANDS_POSIX_H_
#define METASTORE_SIM_TOOLS_COMMANDS_POSIX_H_

#include "sim/tools/options.h"

namespace metastore::sim {

// Each returns the exit status.

int run_command(const Options& options);  ///< `run`. The functions below implement some of its options.
int run_scenario(const Options& options);
int run_speed(const Options& options);
int print_plan(const Options& options);
int print_panels(const Options& options);
int print_hashes(const Options& options);

int run_swarm(const Options& options);
int run_crowds(const Options& options);
int shrink_run(const Options& options);
int report_run(const Options& options);
int compare_runs(const Options& options);
int replay_trace(const Options& options);
int follow_member(const Options& options);
int merge_traces(const Options& options);
int explain_traces(const Options& options);
int fork_trace(const Options& options);

struct WrittenRun;
int write_report(const Options& options, const WrittenRun& run);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TOOLS_COMMANDS_POSIX_H_
