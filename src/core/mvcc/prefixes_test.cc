#include "core/mvcc/prefixes.h"

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/base/prng.h"
#include "core/mvcc/store.h"

namespace metastore::mvcc::prefixes_test {

void put(Store& store, const std::string& key, std::size_t size = 1) {
  Transaction txn(store);
  txn.put(key, std::string(size, 'v'), LeaseId(0));
  txn.commit();
}

/// The children of `prefix` by a look at every record.
std::map<std::string, Sums> plain_children(const Store& store, const std::string& prefix) {
  std::map<std::string, Sums> children;
  store.keys(KeyRange::all(), store.current_revision(), [&](Record newest, Record live) {
    if (!newest.key().starts_with(prefix)) return true;
    const std::size_t slash = newest.key().find('/', prefix.size());
    Sums& sums = children[std::string(newest.key().substr(0, slash == BytesView::npos ? slash : slash + 1))];
    for (Record record = newest; record; record = record.previous()) {
      const auto bytes = static_cast<std::int64_t>(16 + record.encoded().size());
      sums += record == live ? Sums{1, bytes, 0} : Sums{0, 0, bytes};
    }
    return true;
  });
  return children;
}

void check_level(const Store& store, const std::string& prefix, std::size_t limit) {
  const std::map<std::string, Sums> expected = plain_children(store, prefix);
  std::vector<std::pair<const std::string, Sums>> paged;
  for (std::optional<BytesView> from = ""; from.has_value();) {
    const TreeLevel page = children_of(store.index(), prefix, *from, limit);
    for (const TreeNode& child : page.children) paged.emplace_back(child.name, child.sums);
    from = page.next;
  }
  CHECK(std::ranges::equal(paged, expected));

  Sums total;
  for (const auto& [name, sums] : expected) total += sums;
  CHECK(sums_below(store.index(), prefix) == total);
  const TreeLevel largest = largest_children(store.index(), prefix, limit);
  CHECK(largest.children.size() <= limit);
  CHECK(largest.next.has_value() == (expected.size() > limit));
  for (const auto& [name, sums] : expected) {
    const auto found = std::ranges::find(largest.children, name, &TreeNode::name);
    const bool is_due = !largest.next || sums.bytes() * static_cast<std::int64_t>(limit) > total.bytes() + 64;
    CHECK((found == largest.children.end() ? !is_due : found->sums == sums));
  }
}

TEST_CASE("each level of the tree has the sums of a plain count, through deletes, roll-backs and compactions") {
  Store store;
  Prng prng(1, "prefixes");
  const auto draw = [&](std::uint64_t size) {
    std::string key;
    while (key.size() < size) key += BytesView("/ab0\xff\0", 6)[prng.below(6)];
    return key;
  };
  int checked = 0;
  for (int i = 0; i < 30'000; ++i) {
    {
      Transaction txn(store);
      // Short keys have long chains.
      for (std::uint64_t n = 1 + prng.below(2); n > 0; --n) {
        txn.put(draw(1 + prng.below(6)), std::string(prng.below(200), 'v'), LeaseId(0));
      }
      if (const std::string key = draw(3); prng.chance(1, 20)) txn.delete_range({key, key + "b"});
      store.compact_some(prng.below(20));
      store.recount_some(10);
      if (prng.chance(9, 10)) txn.commit();
    }
    if (prng.chance(1, 300)) (void)store.compact(Revision(store.current_revision().value() - prng.below(2'000)));
    store.recount_some(1 + prng.below(100));
    if (i % 100 != 0 || !store.is_counted()) continue;
    ++checked;
    check_level(store, draw(prng.below(3)), 1 + prng.below(30));
    if (i % 1'000 == 0) store.check_invariants();
  }
  CHECK(checked > 100);
  CHECK(store.freed_records() > 20'000);
}

TEST_CASE("a recount looks only at keys that have changed since the last compaction, and skips through long chains") {
  Store store;
  const auto steps_to_compact = [&](std::int64_t kept) {
    REQUIRE(store.compact(Revision(store.current_revision().value() - kept)).ok());
    REQUIRE(store.compact_some(1'000'000));
    int steps = 0;
    for (; !store.is_counted(); ++steps) store.recount_some(1'000);
    store.check_invariants();
    return steps;
  };
  for (int i = 0; i < 20'000; ++i) put(store, std::to_string(i % 10'000));
  CHECK(steps_to_compact(0) >= 10);
  for (int i = 0; i < 20'000; ++i) put(store, "busy");
  put(store, "last");
  CHECK(steps_to_compact(15'000) == 1);
}

std::vector<std::string> rows_of(const Store& store) {
  std::vector<std::string> names;
  Sums total;
  for (const TreeNode& row : largest_prefixes(store.index(), 100)) {
    names.emplace_back(row.name);
    total += row.sums;
  }
  CHECK(total == store.index().sums());
  return names;
}

TEST_CASE("the largest prefixes are as long as the bytes are concentrated, and do not overlap") {
  Store store;
  CHECK(rows_of(store).empty());
  for (int i = 0; i < 2'000; ++i) put(store, "/jobs/" + std::to_string(i) + "/state", 500);
  for (int i = 0; i < 500; ++i) put(store, "/registry/pods/" + std::to_string(i % 10) + "/" + std::to_string(i), 1'000);
  for (int i = 0; i < 100; ++i) put(store, "/registry/events/default/deeper/" + std::to_string(i), 1'000);
  put(store, "/registry/events/other/1", 300);
  put(store, "/registry/health", 200);
  put(store, "plain", 100);
  put(store, std::string(200, 'x') + "/long");
  CHECK(rows_of(store) == std::vector<std::string>{"/jobs/", "/registry/pods/", "/registry/events/default/", "",
                                                   "/registry/events/other/", "/registry/"});
}

TEST_CASE("a level with huge names ends early, and continues at a short key") {
  Store store;
  for (const char first : {'a', 'b', 'c'}) put(store, std::string(level_bytes_max / 2, first));
  const TreeLevel level = children_of(store.index(), "", "", 100);
  CHECK(level.children.size() == 2);
  CHECK(level.next == "c");
}

}  // namespace metastore::mvcc::prefixes_test
