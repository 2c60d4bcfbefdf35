// Executes every scenario in scenarios/: whole members, clients and faults, in the grammar of all scripts. Also tests
// that a drawn run, printed as a scenario and read again, is the same run.
#include <doctest/doctest.h>

#include "sim/plan/words.h"
#include "sim/run/scenario.h"
#include "sim/tools/text_file_posix.h"
#include "tests/script/root.h"
#include "tests/script/script.h"

namespace metastore::sim {
namespace {

TEST_CASE("every scenario produces its expected output and converges") {
  for (const std::string& path : script::files(script::from_root("tests/sim/scenarios"))) {
    CAPTURE(path);
    Story story;
    script::run(path, [&story](const script::Command& command) {
      std::vector<std::string> words = command.words;
      words.insert(words.begin(), command.verb);
      return story.execute(words, command.input);
    });
    CHECK_MESSAGE(story.has_converged(), path << ": a scenario ends with `converge`");
  }
}

struct Listener final : port::Task {
  void run() override {
    for (Action& action : simulation->take_actions()) actions.push_back(std::move(action));
  }
  Simulation* simulation = nullptr;
  std::vector<Action> actions;
};

TEST_CASE("a drawn run that was written down and read again is exactly the same run") {
  std::size_t actions = 0;
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    const Plan plan = draw_plan(seed, 0, seed % 4 == 0 ? "operator" : "");
    Listener listener;
    Simulation drawn(plan, false, &listener);
    listener.simulation = &drawn;
    const Report report = drawn.run();

    std::string wrong;
    const auto run = read_written_run(scenario_text("A run.", plan, listener.actions), wrong);
    REQUIRE_MESSAGE(run, wrong);
    CHECK(describe(run->plan) == describe(plan));
    REQUIRE(run->actions.size() == listener.actions.size());
    Simulation told(run->plan);
    told.play(run->actions);
    told.conclude();
    CHECK(told.run().hash == report.hash);
    CHECK(told.violation().has_value() == report.violation.has_value());
    actions += run->actions.size();
  }
  CHECK(actions > 1'000);
}

TEST_CASE("a scenario is the run that the shrinker has checked") {
  const std::string text =
      read_text_file(script::from_root("tests/sim/scenarios/refused_campaign_is_told_first.txt")).value();
  std::string wrong;
  const std::vector<Command> commands = read_scenario(text, wrong).value();
  Story story;
  for (const Command& command : commands) story.execute(command.words, command.input);

  const WrittenRun run = read_written_run(text, wrong).value();
  Simulation checked(run.plan);
  checked.play(run.actions);
  checked.conclude();
  CHECK(checked.run().hash == story.simulation()->report().hash);
}

TEST_CASE("a compaction beyond the settled revisions is not sent, because the surveyor may have to read them") {
  Story story;
  REQUIRE(story.execute({"cluster"}, "") == "ok\n");
  REQUIRE(story.execute({"boot"}, "") == "ok\n");
  CHECK(story.execute({"compact", "2"}, "") == "it was not asked\n");
  CHECK(story.execute({"compact", "1000000000"}, "") ==
        "refused: etcdserver: mvcc: required revision is a future revision\n");
}

TEST_CASE("an invalid scenario is refused with the place of the error") {
  std::string wrong;
  CHECK_FALSE(read_scenario("cluster\nmembers=1\n", wrong));
  CHECK(wrong == "line 1: no ---- after this command");
  Story story;
  CHECK(story.execute({"status"}, "") == "wrong: a scenario begins with `cluster`\n");
  CHECK(story.execute({"cluster", "sneakers=3"}, "") == "wrong: no such setting: sneakers\n");
  CHECK(story.execute({"cluster", "members=3"}, "") == "ok\n");
  CHECK(story.execute({"kill", "member=4"}, "") == "wrong: no such member or client\n");
  CHECK(story.execute({"kill", "member=x"}, "") == "wrong: no such member or client\n");
  CHECK(story.execute({"kill", "members=1"}, "") == "wrong: it is not a valid action; check the word members=1\n");
  CHECK(story.execute({"schedule"}, "1s kill\n0s kill\n") == "wrong: 0s kill: it comes before the line above\n");
  CHECK(story.execute({"schedule"}, "1s walk far\n") == "wrong: 1s walk far: it is not a valid action\n");
}

}  // namespace
}  // namespace metastore::sim
