// The simulator's pages in docs/reference are generated from its tables. `./dev bless PAGE` rewrites them.
#include <doctest/doctest.h>

#include <cstdlib>
#include <set>
#include <string>

#include "sim/oracles/table.h"
#include "sim/plan/profiles.h"
#include "sim/run/scenario.h"
#include "sim/tools/text_file_posix.h"
#include "tests/script/root.h"

namespace metastore::sim::reference_test {
namespace {

std::string as_code(std::string_view word) { return "`" + std::string(word) + "`"; }

std::string table_row(const std::string& first, const std::string& second, std::string_view third) {
  return "| " + first + " | " + second + " | " + std::string(third) + " |\n";
}

void check_page(const std::string& file, const std::string& source, const std::string& body) {
  const std::string command = "./dev bless docs/reference/" + file;
  const std::string page = body + "\n<!-- Generated from " + as_code(source) + " by " + command + " -->\n";
  const std::string path = script::from_root("docs/reference/" + file);
  if (std::getenv("METASTORE_BLESS") != nullptr) REQUIRE(write_text_file(path, page));
  const bool is_current = read_text_file(path) == clean_text(page);
  CHECK_MESSAGE(is_current, "the page is stale; run " << command);
}

TEST_CASE("the reference lists each oracle, and no two share a name or a code") {
  std::string page = R"(# Oracles

An oracle checks one guarantee in a [simulated run](../internals/simulator.md). A FAIL line has its code after
`oracle=`, and its name after `name=`.

| name | code | guarantee |
|---|---|---|
)";
  std::set<std::string_view> words;
  for (const OracleRow& row : oracle_table) {
    page += table_row(as_code(row.name), as_code(row.code), row.guarantee);
    words.insert({row.name, row.code});
  }
  CHECK(words.size() == 2 * std::size(oracle_table));
  check_page("oracles.md", "src/sim/oracles/table.h", page);
}

TEST_CASE("the reference lists each profile, and their shares add up") {
  std::string page = R"(# Profiles of the simulator

A seed first draws a profile, which makes some of its [settings](simulator_settings.md) fit together. `--profile NAME`
selects one.

| profile | seeds | has |
|---|---|---|
)";
  std::uint32_t percent = 0;
  for (const Profile& profile : list_profiles()) {
    page += table_row(as_code(profile.name), std::to_string(profile.percent) + "%", profile.about);
    percent += profile.percent;
  }
  CHECK(percent == 100);
  check_page("simulator_profiles.md", "src/sim/plan/profiles.cc", page);
}

TEST_CASE("the reference lists each setting") {
  std::string page = R"(# Settings of the simulator

A seed draws these settings, and `--set NAME=VALUE` replaces one. A scenario sets them in its command `cluster`.
`--set 'limit NAME=VALUE'` sets a limit of the members.

Seeds draw only settings that fit together, but `--set` allows any combination. A run fails if it breaks an oracle's
assumptions, for example with more damaged disks than a cluster can survive.
Start from a `--profile` that has the feature.

A switch is `0` or `1`. A name that ends in `_max` is an upper bound. A list such as `put:3,get:1` gives weights.
Settings that begin with `network_` apply to the connections of clients, and `peers_` to those between members.

| setting | meaning | default in a scenario |
|---|---|---|
)";
  for (const Setting& setting : list_settings(story_plan()))
    page += table_row(as_code(setting.name), std::string(setting.meaning), as_code(setting.value));
  check_page("simulator_settings.md", "src/sim/plan/settings.cc", page);
}

}  // namespace
}  // namespace metastore::sim::reference_test
