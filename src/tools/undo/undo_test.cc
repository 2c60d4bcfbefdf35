#include <doctest/doctest.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "cli/command_line.h"
#include "tools/undo/changes.h"
#include "tools/undo/kubernetes.h"
#include "tools/undo/plan.h"
#include "tools/undo/report.h"
#include "tools/undo/selection.h"
#include "tools/undo/undo_flags.h"
#include "tools/undo/writer.h"

namespace metastore::tools::undo {
namespace {

using Sizes = std::vector<std::size_t>;
using Texts = std::vector<std::string>;

constexpr Revision until(50);
constexpr Wishes everything{true, true, true};
const std::string zero(1, '\0');

KeyState state(std::string key, std::string value, std::int64_t created, std::int64_t modified,
               std::int64_t lease = 0) {
  return {std::move(key), std::move(value), Revision(created), Revision(modified), LeaseId(lease)};
}

/// One key for each thing that can happen.
UndoPlan mixed_plan(const Wishes& wishes) {
  Planner planner(wishes, until);
  const auto add = [&](const std::optional<KeyState>& then, const std::optional<KeyState>& now) {
    planner.add(then ? &*then : nullptr, now ? &*now : nullptr);
  };
  add(state("changed", "one", 3, 3), state("changed", "two", 3, 50));
  add(state("changed late", "one", 4, 4), state("changed late", "two", 4, 51));
  add(state("changed lock", "one", 5, 5), state("changed lock", "two", 5, 40, 7));
  add({}, state("created", "v", 30, 30));
  add({}, state("created late", "v", 51, 51));
  add({}, state("created next", "v", 31, 31));
  add(state("deleted", "v", 9, 9), {});
  add(state("deleted late", "v", 6, 6), {});
  add(state("deleted lock", "v", 7, 7, 7), {});
  add(state("deleted older", "v", 2, 20), {});
  add(state("restored", "v", 8, 8), state("restored", "v", 60, 60));
  UndoPlan plan = std::move(planner).finish();
  Changes later(until);
  later.add("deleted late", {Revision(52)});
  plan.skip_deleted(later, {until.next(), Revision(60)});
  return plan;
}

Texts keys_with(const UndoPlan& plan, Verdict verdict) {
  Texts keys;
  for (const Difference& one : plan.differences) {
    if (one.verdict == verdict) keys.push_back(one.key);
  }
  return keys;
}

UndoPlan deleted_keys(std::size_t count, std::size_t value_bytes, std::size_t kept_bytes_max = kept_value_bytes_max) {
  Planner planner({}, until, kept_bytes_max);
  for (std::size_t i = 0; i < count; ++i) {
    const KeyState then = state(std::to_string(1000 + i), std::string(value_bytes, 'v'), 2, 2);
    planner.add(&then, nullptr);
  }
  return std::move(planner).finish();
}

Sizes txn_sizes(const UndoPlan& plan) {
  Sizes sizes;
  for (PlanWriter writer(plan, 128); !writer.next().empty(); writer.on_written()) sizes.push_back(writer.next().size());
  return sizes;
}

Result<UndoCommand, cli::Exit> parse(std::vector<std::string_view> words,
                                     const std::vector<std::string_view>& environment = {}) {
  words.insert(words.begin(), "undo");
  auto arguments = cli::read_command_line({}, words, environment);
  return arguments ? command_of(arguments.value()) : arguments.error();
}

/// Writes one revision for each change.
struct Story {
  Changes changes{Revision(1)};
  std::set<std::string> present;

  void put(const std::string& key, DeletionMark mark = DeletionMark::unreadable) {
    add(key, {{}, present.insert(key).second ? Event::Kind::creation : Event::Kind::update, mark});
  }
  void erase(const std::string& key) {
    present.erase(key);
    add(key, {});
  }
  void add(const std::string& key, Event event) {
    event.revision = changes.end().next();
    changes.add(key, event);
    changes.complete_to(event.revision);
  }
  void put_keys(int count) {
    for (int i = 0; i < count; ++i) put("k" + std::to_string(i));
  }
  void erase_keys(int count) {
    for (int i = 0; i < count; ++i) erase("k" + std::to_string(i));
  }
  void wait(std::int64_t revisions) { changes.complete_to(changes.end().plus(revisions)); }
  Deletions deletions() const { return {changes, changes.end()}; }
};

std::string field(char number, const std::string& bytes) {
  return std::string{static_cast<char>(number << 3 | 2), static_cast<char>(bytes.size())} + bytes;
}
std::string object(const std::string& fields) { return "k8s" + zero + field(1, "type") + field(2, fields); }
const std::string unmarked_object = object(field(1, field(1, "name")) + field(9, "no metadata"));
const std::string marked_object = object(field(1, field(1, "name") + field(9, "time")));

TEST_CASE("by default only keys without a lease that were deleted up to `until` come back, the oldest first") {
  const UndoPlan plan = mixed_plan({});
  CHECK(keys_with(plan, Verdict::write) == Texts{"deleted older", "deleted"});
  CHECK(keys_with(plan, Verdict::skip_leased) == Texts{"deleted lock"});
  CHECK(keys_with(plan, Verdict::skip_later) == Texts{"changed late", "deleted late"});
  CHECK(keys_with(plan, Verdict::not_asked) == Texts{"changed", "changed lock", "created next", "created"});
  CHECK(plan.equal_keys == 1);
}

TEST_CASE("flags add changed, created and leased keys, but never a change after `until`") {
  CHECK(keys_with(mixed_plan({.reverts_changed = true}), Verdict::skip_leased) ==
        Texts{"changed lock", "deleted lock"});
  const UndoPlan plan = mixed_plan(everything);
  CHECK(keys_with(plan, Verdict::write) ==
        Texts{"deleted older", "changed", "changed lock", "deleted lock", "deleted", "created next", "created"});
  CHECK(keys_with(plan, Verdict::skip_later) == Texts{"changed late", "deleted late"});
  CHECK(plan.differences[0].expected == Revision(0));
  CHECK(plan.differences[1].expected == Revision(50));
  CHECK(plan.differences[1].value == "one");
}

TEST_CASE("a plan keeps only as many values as it has room for") {
  const UndoPlan plan = deleted_keys(5, 100, 250);
  CHECK(std::ranges::count_if(plan.differences, [](const Difference& one) { return one.value.has_value(); }) == 2);
  CHECK(plan.writes() == 5);
}

TEST_CASE("a transaction is bounded by its keys and its bytes, and a key with a lease has its own") {
  CHECK(txn_sizes(deleted_keys(300, 1)) == Sizes{128, 128, 44});
  CHECK(txn_sizes(deleted_keys(5, 400'000)) == Sizes{2, 2, 1});
  CHECK(txn_sizes(deleted_keys(2, 1'400'000)) == Sizes{1, 1});
  CHECK(txn_sizes(mixed_plan(everything)) == Sizes{2, 1, 1, 2, 1});
}

TEST_CASE("a refused key holds up no other, and the order stays") {
  const UndoPlan plan = deleted_keys(300, 1);
  const std::set<std::string> refused = {"1000", "1127", "1128", "1299"};
  PlanWriter writer(plan, 128);
  Texts written;
  for (auto txn = writer.next(); !txn.empty(); txn = writer.next()) {
    if (std::ranges::any_of(txn, [&](const Difference* one) { return refused.contains(one->key); })) {
      writer.on_refused("no");
      continue;
    }
    for (const Difference* one : txn) written.push_back(one->key);
    writer.on_written();
  }
  Texts others = keys_with(plan, Verdict::write);
  std::erase_if(others, [&](const std::string& key) { return refused.contains(key); });
  CHECK(written == others);
  CHECK(writer.written() == 296);
  CHECK(describe(writer.unwritten(), 1) == "Not written: 4 keys\n  1000  (no)\n  and 3 more; --rows=0 lists all\n");
}

TEST_CASE("a window is bounded in calls and bytes, and only its failed writes are repeated") {
  const UndoPlan large = deleted_keys(5, 400'000);
  CHECK(PlanWriter(large, 1).next().size() == 2);
  const UndoPlan plan = deleted_keys(300, 1);
  PlanWriter writer(plan, 1);
  CHECK(writer.next().size() == window_calls_max);
  std::vector<bool> are_written(window_calls_max, true);
  are_written[7] = are_written[100] = false;
  writer.on_window(are_written);
  CHECK(writer.written() == 254);
  CHECK(writer.next().front()->key == "1007");
  CHECK(!writer.is_window());
  writer.on_written();
  REQUIRE(writer.is_window());
  CHECK(writer.next().front()->key == "1100");
  CHECK(writer.next().back()->key == "1256");
}

TEST_CASE("the preview names the keys of each verdict") {
  CHECK(describe(mixed_plan({.reverts_changed = true}), until, 1) == R"(
To bring back: 2 keys
+ deleted older  "v"
  and 1 more; --rows=0 lists all

To set to the earlier value: 1 key
~ changed  "two" -> "one"

Skipped because of a lease (--with-leased includes them): 2 keys
  changed lock  "two" -> "one"  (lease)
  and 1 more; --rows=0 lists all

Skipped because of a change after revision 50: 2 keys
  changed late  "two" -> "one"
  and 1 more; --rows=0 lists all

Created, and left as they are (--delete-created includes them): 2 keys
  created next
  and 1 more; --rows=0 lists all

Already as they were: 1 key
)");
}

TEST_CASE("the preview offers earlier deletions, and the start of each run of deletions") {
  Story story;
  story.put("old");
  story.put_keys(10);
  story.erase("old");
  story.wait(100);
  story.erase_keys(10);
  const Deletions deletions = story.deletions();
  CHECK(describe("Runs", deletions.runs(*deletions.last()), " --history=2") == R"(
Runs:
  --revision=113 --until=123 --history=2  10 keys, such as k0
  --revision=12 --until=123 --history=2  11 keys, such as old
)");
  story.changes.add("twin", {Revision(13)});
  const std::vector<Offer> earlier = story.deletions().largest_earlier();
  CHECK(describe("Earlier", {earlier[0], earlier[1]}, "") == R"(
Earlier:
  --revision=12 --until=13  2 keys, such as old
  --revision=121 --until=122  1 key, such as k8
)");
}

TEST_CASE("a run does not begin among keys that come and go") {
  Story story;
  story.put_keys(10);
  for (int job = 0; job < 50; ++job) {
    story.put("job");
    story.erase("job");
  }
  story.put("k0");
  story.put("job");
  const Revision start = story.changes.end();
  story.erase("job");
  story.erase_keys(10);
  const std::vector<Offer> runs = story.deletions().runs(*story.deletions().last());
  REQUIRE(runs.size() == 1);
  CHECK(runs[0].revision == start);
}

TEST_CASE("the deletion of a namespace begins with its mark, also if it is unreadable or has not ended") {
  for (const bool is_readable : {true, false}) {
    Story story;
    const auto put = [&](DeletionMark mark, int times) {
      for (int i = 0; i < times; ++i) story.put("namespace", is_readable ? mark : DeletionMark::unreadable);
    };
    put(DeletionMark::absent, 40);
    story.put_keys(5);
    put(DeletionMark::absent, 1);
    const Revision start = story.changes.end();
    put(DeletionMark::present, is_readable ? 40 : 1);
    story.erase_keys(5);
    put(DeletionMark::present, 2);
    CHECK(story.changes.of("namespace").size() < 40);
    for (const bool has_ended : {false, true}) {
      if (has_ended) story.erase("namespace");
      const std::vector<Offer> marks = story.deletions().marks("namespace");
      REQUIRE(marks.size() == 1);
      CHECK(marks[0].revision == start);
      CHECK(marks[0].until.has_value() == has_ended);
      CHECK(marks[0].is_guess != is_readable);
    }
  }
}

TEST_CASE("the preview names the keys that stay lost or come back stale, and the revisions that it does not know") {
  Story story;
  for (const char* key : {"stale", "marked", "encrypted"}) story.put(key);
  story.put("stale");
  story.put("lost");
  const Wishes wishes{.marks_from = story.changes.end().next()};
  story.put("marked", DeletionMark::present);
  story.put("encrypted");
  for (const char* key : {"stale", "marked", "encrypted", "lost"}) story.erase(key);
  story.changes.skip_to(Revision(20));
  const UndoPlan plan{{{"stale"}, {"marked"}, {"encrypted"}}};
  const std::vector<Warning> warnings = losses(plan, wishes, story.changes, {Revision(5), Revision(15)});
  REQUIRE(warnings.size() == 3);
  CHECK(warnings[0].keys == Texts{"stale"});
  CHECK(warnings[1].keys == Texts{"lost"});
  CHECK(warnings[2].text.contains("13 to 15"));
}

TEST_CASE("a namespace has its own keys only, and no key is passed over") {
  Selection selection;
  selection.set_namespace("/r/", "team");
  const std::set<std::string> ours = {"/r/namespaces/team", "/r/pods/team/a", "/r/services/specs/team/a",
                                      "/r/a.io/team/team/a", "/r/a.io/things/team/a"};
  std::set<std::string> all = {
      "/r/namespaces/a/b",    "/r/namespaces/team-b", "/r/pods/a/team", "/r/pods/team-b/a",         "/r/pods/teams/a",
      "/r/clusterroles/team", "/r/a.io/team/other/a", "/r/a.io/team/a", "/r/services/specs/a/team", "/s/pods/team/a"};
  all.insert(ours.begin(), ours.end());
  for (const std::string& key : all) CHECK(selection.contains(key) == ours.contains(key));
  std::set<std::string> met;
  for (auto key = all.begin(); key != all.end(); key = all.lower_bound(selection.next(*key))) met.insert(*key);
  CHECK(std::ranges::includes(met, ours));
  CHECK(met.size() < all.size());
}

TEST_CASE("marks, encryption keys and leases are read from the values of Kubernetes") {
  CHECK(mark_of(unmarked_object) == DeletionMark::absent);
  CHECK(mark_of(marked_object) == DeletionMark::present);
  CHECK(mark_of(R"({"apiVersion":"v","metadata":{},"spec":{"deletionTimestamp":"t"}})") == DeletionMark::absent);
  CHECK(mark_of(R"({"apiVersion":"v","metadata":{"deletionTimestamp":"t"}})") == DeletionMark::present);
  CHECK(mark_of(R"({"apiVersion" "deletionTimestamp")") == DeletionMark::unreadable);
  for (std::size_t size = 0; size < marked_object.size(); ++size)
    CHECK(mark_of(marked_object.substr(0, size)) == DeletionMark::unreadable);
  CHECK(encryption_key_of("k8s:enc:aescbc:v1:key1:a:b") == "k8s:enc:aescbc:v1:key1");
  CHECK(encryption_key_of("k8s:enc:aescbc").empty());
  // Renewed at second 100, for 15 seconds.
  const std::string lease = object(field(2, "\x10\x0f" + field(4, "\x08\x64")));
  for (const std::int64_t second : {50, 99, 114, 115})
    CHECK(is_held_lease(lease, {second * 1'000'000'000}) == (second == 99 || second == 114));
}

TEST_CASE("the undo of a namespace reverts deletion marks, and no other change") {
  Planner planner({.reverts_marks = true, .marks_from = Revision(20)}, until);
  const auto add = [&](const char* key, const std::string& value, std::int64_t created, std::int64_t modified) {
    const KeyState then = state(key, object(field(1, "")), 2, 2);
    const KeyState now = state(key, value, created, modified);
    planner.add(&then, &now);
  };
  add("changed", unmarked_object, 2, 30);
  add("encrypted", "secret", 2, 30);
  add("encrypted before", "secret", 2, 19);
  add("encrypted successor", "secret", 30, 30);
  add("marked", marked_object, 2, 30);
  CHECK(keys_with(std::move(planner).finish(), Verdict::write) == Texts{"encrypted", "marked"});
}

TEST_CASE("a pattern matches whole keys, and a prefix has no wildcards") {
  Selection selection;
  REQUIRE(selection.add_pattern("/r/*/team/*"));
  REQUIRE(selection.add_pattern("?\\x2a*ab"));
  REQUIRE(selection.add_prefix("/p*"));
  for (const char* key : {"/r/pods/team/a", "/r/x/y/team/", "\xff*aabab", "/p*", "/p*q"})
    CHECK(selection.contains(key));
  for (const char* key : {"/r/team/a", "/r/pods/team", "x*aba", "xyab", "*ab", "/pq"}) CHECK(!selection.contains(key));
  CHECK(selection.spans() == std::vector<KeySpan>{{zero, zero}});
}

TEST_CASE("the spans of a selection are sorted and do not overlap") {
  Selection selection;
  for (const char* prefix : {"b/c", "\\xff\\xff", "b/", "c\\xff"}) REQUIRE(selection.add_prefix(prefix));
  for (const char* pattern : {"a", "ab*", "b/", "b/?"}) REQUIRE(selection.add_pattern(pattern));
  CHECK(selection.spans() ==
        std::vector<KeySpan>{{"a", "a" + zero}, {"ab", "ac"}, {"b/", "b0"}, {"c\xff", "d"}, {"\xff\xff", zero}});
}

TEST_CASE("variables give the connection, and never make an undo write") {
  const auto command = parse({"--prefix", ""}, {"ETCDCTL_ENDPOINTS=a:1,b:2", "ETCDCTL_APPLY=true"});
  REQUIRE(command.ok());
  CHECK(command.value().client.endpoints.size() == 2);
  CHECK(!command.value().applies);
  CHECK(command.value().selection.contains("any"));
}

TEST_CASE("a wrong command line is refused with its reason") {
  const std::pair<std::vector<std::string_view>, std::string_view> cases[] = {
      {{}, "select keys"},
      {{"a/"}, "takes only flags"},
      {{"--prefix"}, "needs an argument"},
      {{"--prefix=\\q"}, "backslash"},
      {{"--pattern="}, "one byte"},
      {{"--prefix=a", "--apply"}, "needs --revision"},
      {{"--prefix=a", "--from-archive=d", "--apply"}, "needs --revision"},
      {{"--namespace=a", "--namespace=b"}, "given once"},
      {{"--namespace=a", "--prefix=b"}, "without --prefix"},
      {{"--namespace=a/b"}, "a name"},
      {{"--namespace="}, "a name"},
      {{"--prefix=a", "--revision=0"}, "--revision must"},
      {{"--prefix=a", "--revision=5", "--until=5"}, "above --revision"},
      {{"--prefix=a", "--from-snapshot="}, "a file"},
      {{"--prefix=a", "--endpoints="}, "--endpoints"},
      {{"--prefix=a", "--max-txn-ops=0"}, "--max-txn-ops must"}};
  for (const auto& [arguments, reason] : cases) {
    const auto command = parse(arguments);
    REQUIRE(!command.ok());
    CHECK(command.error().status == 2);
    CHECK(command.error().to_stderr.contains(reason));
  }
}

}  // namespace
}  // namespace metastore::tools::undo
