// `run`: one run of a seed, of the fixed profile or of a file, in a limited child process.
#include <chrono>
#include <cstdio>

#include "sim/run/simulation.h"
#include "sim/tools/commands_posix.h"
#include "sim/tools/results_posix.h"
#include "sim/tools/run_bounds_posix.h"
#include "sim/tools/verdict_text.h"

namespace metastore::sim {
namespace {

using Clock = std::chrono::steady_clock;

int run_seed(const Options& options) {
  const auto began = Clock::now();
  const Plan plan = drawn_plan(options);
  std::fputs(("profile " + std::string(plan.profile) + "\n" + describe(plan)).c_str(), stdout);
  Simulation simulation(plan, options.is_trace_wanted);
  while (simulation.now() < options.until && simulation.step()) {
    if (options.is_trace_wanted) std::fputs(simulation.take_trace().c_str(), stdout);
  }
  std::fputs(simulation.take_trace().c_str(), stdout);
  if (!simulation.is_over()) {
    print_result(stopped_text(options, simulation.now()));
    return 0;
  }
  const Report report = simulation.report();
  const auto wall = std::chrono::duration_cast<std::chrono::microseconds>(Clock::now() - began).count();
  print_result(report.violation ? fail_text(options, *report.violation) : pass_text(options, report, wall));
  return report.violation ? 1 : 0;
}

/// Returns the function for the requested output.
int (*command_of(const Options& options))(const Options&) {
  if (options.is_plan_wanted) return print_plan;
  if (options.are_hashes_wanted) return print_hashes;
  if (!options.until_events.empty()) return print_panels;
  if (options.is_speed) return run_speed;
  return options.plan_path.empty() ? run_seed : run_scenario;
}

}  // namespace

int run_command(const Options& options) { return run_bounded(options, command_of(options)); }

}  // namespace metastore::sim
