#include "sim/oracles/membership/changes.h"

#include <doctest/doctest.h>

#include <vector>

namespace metastore::sim::changes_test {
namespace {

constexpr MemberId self = MemberId(1);
constexpr RequestId id = RequestId(7);

Instant at(std::int64_t seconds) { return Instant() + Duration::seconds(seconds); }

/// A cluster of `started` started members and `others` that have not started. Those up to number `connected` have been
/// connected since `at(0)`.
struct Cluster {
  Cluster(std::uint64_t started, std::uint64_t others, std::uint64_t connected) {
    for (std::uint64_t number = 1; number <= started + others; ++number) {
      members.push_back({MemberId(number), false, number <= started});
      if (number > 1 && number <= connected) oracle.on_connected(at(0), MemberId(number));
    }
  }

  bool accepts_addition(ChangeAnswer answer, bool is_learner = false, std::int64_t seconds = 5) {
    oracle.on_addition(at(seconds), 1, id, is_learner, members);
    return !oracle.on_answered(at(seconds), 1, id, answer);
  }
  bool accepts_removal(ChangeAnswer answer, std::uint64_t target) {
    oracle.on_removal(at(5), 1, id, MemberId(target), members);
    return !oracle.on_answered(at(5), 1, id, answer);
  }

  ChangeOracle oracle{self, Duration::seconds(5)};
  std::vector<MemberSeen> members;
};

TEST_CASE("a member may be added if and only if a quorum of the larger cluster is connected") {
  Cluster four(4, 0, 3);
  CHECK(four.accepts_addition(ChangeAnswer::done));
  CHECK_FALSE(four.accepts_addition(ChangeAnswer::unhealthy));
  CHECK_FALSE(four.accepts_addition(ChangeAnswer::done, false, 4));
  CHECK(four.accepts_addition(ChangeAnswer::unhealthy, true, 4));
  four.oracle.on_disconnected(MemberId(2));
  CHECK(four.accepts_addition(ChangeAnswer::unhealthy));
  CHECK_FALSE(four.accepts_addition(ChangeAnswer::done, true));
  CHECK(four.oracle.checked() == 6);
}

TEST_CASE("the leader may keep both of two voters while one has no data id") {
  Cluster two(2, 0, 2);
  CHECK_FALSE(two.accepts_removal(ChangeAnswer::not_enough_started, 2));
  two.members[0].has_data_id = false;
  CHECK(two.accepts_removal(ChangeAnswer::not_enough_started, 2));
  CHECK_FALSE(two.accepts_removal(ChangeAnswer::not_enough_started, 1));
}

TEST_CASE("a voter may be added if a quorum of the larger cluster has started; an only voter may always get a second") {
  Cluster three(2, 1, 3);
  CHECK(three.accepts_addition(ChangeAnswer::not_enough_started));
  CHECK_FALSE(three.accepts_addition(ChangeAnswer::done));
  CHECK(three.accepts_addition(ChangeAnswer::done, true));
  Cluster one(1, 0, 1);
  CHECK(one.accepts_addition(ChangeAnswer::done, false, 0));
  CHECK_FALSE(one.accepts_addition(ChangeAnswer::unhealthy));
  Cluster unheard(0, 0, 0);
  CHECK(unheard.accepts_addition(ChangeAnswer::not_enough_started));
  CHECK(unheard.accepts_addition(ChangeAnswer::done, true));
}

TEST_CASE("a connected voter may be removed if the others are a quorum; other members may always be removed") {
  Cluster three(3, 0, 2);
  CHECK(three.accepts_removal(ChangeAnswer::unhealthy, 2));
  CHECK_FALSE(three.accepts_removal(ChangeAnswer::done, 1));
  CHECK(three.accepts_removal(ChangeAnswer::done, 3));
  three.members[1].is_learner = true;
  CHECK(three.accepts_removal(ChangeAnswer::done, 2));
  Cluster waiting(1, 1, 2);
  CHECK(waiting.accepts_removal(ChangeAnswer::not_enough_started, 1));
  CHECK_FALSE(waiting.accepts_removal(ChangeAnswer::unhealthy, 2));
}

TEST_CASE("a later refusal by the leader is checked by another table, and refusals for other reasons are ignored") {
  Cluster three(3, 0, 3);
  three.oracle.on_addition(at(5), 1, id, false, three.members);
  CHECK_FALSE(three.oracle.on_answered(at(6), 2, id, ChangeAnswer::not_enough_started));
  CHECK(three.accepts_addition(ChangeAnswer::otherwise));
  CHECK(three.oracle.checked() == 0);
  CHECK_FALSE(three.accepts_addition(ChangeAnswer::not_enough_started));
}

}  // namespace
}  // namespace metastore::sim::changes_test
