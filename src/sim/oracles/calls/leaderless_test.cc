#include "sim/oracles/calls/leaderless.h"

#include <doctest/doctest.h>

namespace metastore::sim::leaderless_test {
namespace {

constexpr RequestId id = RequestId(7);

Instant at(std::int64_t seconds) { return Instant() + Duration::seconds(seconds); }

/// A member with an election timeout of one second.
struct Member {
  Member() { oracle.on_boot(Duration::seconds(1), Duration::milliseconds(100)); }

  /// Whether the oracle accepts a turn that ends no stream.
  bool passes(std::int64_t seconds, bool has_leader, Instant wake_at = Instant()) {
    oracle.on_turn(at(seconds), has_leader);
    return !oracle.on_turn_over(at(seconds), wake_at);
  }
  /// Whether it accepts a turn that ends the stream.
  bool ends(std::int64_t seconds, bool has_leader, bool is_for_want_of_leader = true) {
    oracle.on_turn(at(seconds), has_leader);
    return !oracle.on_ended(at(seconds), id, is_for_want_of_leader) && !oracle.on_turn_over(at(seconds), Instant());
  }

  LeaderlessOracle oracle;
};

TEST_CASE("a stream that requires a leader ends three election timeouts after the last leader, not earlier") {
  for (const std::int64_t seconds : {4, 5, 6}) {
    Member member;
    member.oracle.on_opened(Instant(), id, true, true);
    CHECK(member.passes(1, true));
    CHECK(member.passes(2, false));
    CHECK(member.ends(seconds, false) == (seconds >= 5));
    CHECK(member.oracle.ended() == (seconds >= 5 ? 1 : 0));
  }
  Member member;
  member.oracle.on_opened(Instant(), id, true, true);
  CHECK(member.passes(2, false));
  CHECK(member.passes(4, false));
  CHECK_FALSE(member.passes(5, false));
}

TEST_CASE("the time without a leader starts again after each leader") {
  Member member;
  member.oracle.on_opened(Instant(), id, true, true);
  CHECK(member.passes(2, false));
  // A paused process may learn of a leader that late.
  CHECK(member.passes(6, true));
  CHECK(member.passes(7, false));
  CHECK(member.passes(9, false));
  CHECK_FALSE(member.ends(9, false));
}

TEST_CASE("the member must ask to be woken in time") {
  Member member;
  CHECK(member.passes(2, false, Instant::never()));
  member.oracle.on_opened(Instant(), id, true, true);
  CHECK(member.passes(3, false, at(5)));
  CHECK_FALSE(member.passes(3, false, at(6)));
  CHECK(member.passes(3, true, at(6)));
}

TEST_CASE("a stream that requires a leader is refused at once if none was ever known, whatever the reported reason") {
  for (const bool has_leader : {false, true}) {
    // A leader may be elected in the same turn.
    Member member;
    member.oracle.on_opened(Instant(), id, true, false);
    CHECK_FALSE(member.passes(1, has_leader));
    CHECK(member.ends(1, has_leader));
    CHECK(member.oracle.refused() == 1);
    CHECK(member.oracle.ended() == 0);
  }
  Member learner;
  learner.oracle.on_opened(Instant(), id, true, false);
  CHECK(learner.ends(1, false, false));
  CHECK(learner.oracle.refused() == 0);
}

TEST_CASE("after the loss of a leader, a new stream waits for one election timeout, or until before its deadline") {
  const auto after_loss = [](std::int64_t seconds, Instant deadline = Instant::never()) {
    Member member;
    member.oracle.on_boot(Duration::seconds(3), Duration::seconds(2));
    CHECK(member.passes(1, true));
    CHECK(member.passes(2, false));
    member.oracle.on_opened(at(seconds), id, true, false, deadline);
    return member;
  };
  CHECK_FALSE(after_loss(3).ends(4, false));
  CHECK(after_loss(3).passes(4, false, at(5)));
  CHECK_FALSE(after_loss(3).passes(4, false, at(6)));
  CHECK_FALSE(after_loss(3).passes(5, false));
  CHECK(after_loss(3).ends(5, false));
  CHECK(after_loss(3).passes(5, true));
  CHECK_FALSE(after_loss(3).ends(5, true));
  CHECK_FALSE(after_loss(3, at(5)).passes(4, false));
  CHECK_FALSE(after_loss(5).passes(5, false));
}

TEST_CASE("a stream that requires no leader survives every loss of a leader, and may end for other reasons") {
  Member member;
  member.oracle.on_opened(Instant(), id, false, false);
  CHECK(member.passes(1, false, Instant::never()));
  CHECK(member.passes(9, false, Instant::never()));
  CHECK(member.ends(9, false, false));
  member.oracle.on_opened(Instant(), id, false, true);
  CHECK_FALSE(member.ends(10, false));
}

TEST_CASE("a stream that was closed, or belongs to an earlier run, does not have to end") {
  Member member;
  member.oracle.on_opened(Instant(), id, true, true);
  CHECK(member.passes(1, false));
  member.oracle.on_closed(id);
  CHECK(member.passes(9, false, Instant::never()));
  member.oracle.on_opened(Instant(), id, true, false);
  member.oracle.on_closed(id);
  CHECK(member.passes(9, false, Instant::never()));
  member.oracle.on_opened(Instant(), id, true, true);
  member.oracle.on_boot(Duration::seconds(2), Duration::milliseconds(100));
  CHECK(member.passes(10, false, Instant::never()));
  member.oracle.on_opened(Instant(), id, true, true);
  CHECK_FALSE(member.ends(15, false));
}

}  // namespace
}  // namespace metastore::sim::leaderless_test
