// The run that a command's options name: drawn from a seed, or read from a file. It must always be the run that `run`
// executes with the same options.
#ifndef METASTORE_SIM_TOOLS_NAMED_RUN_POSIX_H_
#define METASTORE_SIM_TOOLS_NAMED_RUN_POSIX_H_

#include <cstdio>
#include <optional>
#include <string>

#include "sim/run/scenario.h"
#include "sim/tools/options.h"
#include "sim/tools/text_file_posix.h"

namespace metastore::sim {

/// If the run cannot be read, prints the reason to standard error and returns none.
inline std::optional<WrittenRun> named_run(const Options& options) {
  if (options.plan_path.empty()) return WrittenRun{drawn_plan(options), {}};
  const auto text = read_text_file(options.plan_path);
  std::string wrong;
  auto run = text ? read_written_run(*text, wrong) : std::nullopt;
  if (text && !run) std::fprintf(stderr, "%s: %s\n", options.plan_path.c_str(), wrong.c_str());
  return run;
}

/// Must be called before the first step.
inline void begin(Simulation& simulation, const WrittenRun& run) {
  simulation.play(run.actions);
  simulation.conclude();
}

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TOOLS_NAMED_RUN_POSIX_H_
