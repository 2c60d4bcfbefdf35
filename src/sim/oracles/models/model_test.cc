// What the reference model answers to the rarer requests (etcd: Revisions, Ranges, Transactions).
#include "sim/oracles/models/model.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "core/base/prng.h"

namespace metastore::sim::model_test {
namespace {

/// b was created before a. a has changed most. c is attached to a lease.
Model three_keys() {
  Model model;
  model.apply(Put{"b", "2"});
  model.apply(Put{"a", "3"});
  model.apply(Put{.key = "c", .value = "1", .lease = 7});
  model.apply(Put{"a", "2"});
  return model;
}

std::string keys_of(const Model& model, const Get& get) {
  const Response response = model.read(get);
  std::string keys;
  for (const KeyValue& kv : get_as<GetReply>(response.reply).kvs) keys += kv.key;
  return keys;
}

TEST_CASE("a list is sorted as requested, and among equal values the smaller key always comes first") {
  const Model model = three_keys();
  const auto sorted = [&model](SortBy by, bool is_descending) {
    return keys_of(model, {.keys = all_keys(), .sorted_by = by, .is_descending = is_descending});
  };
  CHECK(sorted(SortBy::key, false) == "abc");
  CHECK(sorted(SortBy::key, true) == "cba");
  CHECK(sorted(SortBy::version, false) == "bca");
  CHECK(sorted(SortBy::version, true) == "abc");
  CHECK(sorted(SortBy::creation, false) == "bac");
  CHECK(sorted(SortBy::modification, true) == "acb");
  CHECK(sorted(SortBy::value, false) == "cab");
  CHECK(sorted(SortBy::value, true) == "abc");
}

TEST_CASE("bounds leave keys out, but the count includes them") {
  const Model model = three_keys();
  CHECK(keys_of(model, {.keys = all_keys(), .create_revision_min = 3}) == "ac");
  CHECK(keys_of(model, {.keys = all_keys(), .create_revision_max = 3}) == "ab");
  CHECK(keys_of(model, {.keys = all_keys(), .mod_revision_min = 4, .mod_revision_max = 4}) == "c");
  const Response response = model.read({.keys = all_keys(), .limit = 1, .mod_revision_max = 4});
  CHECK(get_as<GetReply>(response.reply).count == 3);
  CHECK(get_as<GetReply>(response.reply).more);
}

TEST_CASE("keys without values show their leases") {
  const Model model = three_keys();
  const auto lease_of_c = [&model](SortBy by) {
    const Response response = model.read({.keys = {"c", ""}, .is_keys_only = true, .sorted_by = by});
    return get_as<GetReply>(response.reply).kvs.front().lease;
  };
  CHECK(lease_of_c(SortBy::key) == 7);
  CHECK(lease_of_c(SortBy::value) == 7);
}

TEST_CASE("a comparison of a range must hold for all of its keys, or for a missing key if there are none") {
  Model model = three_keys();
  const auto holds = [&model](const Comparison& comparison) {
    Txn txn;
    txn.comparisons.push_back(comparison);
    const Response response = model.apply(txn);
    return get_as<TxnReply>(response.reply).succeeded;
  };
  using Target = CompareTarget;
  using Result = CompareResult;
  const std::string end = all_keys().end;
  CHECK(holds({.keys = {"a", end}, .target = Target::version, .result = Result::greater}));
  CHECK_FALSE(holds({.keys = {"a", end}, .target = Target::version, .result = Result::greater, .number = 1}));
  CHECK_FALSE(holds({.keys = {"a", end}, .target = Target::lease}));
  CHECK(holds({.keys = {"a", "c"}, .target = Target::lease}));
  CHECK(holds({.keys = {"c", ""}, .target = Target::lease, .number = 7}));
  CHECK(holds({.keys = {"x", "y"}, .target = Target::version}));
  CHECK_FALSE(holds({.keys = {"x", "y"}, .target = Target::value, .result = Result::not_equal, .value = "1"}));
}

TEST_CASE("a put keeps the existing value or lease, and is refused if the key does not exist") {
  Model model = three_keys();
  model.apply(Put{.key = "c", .value = "9", .keeps_lease = true});
  CHECK(model.find("c", model.revision())->lease == 7);
  CHECK(model.find("c", model.revision())->value == "9");
  model.apply(Put{.key = "c", .keeps_value = true});
  CHECK(model.find("c", model.revision())->lease == 0);
  CHECK(model.find("c", model.revision())->value == "9");
  CHECK_FALSE(model.is_refused());
  model.apply(Put{.key = "x", .keeps_value = true});
  CHECK(model.is_refused());
  model.undo();
  CHECK_FALSE(model.is_refused());
}

TEST_CASE("the model lists and counts each range of each revision as a plain set does") {
  Prng prng(1, "model");
  const auto draw_key = [&prng] { return std::to_string(prng.below(200)); };
  Model model;
  std::vector<std::set<std::string>> keys_at(2);
  for (int i = 0; i < 2'000; ++i) {
    std::set<std::string> keys = keys_at.back();
    const std::string key = draw_key();
    const bool puts = keys.erase(key) == 0 && keys.insert(key).second;
    model.apply(puts ? Request(Put{key, "v"}) : Delete{{key, ""}});
    if (prng.chance(1, 5)) {
      model.undo();
    } else {
      keys_at.push_back(keys);
    }
    model.forget(draw_key(), model.revision() - 50);
    const Get get{.keys = {draw_key(), draw_key()}, .revision = std::max<std::int64_t>(1, model.revision() - i % 50)};
    keys = keys_at.at(static_cast<std::size_t>(get.revision));
    std::erase_if(keys, [&](const std::string& one) { return !get.keys.contains(one); });
    const Response response = model.read(get);
    REQUIRE(get_as<GetReply>(response.reply).count == std::ssize(keys));
    REQUIRE(std::ranges::equal(keys, get_as<GetReply>(response.reply).kvs, {}, {}, &KeyValue::key));
  }
}

}  // namespace
}  // namespace metastore::sim::model_test
