// The oracles of a whole run must reject a run without any answer, and a member whose disk was damaged from outside.
// And a run must not be undecided because its own history fills the memory.
#include <doctest/doctest.h>

#include <set>

#include "sim/cluster/machine.h"
#include "sim/run/simulation.h"

namespace metastore::sim {
namespace {

TEST_CASE("liveness/quorum-serves rejects a run in which no answer arrives after the faults have ended") {
  Plan plan = draw_plan(1, 1, "single");
  plan.operations = 3;
  plan.uses_sockets = true;
  // These would wake the loop every few milliseconds, for the simulated days that this takes.
  plan.watchers = 0;
  plan.retention_period = Duration();
  // Longer than any client waits.
  plan.network.delay_min = Duration::seconds(20'000);
  plan.network.delay_max = Duration::seconds(20'000);
  plan.patience_max = plan.patience_min = Duration::seconds(1);
  plan.disk.stall = Duration();
  // The bound grows with the delay of the network, so the limit for the length of a run ends it.
  const Report report = Simulation(plan).run();
  REQUIRE(report.violation);
  CHECK(report.violation->oracle == Oracle::quorum_serves);
}

TEST_CASE(
    "liveness/quorum-serves rejects a run whose writes commit too late for their client, although other answers "
    "arrive") {
  Plan plan = without_faults(draw_plan(1, 1, "single"));
  plan.operations = 3;
  plan.uses_sockets = false;
  plan.election_timeout = Duration::milliseconds(100);
  plan.disk.work_min = plan.disk.work_max = Duration::seconds(3);
  const Report report = Simulation(plan).run();
  REQUIRE(report.violation);
  CHECK(report.violation->message.starts_with("the faults have ended, but no write commits"));
  CHECK(report.simulated < Duration::seconds(1'000));
}

TEST_CASE("the memory of a run grows with the records that watchers receive, not with how often they receive them") {
  Plan plan = without_faults(draw_plan(1, 1, "single"));
  plan.operations = 300;
  plan.clients = 1;
  plan.think_max = Duration::milliseconds(100);
  plan.watchers = 3;
  Simulation simulation(plan);
  REQUIRE_FALSE(simulation.run().violation);
  std::size_t events = 0;
  std::set<std::pair<std::int64_t, std::string>> records;
  std::set<const KeyValue*> copies;
  for (const WatchSession& session : simulation.watch_sessions()) {
    events += session.events.size();
    for (const WatchEvent& event : session.events) {
      records.emplace(event.kv->mod_revision, event.kv->key);
      copies.insert(event.kv);
    }
  }
  REQUIRE(events > records.size());
  CHECK(copies.size() == records.size());
}

/// A machine with a member that has been running for a while.
struct Rig {
  Rig() {
    machine.launcher().boot();
    REQUIRE_FALSE(machine.is_down());
    step(1000);
    REQUIRE_FALSE(oracles.violation());
  }
  void step(int times) {
    for (int i = 0; i < times; ++i) {
      world.step();
      machine.settle();
    }
  }
  /// Returns "" if there was no violation so far.
  std::string verdict() const {
    if (!oracles.violation()) return "";
    CHECK(oracles.violation()->oracle == Oracle::boots_or_refuses);
    return oracles.violation()->message;
  }

  const Plan plan = draw_plan(1, 1, "single");
  World world;
  NetworkSim network{world, Prng(1, "network"), plan.network};
  std::vector<port::Credentials> credentials{1};
  ClientTransport transport{world, plan, nullptr, 1, credentials};
  Oracles oracles{plan, Duration::seconds(100)};
  History history;
  RollingHash hash;
  TraceLog trace{false};
  Machine machine{{plan, world, network, oracles, history, hash, trace}, transport, 1};
};

TEST_CASE(
    "storage/boots-or-refuses accepts a refused boot if it names the damaged file, and rejects any other refusal") {
  for (const std::string_view damaged : {"member/identity", "member/other", ""}) {
    CAPTURE(damaged);
    Rig rig;
    rig.machine.kill();
    rig.machine.files().set_contents("member/identity", "nonsense");
    rig.machine.launcher().boot(damaged);
    CHECK(rig.machine.is_down());
    CHECK(rig.verdict().starts_with("a boot was refused") == (damaged != "member/identity"));
  }
}

struct Tick final : port::Task {
  void run() override {}
};

TEST_CASE("storage/boots-or-refuses rejects a member that keeps running on a failed disk, or that retries") {
  for (const bool is_tried_again : {false, true}) {
    Rig rig;
    {
      // Lets an access from outside fail, so that the member cannot notice it.
      auto file = rig.machine.files().open("member/other", port::OpenMode::create).value();
      rig.machine.files().break_at(0, DiskFault::sync_error);
      CHECK_FALSE(file->sync().ok());
      if (is_tried_again) CHECK(file->sync().ok());
    }
    rig.machine.settle();
    CHECK(rig.verdict() == (is_tried_again ? "what failed on the disk is tried again" : ""));
    Tick tick;
    rig.world.after(Duration::seconds(1), tick);
    rig.step(1000);
    CHECK(rig.verdict() == (is_tried_again ? "what failed on the disk is tried again"
                                           : "the member goes on, though its disk has failed"));
  }
}

}  // namespace
}  // namespace metastore::sim
