// How a run in a child process has failed. The shrinkers of runs and of traces share these parts.
#ifndef METASTORE_SIM_TOOLS_FAILURE_POSIX_H_
#define METASTORE_SIM_TOOLS_FAILURE_POSIX_H_

#include <cstdio>
#include <string>

#include "sim/run/scenario.h"
#include "sim/tools/children_posix.h"
#include "sim/tools/options.h"
#include "sim/tools/simpler_run.h"

namespace metastore::sim {

/// A smaller run that takes longer than this does not count as failing in the same way.
inline constexpr int candidate_seconds_max = 20;
/// The default of --seconds.
inline constexpr std::uint64_t shrink_seconds = 300;

struct Failure {
  std::string oracle;  ///< Its code; "" if the run did not fail.
  std::string message;
  Instant at = Instant::never();  ///< never() if unknown.

  /// A run that does not end has no oracle, and its code is its name.
  std::string name() const;
};

/// A child calls one of these two, and its parent the third.
void write_failure(const std::optional<Violation>& violation, std::FILE* out);
void play(const Plan& plan, const std::vector<Action>& actions, std::FILE* out);
Failure failure_of(const ChildEnd& end);

/// The lines in a child's output that are actions.
std::string action_lines(const ChildEnd& end);
/// Whether the run passes with the simulator of --with, if one was given.
bool passes_elsewhere(const Options& options, const ShrinkableRun& run);
/// Writes the scenario and prints the result. Returns the exit status.
int save_shrunk(const Options& options, const std::string& origin, const ShrinkableRun& run, const Failure& failure,
                std::size_t runs, double seconds);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TOOLS_FAILURE_POSIX_H_
