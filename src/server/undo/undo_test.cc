#include <doctest/doctest.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "server/commands/notation.h"
#include "server/undo/plan.h"
#include "server/undo/report.h"
#include "server/undo/selection.h"
#include "server/undo/undo_flags.h"
#include "server/undo/writer.h"

namespace metastore::server::undo {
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
Plan mixed_plan(const Wishes& wishes) {
  Planner planner(wishes, until);
  const auto add = [&](const std::optional<KeyState>& then, const std::optional<KeyState>& now, bool is_late = false) {
    planner.add(then ? &*then : nullptr, now ? &*now : nullptr, is_late);
  };
  add(state("changed", "one", 3, 3), state("changed", "two", 3, 50));
  add(state("changed late", "one", 4, 4), state("changed late", "two", 4, 51));
  add(state("changed lock", "one", 5, 5), state("changed lock", "two", 5, 40, 7));
  add({}, state("created", "v", 30, 30));
  add({}, state("created late", "v", 51, 51));
  add({}, state("created next", "v", 31, 31));
  add(state("deleted", "v", 9, 9), {});
  add(state("deleted late", "v", 6, 6), {}, true);
  add(state("deleted lock", "v", 7, 7, 7), {});
  add(state("deleted older", "v", 2, 20), {});
  add(state("restored", "v", 8, 8), state("restored", "v", 60, 60));
  return std::move(planner).finish();
}

Texts keys_with(const Plan& plan, Verdict verdict) {
  Texts keys;
  for (const Difference& one : plan.differences) {
    if (one.verdict == verdict) keys.push_back(one.key);
  }
  return keys;
}

Plan deleted_keys(std::size_t count, std::size_t value_bytes, std::size_t kept_bytes_max = kept_value_bytes_max) {
  Planner planner({}, until, kept_bytes_max);
  for (std::size_t i = 0; i < count; ++i) {
    const KeyState then = state(std::to_string(1000 + i), std::string(value_bytes, 'v'), 2, 2);
    planner.add(&then, nullptr, false);
  }
  return std::move(planner).finish();
}

Sizes txn_sizes(const Plan& plan) {
  Sizes sizes;
  for (Writer writer(plan, 128); !writer.next().empty(); writer.on_written()) sizes.push_back(writer.next().size());
  return sizes;
}

Result<Command, Exit> parse(const std::vector<std::string_view>& arguments,
                            const std::vector<std::string_view>& environment = {}) {
  return parse_command(arguments, environment);
}

TEST_CASE("by default only keys without a lease that were deleted up to `until` come back, the oldest first") {
  const Plan plan = mixed_plan({});
  CHECK(keys_with(plan, Verdict::write) == Texts{"deleted older", "deleted"});
  CHECK(keys_with(plan, Verdict::skip_leased) == Texts{"deleted lock"});
  CHECK(keys_with(plan, Verdict::skip_later) == Texts{"changed late", "deleted late"});
  CHECK(keys_with(plan, Verdict::not_asked) == Texts{"changed", "changed lock", "created next", "created"});
  CHECK(plan.equal_keys == 1);
}

TEST_CASE("flags add changed, created and leased keys, but never a change after `until`") {
  CHECK(keys_with(mixed_plan({.reverts_changed = true}), Verdict::skip_leased) ==
        Texts{"changed lock", "deleted lock"});
  const Plan plan = mixed_plan(everything);
  CHECK(keys_with(plan, Verdict::write) ==
        Texts{"deleted older", "changed", "changed lock", "deleted lock", "deleted", "created next", "created"});
  CHECK(keys_with(plan, Verdict::skip_later) == Texts{"changed late", "deleted late"});
  CHECK(plan.differences[0].expected == Revision(0));
  CHECK(plan.differences[1].expected == Revision(50));
  CHECK(plan.differences[1].value == "one");
}

TEST_CASE("a plan keeps only as many values as it has room for") {
  const Plan plan = deleted_keys(5, 100, 250);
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
  const Plan plan = deleted_keys(300, 1);
  const std::set<std::string> refused = {"1000", "1127", "1128", "1299"};
  Writer writer(plan, 128);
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
  const std::vector<Deletion> deletions = {{"a", Revision(5)}, {"b", Revision(5)}, {"c", Revision(7)}, {"d", until}};
  CHECK(describe_earlier(deletions, until) == R"(
This is the last deletion. The largest earlier ones:
  --revision=4 --until=5  2 keys, such as a
  --revision=6 --until=7  1 key, such as c
)");
}

TEST_CASE("the notation hides no byte, shows no control, and can be read back") {
  CHECK(to_notation("größe \\ \x1b[2J\xc2\x9b\xe2\x80\xae\xff\n") == R"(größe \\ \x1b[2J\xc2\x9b\xe2\x80\xae\xff\x0a)");
  for (int number = 0; number < 65'536; ++number) {
    const std::string bytes = {static_cast<char>(number >> 8), static_cast<char>(number), 'x', '4', '1'};
    const std::string text = to_notation(bytes);
    std::string again;
    for (std::string_view rest = text; !rest.empty();) again += take_byte(rest).value();
    REQUIRE(again == bytes);
  }
  for (std::string_view wrong : {"\\", "\\n", "\\x4", "\\x4g", "\\x-1"}) CHECK(!take_byte(wrong).has_value());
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
      {{"a/"}, "unknown flag"},
      {{"--prefix"}, "needs an argument"},
      {{"--prefix=\\q"}, "backslash"},
      {{"--pattern="}, "one byte"},
      {{"--prefix=a", "--apply"}, "needs --revision"},
      {{"--prefix=a", "--revision=0"}, "--revision must"},
      {{"--prefix=a", "--revision=5", "--until=5"}, "above --revision"},
      {{"--prefix=a", "--from-snapshot="}, "a file"},
      {{"--prefix=a", "--endpoints="}, "--endpoints"},
      {{"--prefix=a", "--max-txn-ops=0"}, "--max-txn-ops must"}};
  for (const auto& [arguments, reason] : cases) {
    const auto command = parse(arguments);
    REQUIRE(!command.ok());
    CHECK(command.error().status == 2);
    CHECK(command.error().to_stderr.find(reason) != std::string::npos);
  }
}

}  // namespace
}  // namespace metastore::server::undo
