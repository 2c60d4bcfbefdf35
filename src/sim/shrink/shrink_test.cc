#include <doctest/doctest.h>

#include "sim/plan/words.h"
#include "sim/run/scenario.h"
#include "sim/shrink/anonymize.h"
#include "sim/shrink/overlap.h"
#include "sim/shrink/reductions.h"
#include "sim/shrink/resolver.h"
#include "sim/shrink/shrinker.h"

namespace metastore::sim {
namespace {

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

Draft draft_of(std::vector<std::string> settings, const std::vector<std::string>& lines) {
  Draft draft = Draft::of(story_plan(), actions_of(lines));
  draft.settings = std::move(settings);
  draft.seed = 1;
  return draft;
}

std::string text_of_steps(const Draft& draft) {
  std::string lines;
  for (const DraftStep& step : draft.steps) lines += action_text(step.action.kind) + "\n";
  return lines;
}

/// A run fails if it has two certain puts and then a kill, a certain setting, and an odd seed.
struct ScriptedTrials final : Trials {
  std::optional<std::size_t> first_failing(Draft& draft, std::size_t count, const Change& change) override {
    for (std::size_t i = 0; i < count; ++i) {
      Draft copy = draft;
      change(i, copy);
      const std::string lines = text_of_steps(copy);
      const std::size_t kill = lines.find("kill member=1", lines.find("put k33 ", lines.find("put k7 ")));
      if (kill != lines.npos && copy.seed % 2 == 1 && copy.plan() && copy.plan()->keys == 3) return i;
    }
    return std::nullopt;
  }
  bool is_late() const override { return false; }
  void on_smaller(const Draft&) override {}
};

TEST_CASE("a failing run is minimized: what it needs stays, in order") {
  std::vector<std::string> lines;
  for (int i = 0; i < 60; ++i) {
    lines.push_back("put k" + std::to_string(i) + " client=" + std::to_string(1 + i % 2));
    if (i % 10 == 5) lines.emplace_back("kill member=1");
  }
  for (const bool is_sequential : {false, true}) {
    Draft draft = draft_of({"clients=2", "keys=3", "members=3", "think_max=3s"}, lines);
    draft.is_sequential = is_sequential;
    ScriptedTrials trials;
    const Draft small = shrink(draft, trials);
    CHECK(small.events() == 2);
    CHECK(small.faults() == 1);
    CHECK(small.settings == std::vector<std::string>{"keys=3"});
  }
}

TEST_CASE("the revisions in a run are lowered when earlier writes are removed") {
  for (const bool is_sequential : {false, true}) {
    Draft draft =
        draft_of({}, {"boot member=1", "wait", "wait", "put a value=1", "put b value=2", "range a revision=11",
                      "range a revision=15", "range a revision=21", "range a revision=45"});
    draft.is_sequential = is_sequential;
    auto step = draft.steps.begin();
    for (const int revision : {1, 1, 1, 10, 20, 40, 40, 40, 40}) step++->revision = revision;
    std::vector<std::int64_t> read;
    Simulation simulation(*draft.plan());
    Resolver resolver(draft, simulation, [&](Action action, std::int64_t) {
      const ActionFields fields(action.kind);
      if (!fields.last_revisions.empty()) read.push_back(*fields.last_revisions.front());
    });
    CHECK_FALSE(simulation.run().violation);
    CHECK(read == std::vector<std::int64_t>{2, 2, 3, 8});
  }
}

TEST_CASE("calls that overlapped begin in the order of their arrival, and wait only for those that had ended") {
  Draft draft = draft_of({}, {"boot member=1", "put a value=1", "put b value=2", "range c", "range d", "wait"});
  const auto at = [](int milliseconds) {
    return Instant() + Duration::seconds(1) + Duration::milliseconds(milliseconds);
  };
  draft.steps[1].span = {at(20), 1, at(30)};
  draft.steps[2].span = {at(10), 1, at(50)};
  draft.steps[3].span = {at(40), 2, at(45)};
  draft.steps[4].span = {at(60), 3, at(70)};
  restore_overlap(draft);
  std::string lines;
  for (const Action& action : draft.actions()) lines += action_line(action);
  CHECK(lines ==
        "0s boot member=1\n"
        "1.01s put b value=2 client=1 member=1 within=15s later\n"
        "1.02s put a value=1 client=1 member=1 within=15s later\n"
        "1.04s range c client=1 member=1 within=15s\n"
        "1.06s range d client=1 member=1 within=15s\n"
        "5s wait\n");
}

TEST_CASE("in a sequential run, an action that is marked later overlaps with the next one") {
  const auto play = [](const std::string& lines) {
    Plan plan = story_plan();
    plan.is_sequential = true;
    Simulation simulation(plan);
    std::string wrong;
    simulation.play(read_actions("0s boot\n" + lines + "1s range later\n", wrong).value());
    simulation.conclude();
    REQUIRE_FALSE(simulation.run().violation);
    return simulation.history().operations();
  };
  const auto apart = play("1s put a value=1\n1s put b value=2\n");
  CHECK(apart[1].invoked > apart[0].returned);
  const auto together = play("1s put a value=1 later\n1s put b value=2\n");
  CHECK(together[1].invoked == together[0].invoked);
  // One turn has one sync.
  CHECK(together[1].returned == together[0].returned);
  CHECK(together[2].invoked > together[1].returned);
}

TEST_CASE("a run on fewer members keeps the actions that are possible there") {
  Draft draft =
      draft_of({"keys=3", "members=5", "newcomers=1"},
               {"boot member=5", "cut 1>3 4>5", "cut 4>5", "add_member target=6 member=1", "put k client=1 member=4"});
  keep_members(draft, 3);
  CHECK(draft.plan()->machines() == 3);
  CHECK(text_of_steps(draft).starts_with("boot member=2\ncut 1>3\nput k "));
  CHECK(text_of_steps(draft).contains(" member=1 "));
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

/// Each kind of action that a trace can have, with a secret in each text and id. It does not use ActionFields.
Draft draft_with_secrets(Prng& prng) {
  const auto text = [&] {
    std::string drawn = prng.chance(1, 2) ? "SECRET" : "";
    for (std::uint64_t i = prng.below(4); i > 0; --i) drawn += std::string_view("\0/\x80\xffSz", 6)[prng.below(6)];
    return prng.chance(1, 2) || drawn.empty() ? drawn + "SECRET" : drawn;
  };
  const auto id = [&] {
    return static_cast<std::int64_t>(7'777'777'000 + prng.below(5)) * (prng.chance(1, 4) ? -1 : 1);
  };
  const auto keys = [&] {
    return KeyRange{text(), prng.chance(1, 3) ? "" : prng.chance(1, 3) ? all_keys().end : text()};
  };
  const auto caller = [&] { return Caller{text(), 7'777'777'000 + prng.below(5)}; };
  const auto put = [&] { return Put{.key = text(), .value = text(), .lease = id()}; };
  const auto txn = [&] {
    return Txn{{{.keys = keys(), .target = CompareTarget::value, .value = text()},
                {.keys = keys(), .target = CompareTarget::lease, .number = id()}},
               {put(), Get{keys()}},
               {Delete{keys()}}};
  };
  Txn nested = txn();
  nested.failure.emplace_back(std::vector{txn()});
  Draft draft;
  for (const Request& request :
       std::vector<Request>{put(), Get{keys()}, Delete{keys()}, nested, Grant{id(), 5}, Revoke{id()}, TimeToLive{id()}})
    draft.steps.push_back({{Instant(), Ask{1, 1, usual_patience, request, caller()}}});
  for (const ActionKind& kind : std::vector<ActionKind>{CallAuth{.method = kv::Method::role_grant_permission,
                                                                 .name = text(),
                                                                 .role = text(),
                                                                 .keys = keys(),
                                                                 .caller = caller()},
                                                        OpenStream{.watcher = 1, .member = 1, .caller = caller()},
                                                        AddWatch{.watcher = 1, .keys = keys(), .id = id()},
                                                        CancelWatch{1, id()}, Renew{1, 1, id(), false, caller()}})
    draft.steps.push_back({{Instant(), kind}});
  return draft;
}

/// All that a store could tell about the keys, values and leases of a draft.
std::vector<int> relations_in(Draft draft) {
  std::vector<int> relations;
  const auto compare = [&](const auto& some, const auto& others) {
    for (const auto* one : some) {
      for (const auto* other : others) relations.push_back((*one > *other) - (*one < *other));
    }
  };
  std::vector<ActionFields> all;
  for (DraftStep& step : draft.steps) all.emplace_back(step.action.kind);
  for (const ActionFields& one : all) {
    for (const std::string* value : one.values) relations.push_back(static_cast<int>(value->size()));
    for (const ActionFields& other : all) {
      compare(one.keys, other.keys);
      compare(one.values, other.values);
      compare(one.leases, other.leases);
      for (const KeyRange& range : one.ranges) {
        for (const std::string* key : other.keys) relations.push_back(range.contains(*key));
      }
    }
  }
  return relations;
}

TEST_CASE("an anonymized draft has no text and no id of the original, and all of its relations") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    Prng prng(seed, "secrets");
    const Draft original = draft_with_secrets(prng);
    Draft anonymous = original;
    anonymize(anonymous, seed % 2 == 0);
    for (const char* secret : {"SE", "ET", "7777"}) {
      REQUIRE(text_of_steps(original).contains(secret));
      REQUIRE(!text_of_steps(anonymous).contains(secret));
    }
    REQUIRE((relations_in(anonymous) == relations_in(original)));
  }
}

TEST_CASE("the prefixes of quotas become anonymous, and keep their keys and children") {
  Draft draft = draft_of({"quota_rules=SECRET/ each keys 2 SECRET/ann/ one bytes 900"},
                         {"put SECRET/ann/one", "put SECRET/ann/two", "put SECRET/anna/one", "put SECRET/bob"});
  anonymize(draft, false);
  CHECK(draft.settings == std::vector<std::string>{"quota_rules=a/ each keys 2 a/a/ one bytes 900"});
  std::vector<std::string> keys;
  for (DraftStep& step : draft.steps) keys.push_back(*ActionFields(step.action.kind).keys.front());
  CHECK(keys == std::vector<std::string>{"a/a/a", "a/a/b", "a/aa/x", "a/b"});
}

template <typename... Kinds>
std::vector<Variant<Kinds...>> one_of_each(const Variant<Kinds...>&) {
  return {Kinds{}...};
}

TEST_CASE("every action survives writing and reading") {
  std::vector<ActionKind> actions = one_of_each(ActionKind());
  get_as<BreakDisk>(actions[ActionKind::index_of<BreakDisk>]).fault = static_cast<DiskFault>(1);
  for (const Request& request : one_of_each(Request())) actions.emplace_back(Ask{.request = request});
  for (const int bits : {0, 1, 2, 3}) actions.emplace_back(Ask{.request = Alarm{1, bits % 2 == 1, bits > 1}});
  const auto add_kinds = [&]<typename Some>(Some last) {
    for (int i = 0; i <= static_cast<int>(last.kind); ++i)
      actions.emplace_back(Some{.kind = static_cast<typename Some::Kind>(i)});
  };
  add_kinds(UseCopy{.kind = UseCopy::Kind::stop});
  add_kinds(LoseDisk{.kind = LoseDisk::Kind::undo_damage});
  add_kinds(ChangeMembers{.kind = ChangeMembers::Kind::move});
  add_kinds(CallLockService{.kind = CallLockService::Kind::cancel});
  for (int i = static_cast<int>(kv::Method::auth_enable); kv::is_auth(static_cast<kv::Method>(i)); ++i)
    actions.emplace_back(CallAuth{static_cast<kv::Method>(i)});
  for (const ActionKind& action : actions) {
    const ActionKind read = actions_of({action_text(action)}).front().kind;
    CHECK(read.index() == action.index());
    CHECK(action_text(read) == action_text(action));
  }
}

}  // namespace

}  // namespace metastore::sim
