// The oracle of locks: valid claims must pass, and every false one must be reported.
#include "sim/oracles/lock/locks.h"

#include <doctest/doctest.h>

#include <string>

namespace metastore::sim::locks_test {
namespace {

/// The keys: lock/a is created at 2, lock/b at 3, lock/a is written again at 4 and deleted at 5, lock/c is created at
/// 6, and lock/b is deleted with its lease at 7.
Model truth() {
  Model model;
  model.apply(Put{"lock/a", "1"});
  model.apply(Put{.key = "lock/b", .value = "1", .lease = 7});
  model.apply(Put{"lock/a", "2"});
  model.apply(Delete{{"lock/a", ""}});
  model.apply(Put{"lock/c", "1"});
  model.end_lease(7);
  return model;
}

Claim claim(std::uint64_t client, const std::string& key, std::int64_t create_revision, std::int64_t revision) {
  return {client, "lock/", key, create_revision, revision, Instant() + Duration::seconds(revision)};
}

std::string verdict(const std::vector<Claim>& claims) {
  LockCounts counts;
  const auto violation = check_locks(claims, truth(), counts);
  return violation ? violation->message : "";
}

TEST_CASE("a client holds a lock until its key is deleted, and the next client from then on") {
  LockCounts counts;
  const std::vector<Claim> claims = {claim(1, "lock/a", 2, 2), claim(1, "lock/a", 2, 4), claim(2, "lock/b", 3, 5),
                                     claim(3, "lock/c", 6, 7)};
  CHECK_FALSE(check_locks(claims, truth(), counts));
  CHECK(counts.claims == 4);
  CHECK(counts.passed_on == 2);
  // Answers may arrive late.
  CHECK(verdict({claim(2, "lock/b", 3, 5), claim(1, "lock/a", 2, 4)}) == "");
}

TEST_CASE("two locks are independent of each other") {
  Claim other = claim(2, "lock/b", 3, 3);
  other.prefix = "another/";
  CHECK(verdict({claim(1, "lock/a", 2, 2), other}) == "");
}

TEST_CASE("a second client cannot hold a lock before the holder's key is deleted") {
  CHECK(verdict({claim(1, "lock/a", 2, 2), claim(2, "lock/b", 3, 4)}) ==
        "client 2 was told at revision 4 that it holds lock/ by lock/b, but client 1 was told at revision 2 that it "
        "holds "
        "lock/ by lock/a, and still did");
  CHECK(verdict({claim(2, "lock/b", 3, 5), claim(3, "lock/c", 6, 6)}) != "");
}

TEST_CASE("a client cannot hold a lock if its key was deleted, or was created again by another request") {
  CHECK(verdict({claim(1, "lock/a", 2, 5)}) ==
        "client 1 was told at revision 5 that it holds lock/ by lock/a, but that key was gone");
  CHECK(verdict({claim(2, "lock/b", 3, 7)}) != "");
  CHECK(verdict({claim(2, "lock/b", 2, 5)}) != "");
  CHECK(verdict({claim(4, "lock/d", 2, 5)}) != "");
}

TEST_CASE("the services name the oldest key as the holder, and an observer misses no value") {
  const Model model = truth();
  const auto is_valid = [&](std::int64_t revision, const std::vector<KeyValue>& holders, std::int64_t compacted = 0) {
    LockCounts counts;
    return !check_report({"lock", revision, Instant(), holders}, model, compacted, counts);
  };
  CHECK(is_valid(5, {{.key = "lock/b"}}));
  CHECK(!is_valid(4, {{.key = "lock/b"}}));
  CHECK(!is_valid(7, {{.key = "lock/b"}}));
  const KeyValue first = *model.find("lock/a", 2);
  const KeyValue second = *model.find("lock/a", 4);
  const KeyValue third = *model.find("lock/b", 5);
  CHECK(is_valid(2, {first, second, third}));
  CHECK(!is_valid(2, {first, third}));
  CHECK(is_valid(2, {first, third}, 5));
  CHECK(!is_valid(2, {first, first}, 5));
  CHECK(!is_valid(2, {first, third, second}, 5));
}

}  // namespace
}  // namespace metastore::sim::locks_test
