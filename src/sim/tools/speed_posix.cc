// `run --speed`: a fixed profile that is the same for every version. It has three members, all kinds of faults, ten
// minutes of simulated time, enough requests for 50 answers a simulated second, all oracles and the hash. Afterwards
// it measures the same members idle.
#include <algorithm>
#include <chrono>
#include <cstdio>

#include "sim/run/simulation.h"
#include "sim/tools/commands_posix.h"
#include "sim/tools/results_posix.h"
#include "sim/tools/verdict_text.h"

namespace metastore::sim {
namespace {

using Clock = std::chrono::steady_clock;
constexpr Duration profile_length = Duration::seconds(600);
constexpr Duration idle_length = Duration::seconds(3600);

std::int64_t microseconds_since(Clock::time_point began) {
  return std::max<std::int64_t>(1, std::chrono::duration_cast<std::chrono::microseconds>(Clock::now() - began).count());
}

}  // namespace

int run_speed(const Options& options) {
  const Plan plan = speed_plan();
  const auto began = Clock::now();
  Simulation simulation(plan);
  while (simulation.now() - Instant() < profile_length && simulation.step()) {
  }
  const std::int64_t workload_us = microseconds_since(began);
  const std::uint64_t operations = simulation.history().completed();
  const std::uint64_t events = simulation.events();
  simulation.end_workload();
  const Report report = simulation.run();
  const std::int64_t whole_us = microseconds_since(began);
  std::uint64_t faults = 0;
  for (const auto& [name, count] : report.counts.rows()) {
    if (name.starts_with("fault: ")) faults += count;
  }
  if (report.violation) {
    print_result(fail_text(options, *report.violation));
    return 1;
  }
  Plan idle_plan = without_faults(plan);
  idle_plan.operations = idle_plan.watchers = idle_plan.lease_clients = 0;
  idle_plan.is_scripted = true;
  const auto idle_began = Clock::now();
  Simulation idle(idle_plan);
  for (std::uint64_t member = 1; member <= plan.members; ++member) idle.perform(Boot{member, 0, {}});
  while (idle.now() - Instant() < idle_length && idle.step()) {
  }
  const std::int64_t idle_us = microseconds_since(idle_began);
  const auto length = static_cast<std::uint64_t>(profile_length.milliseconds() / 1'000);
  ResultLine line("SPEED");
  line.count("ops", operations).count("ops_a_second", operations / length).count("faults", faults);
  line.count("events", events).count("sim_seconds", length).count("workload_ms", workload_us / 1'000);
  line.count("judging_ms", (whole_us - workload_us) / 1'000).count("speedup", profile_length.microseconds() / whole_us);
  line.count("idle_events", idle.events()).count("idle_speedup", idle_length.microseconds() / idle_us);
  print_result(line.word("hash", report.hash).render(options));
  return 0;
}

}  // namespace metastore::sim
