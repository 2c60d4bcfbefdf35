// Executes every scenario in scenarios/: whole members, clients and faults, in the grammar of all scripts. Also tests
// that a drawn run, printed as a scenario and read again, is the same run.
#include <doctest/doctest.h>

#include "sim/plan/words.h"
#include "sim/run/scenario.h"
#include "sim/tools/shrink.h"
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

/// Decides that a run fails if it kills a member after two certain puts, with keys=3, and with an odd seed for the
/// noise.
struct ScriptRunner {
  std::optional<std::size_t> first_failing(const std::vector<ShrinkableRun>& runs) {
    for (std::size_t i = 0; i < runs.size(); ++i) {
      std::string lines;
      for (const Action& action : runs[i].actions) lines += action_text(action.kind) + "\n";
      const std::size_t put = lines.find("put k7 ");
      const std::size_t kill = put == lines.npos ? put : lines.find("kill member=1", lines.find("put k33 ", put));
      const auto plan = runs[i].plan();
      if (kill != lines.npos && lines.find("put k33 ") != lines.npos && plan && plan->keys == 3 &&
          plan->seed % 2 == 1) {
        return i;
      }
    }
    return std::nullopt;
  }
  bool is_late() const { return false; }
  void tell(const ShrinkableRun&) { ++steps; }
  int steps = 0;
};

TEST_CASE("a failing run is minimized: what it needs stays, in order") {
  ShrinkableRun run{.settings = {"clients=2", "keys=3", "members=3", "think_max=3s"}, .actions = {}, .seed = 1};
  for (int i = 0; i < 60; ++i) {
    std::string reason;
    const std::string put = "put k" + std::to_string(i) + " client=" + std::to_string(1 + i % 2);
    run.actions.push_back({Instant() + Duration::seconds(i), *parse_action(split_words(put), reason)});
    if (i % 10 == 5) run.actions.push_back({run.actions.back().at, Kill{1}});
  }
  ScriptRunner runner;
  REQUIRE(runner.first_failing({run}));
  const ShrinkableRun small = RunShrinker(run, runner).shrink();
  CHECK(small.events() == 2);
  CHECK(small.faults() == 1);
  CHECK(small.settings == std::vector<std::string>{"keys=3"});
  CHECK(runner.first_failing({small}));
  CHECK(runner.steps > 3);
}

std::vector<Action> actions_of(const std::vector<std::string>& lines) {
  std::vector<Action> actions;
  for (const std::string& line : lines) {
    std::string reason;
    const auto kind = parse_action(split_words(line), reason);
    REQUIRE_MESSAGE(kind, line << ": " << reason);
    actions.push_back({Instant() + Duration::seconds(static_cast<std::int64_t>(actions.size())), *kind});
  }
  return actions;
}

/// Decides that a run fails if it reads the revision of its last put.
struct RevisionRunner : ScriptRunner {
  std::optional<std::size_t> first_failing(const std::vector<ShrinkableRun>& runs) {
    for (std::size_t i = 0; i < runs.size(); ++i) {
      std::int64_t revision = 1;
      for (const Action& action : runs[i].actions) {
        const Request& request = get_as<Ask>(action.kind).request;
        if (holds_alternative<Put>(request)) ++revision;
        const auto* get = get_if<Get>(&request);
        if (get != nullptr && revision > 1 && get->revision == revision) return i;
      }
    }
    return std::nullopt;
  }
};

TEST_CASE("the revisions in a run are lowered when earlier writes are removed") {
  std::vector<std::string> lines;
  for (int i = 0; i < 40; ++i) lines.push_back("put k" + std::to_string(i) + " client=1");
  lines.push_back("range k1 revision=41 client=1");
  const ShrinkableRun run{.settings = {}, .actions = actions_of(lines), .seed = 1};
  RevisionRunner runner;
  REQUIRE(runner.first_failing({run}));
  const ShrinkableRun small = RunShrinker(run, runner).shrink();
  REQUIRE(small.actions.size() == 2);
  CHECK(get_as<Get>(get_as<Ask>(small.actions[1].kind).request).revision == 2);
}

TEST_CASE("a run on fewer members keeps the actions that are possible there") {
  const ShrinkableRun run{.settings = {"keys=3", "members=5", "newcomers=1"},
                          .actions = actions_of({"boot member=5", "cut 1>3 4>5", "cut 4>5",
                                                 "add_member target=6 member=1", "put k client=1 member=4"}),
                          .seed = 1};
  const auto fewer = with_members(run, 3);
  REQUIRE(fewer);
  CHECK(fewer->plan()->machines() == 3);
  std::string lines;
  for (const Action& action : fewer->actions) lines += action_text(action.kind) + "\n";
  CHECK(lines.find("boot member=2\ncut 1>3\nput k ") == 0);
  CHECK(lines.find(" member=1 ") != lines.npos);
  CHECK_FALSE(with_members(*fewer, 3));
}

TEST_CASE("a transaction is replaced by the operations of one branch") {
  const auto unfold = [](const std::string& line, bool is_success) {
    const auto request = unfolded(get_as<Ask>(actions_of({line})[0].kind).request, is_success);
    return request ? describe(*request) : "";
  };
  const auto described = [](const std::string& line) {
    return describe(get_as<Ask>(actions_of({line})[0].kind).request);
  };
  const std::string txn = "txn if mod k = 7 then { put k value=1 } else { range k } else { delete k } client=1";
  CHECK(unfold(txn, true) == described("put k value=1 client=1"));
  CHECK(unfold(txn, false) == described("txn then { range k } then { delete k } client=1"));
  CHECK(unfold("txn then { range k } then { delete k } client=1", true) == "");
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
