// The same seed gives the same run. runs_test.py compares two processes, and ./dev test compares compilers.
#include <doctest/doctest.h>

#include <cstdint>
#include <set>
#include <string>

#include "sim/plan/plan.h"
#include "sim/run/simulation.h"

namespace metastore::sim {
namespace {

TEST_CASE("the same seed gives the same hash twice in one process, and another seed gives another hash") {
  std::set<std::string> hashes;
  constexpr std::uint64_t seeds = 6;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    const Report first = Simulation(draw_plan(seed)).run();
    const Report second = Simulation(draw_plan(seed)).run();
    CHECK(first.hash == second.hash);
    CHECK(first.events == second.events);
    hashes.insert(first.hash);
  }
  CHECK(hashes.size() == seeds);
}

TEST_CASE("the hash depends on every draw: one more client or a slower disk changes it") {
  const Plan plan = draw_plan(1);
  Plan other = plan;
  ++other.clients;
  Plan slower = plan;
  slower.disk.work_max = slower.disk.work_max + Duration::microseconds(1);
  CHECK(Simulation(plan).run().hash != Simulation(other).run().hash);
  CHECK(Simulation(plan).run().hash != Simulation(slower).run().hash);
}

TEST_CASE("the limits of a plan reach the gateway") {
  Plan plan = draw_plan(1, 1, "single");
  plan.uses_sockets = true;
  plan.operations = 100;
  Plan other = plan;
  other.limits.stream_window_bytes = 64;
  CHECK(Simulation(plan).run().hash != Simulation(other).run().hash);
}

TEST_CASE("a plan with frequent lease checkpoints lets the leader keep the entries after a snapshot") {
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    const Plan plan = draw_plan(seed, 3);
    if (plan.mix[static_cast<std::size_t>(Kind::grant)] == 0) continue;
    CHECK((plan.limits.lease_checkpoint_ms > 16'000 || plan.limits.pinned_bytes_max >= 65'536));
  }
}

TEST_CASE("a trace does not change the run") {
  CHECK(Simulation(draw_plan(2), true).run().hash == Simulation(draw_plan(2), false).run().hash);
}

}  // namespace
}  // namespace metastore::sim
