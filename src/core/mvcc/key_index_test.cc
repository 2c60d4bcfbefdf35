#include "core/mvcc/key_index.h"

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/base/prng.h"

namespace metastore::mvcc {
namespace {

/// An index whose records this class owns, and a map with the same contents.
class Pair {
 public:
  void insert(const std::string& key) {
    const KeyIndex::Position position =
        key.size() % 2 == 0 ? index_.lower_bound(key) : index_.lower_bound_from_end(key);
    if (index_.newest(position, key)) return;
    RecordFields fields;
    fields.key = key;
    fields.mod = {Revision(2), 0};
    std::vector<char> memory(Record::allocation_size(fields, Record()));
    const Record record = Record::write(memory.data(), fields, Record(), never_compacted);
    map_.emplace(key, std::move(memory));
    index_.insert(position, record);
  }
  void erase(const std::string& key) {
    const KeyIndex::Position position = index_.lower_bound(key);
    CHECK(static_cast<bool>(index_.newest(position, key)) == map_.contains(key));
    if (!index_.newest(position, key)) return;
    index_.erase(position);
    map_.erase(key);
  }
  /// Counts and visits [key, end), and looks both keys up.
  void check(const std::string& key, const std::string& end) const {
    index_.warm(std::array<BytesView, 2>{key, end});
    CHECK(static_cast<bool>(index_.newest(key)) == map_.contains(key));
    const KeyRange range{key, end};
    auto expected = map_.lower_bound(key);
    std::uint64_t visited = 0;
    index_.visit(range, [&](Record record, const KeyIndex::Position&) {
      REQUIRE(expected != map_.end());
      CHECK(record.key() == expected->first);
      ++expected;
      ++visited;
      return true;
    });
    CHECK((expected == map_.end() || !range.contains(expected->first)));
    std::uint64_t budget = 1'000'000;
    CHECK(index_.count(range, Revision(2), budget, [](Record) { return false; }).keys == visited);
    CHECK(index_.size() == map_.size());
  }
  void check_invariants() const { index_.check_invariants(); }
  const KeyIndex& index() const { return index_; }

 private:
  std::map<std::string, std::vector<char>> map_;
  KeyIndex index_;
};

std::string padded(std::uint64_t number) {
  const std::string digits = std::to_string(number);
  return std::string(6 - digits.size(), '0') + digits;
}

TEST_CASE("an index agrees with a map while it grows and shrinks") {
  Pair pair;
  Prng prng(1, "key index");
  const auto draw = [&] { return padded(prng.below(4'000)); };
  for (int i = 0; i < 60'000; ++i) {
    // The index grows, shrinks to nothing, and grows again.
    const bool growing = i / 20'000 % 2 == 0;
    if (prng.chance(growing ? 3 : 1, 4)) {
      pair.insert(draw());
    } else {
      pair.erase(draw());
    }
    if (i % 50 == 0) pair.check(draw(), prng.chance(1, 5) ? std::string(1, '\0') : draw());
    if (i % 1'000 == 0) pair.check_invariants();
  }
  for (std::uint64_t i = 0; i < 4'000; ++i) pair.erase(padded(i));
  pair.check("0", std::string(1, '\0'));
  pair.check_invariants();
}

TEST_CASE("keys that begin with each other, or differ only in zeros and high bytes, are told apart") {
  Pair pair;
  Prng prng(2, "key index");
  const auto draw = [&] {
    std::string key = prng.chance(1, 2) ? "k" : "k/long/shared/prefix";
    for (std::uint64_t left = prng.below(9); left > 0; --left) key += "\0\1\xff"[prng.below(3)];
    return key;
  };
  for (int i = 0; i < 20'000; ++i) {
    prng.chance(i < 10'000 ? 3 : 1, 4) ? pair.insert(draw()) : pair.erase(draw());
    if (i % 20 == 0) pair.check(draw(), draw());
    if (i % 500 == 0) pair.check_invariants();
  }
}

TEST_CASE("a key can be inserted at every position of a full leaf") {
  for (std::uint64_t at = 0; at <= 64; ++at) {
    Pair pair;
    for (std::uint64_t i = 0; i < 64; ++i) pair.insert(padded(2 * i + 1));
    pair.insert(padded(2 * at));
    pair.check_invariants();
    pair.check("0", std::string(1, '\0'));
    for (std::uint64_t i = 0; i < 130; ++i) pair.check(padded(i), padded(i + 7));
  }
}

TEST_CASE("a warmed key is found at its new place after leaves have split or gone") {
  Pair pair;
  const std::array<BytesView, 1> warmed = {"m"};
  for (int i = 0; i < 300; ++i) pair.insert("z" + std::to_string(i));
  for (const bool grows : {true, false}) {
    for (int i = 0; i < 600; ++i) {
      pair.insert("m");
      pair.index().warm(warmed);
      const std::string other = "a" + std::to_string(i);
      grows ? pair.insert(other) : pair.erase(other);
      // With a stale position, this would change the sums of another leaf.
      pair.erase("m");
      pair.check_invariants();
    }
  }
}

TEST_CASE("an index with three levels of branches counts ranges, and shrinks to nothing") {
  Pair pair;
  constexpr std::uint64_t keys = 250'000;
  constexpr std::uint64_t stride = 77'773;  // Has no divisor in common with the number of keys.
  for (std::uint64_t i = 0; i < keys; ++i) pair.insert(padded(i * stride % keys));
  pair.check_invariants();
  for (const std::uint64_t begin : {0, 63, 64, 4'095, 4'096, 120'000}) pair.check(padded(begin), padded(begin + 9'000));
  for (std::uint64_t i = 0; i < keys; ++i) {
    pair.erase(padded(i * stride % keys));
    if (i % 50'000 == 0) pair.check_invariants();
  }
  pair.insert(padded(7));
  pair.check("0", std::string(1, '\0'));
  pair.check_invariants();
}

TEST_CASE("keys inserted in ascending order need little more memory than their entries") {
  Pair pair;
  for (std::uint64_t i = 0; i < 10'000; ++i) pair.insert(padded(i));
  CHECK(pair.index().memory_bytes() < 10'000 * 24);
}

}  // namespace
}  // namespace metastore::mvcc
