// `run`: one run of a seed, of the fixed profile or of a file, in a limited child process.
#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include "sim/run/simulation.h"
#include "sim/tools/commands_posix.h"
#include "sim/tools/results_posix.h"
#include "sim/tools/run_bounds_posix.h"
#include "sim/tools/verdict_text.h"

namespace metastore::sim {
namespace {

using Clock = std::chrono::steady_clock;

/// "3 members, 1 watcher". Leaves out the nouns whose count is zero.
std::string counted_nouns(std::initializer_list<std::pair<std::uint64_t, std::string_view>> nouns) {
  std::string list;
  for (const auto& [count, noun] : nouns) {
    if (count == 0) continue;
    list += (list.empty() ? "" : ", ") + std::to_string(count) + " " + std::string(noun) + (count == 1 ? "" : "s");
  }
  return list;
}

std::string summary_of(const Plan& plan) {
  return "Seed " + std::to_string(plan.seed) + ", profile " + std::string(plan.profile) + ": " +
         counted_nouns({{plan.members, "member"},
                        {plan.newcomers, "spare machine"},
                        {plan.clients, "client"},
                        {plan.watchers, "watcher"}}) +
         " (details: --print-plan)\n";
}

/// The most common faults and checks. `swarm` prints all of them.
std::string summary_of(const Report& report) {
  const auto sum = [&report](std::string_view prefix) {
    std::uint64_t total = 0;
    for (const auto& [name, count] : report.counts.rows()) total += name.starts_with(prefix) ? count : 0;
    return total;
  };
  const auto line = [](const std::string& label, const std::string& list) {
    return list.empty() ? list : label + list + "\n";
  };
  return line("  simulated  ", milliseconds_as_seconds(report.simulated.milliseconds()) + " seconds") +
         line("  injected   ", counted_nouns({{sum("fault: power off"), "power cut"},
                                              {sum("fault: kill"), "kill"},
                                              {sum("fault: partition"), "partition"},
                                              {sum("fault: disk stalls"), "disk stall"},
                                              {sum("fault: messages between members lost"), "lost message"}})) +
         line("  checked    ", counted_nouns({{sum("judged: O4 replies"), "response"},
                                              {sum("judged: O5 watch events"), "watch event"},
                                              {sum("judged: O1 leaders"), "election"},
                                              {sum("judged: O11 boots"), "boot"}}));
}

int run_seed(const Options& options) {
  const auto began = Clock::now();
  const Plan plan = drawn_plan(options);
  const bool is_brief = ::isatty(STDOUT_FILENO) == 1 && !options.is_trace_wanted;
  const std::string head = is_brief ? summary_of(plan) : "profile " + std::string(plan.profile) + "\n" + describe(plan);
  std::fputs(head.c_str(), stdout);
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
  if (is_brief) std::fputs(summary_of(report).c_str(), stdout);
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
