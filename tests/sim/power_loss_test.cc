// Power loss instead of a mere crash of the process: whole members in whole runs lose power at every file operation of
// 8 seeds, or of as many as METASTORE_POWER_LOSS_SEEDS says.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <string>

#include "sim/plan/plan.h"
#include "sim/run/simulation.h"

namespace metastore::sim {
namespace {

/// A recovery needs fewer file operations than this. The second crash is moved through all of them.
constexpr std::uint64_t recovery_operations = 24;

std::uint64_t seeds() {
  const char* const text = std::getenv("METASTORE_POWER_LOSS_SEEDS");
  return text == nullptr ? 8 : std::stoull(text);
}

/// At most so many file operations come before the boot.
constexpr std::uint64_t startup_operations = 10;

/// A short run with a few requests of every kind, with values just large enough that segments are cut.
Plan short_plan(std::uint64_t seed) {
  Plan plan = draw_plan(seed, 1, "single");
  plan.uses_sockets = plan.tuning.has_root_password = plan.has_checkup = false;  // The password needs sockets.
  plan.operations = 12;
  plan.clients = std::min<std::uint64_t>(plan.clients, 4);
  plan.lock_clients = 0;
  plan.traffic_percent = 0;
  plan.think_max = std::min(plan.think_max, Duration::milliseconds(20));
  plan.value_bytes_max = 600;
  plan.limits.wal_segment_bytes = 4'096;
  plan.fault_weights = {};
  plan.down_max = Duration::milliseconds(10);
  plan.crash_weights = {1, 1, 1, 1, 1};
  return plan;
}

TEST_CASE("a power loss at every file operation of a run, boot and recovery included, loses no acknowledged write") {
  const std::uint64_t last = seeds();
  std::uint64_t runs = 0;
  std::uint64_t recovery_crashes = 0;
  std::uint64_t torn = 0;
  for (std::uint64_t seed = 1; seed <= last; ++seed) {
    Plan plan = short_plan(seed);
    const Report whole = Simulation(plan).run();
    REQUIRE_MESSAGE(!whole.violation, "seed " << seed << ": " << whole.violation->message);
    REQUIRE(whole.file_operations > 15);
    for (std::uint64_t operation = 1; operation <= whole.file_operations; ++operation) {
      plan.crash_operations = {operation, 1 + (operation * 7 + seed) % recovery_operations};
      const Report report = Simulation(plan).run();
      REQUIRE_MESSAGE(!report.violation, "seed " << seed << ", power cut at file operations " << operation << " and "
                                                 << plan.crash_operations[1] << ": "
                                                 << oracle_name(report.violation->oracle) << " "
                                                 << report.violation->message);
      const std::uint64_t cuts = report.counts.of("fault: power off at a file operation");
      // The operations are counted from the boot on. Before it, the process only reads its directory.
      REQUIRE((cuts >= 1 || operation + startup_operations > whole.file_operations));
      if (cuts == 0) break;
      recovery_crashes += cuts - 1;
      torn += report.counts.of("fault: un-synced writes torn");
      ++runs;
    }
  }
  MESSAGE(runs << " runs, " << recovery_crashes << " of them crashed again, " << torn << " torn writes");
  CHECK(recovery_crashes > runs / 4);
  CHECK(torn > 0);
}

}  // namespace
}  // namespace metastore::sim
