#include "sim/oracles/lease/lease_clocks.h"

#include <doctest/doctest.h>

namespace metastore::sim::lease_clocks_test {
namespace {

constexpr LeaseId lease = LeaseId(7);
using Kind = LeaseFact::Kind;

Instant at(std::int64_t seconds) { return Instant() + Duration::seconds(seconds); }

/// A lease of 20 seconds, with a grace period of 1 second and a note of its remaining time every 5 seconds.
struct Leader {
  explicit Leader(std::int64_t noted_seconds = 0) {
    tell({LogIndex(1), lease, Kind::granted, 20});
    if (noted_seconds > 0) tell({LogIndex(2), lease, Kind::noted, noted_seconds});
  }
  void tell(const LeaseFact& fact) {
    log.facts.push_back(fact);
    log.applied = fact.index;
  }
  /// Whether the member may do nothing in a turn at `from` and then sleep until `to`.
  bool may_sleep(std::int64_t from, std::int64_t to, std::uint64_t term = 3) {
    clock.on_turn(at(from), Term(term), log.applied);
    return !clock.on_turn_over(at(from), at(to));
  }

  LeaseLog log;
  LeaseClock clock{log, Duration::seconds(1), Duration::seconds(5)};
};

TEST_CASE("a new leader counts a lease from the remaining time that the log noted last") {
  Leader whole;
  whole.clock = LeaseClock(whole.log, Duration::seconds(1), Duration());
  CHECK(whole.may_sleep(100, 121));
  CHECK_FALSE(whole.may_sleep(100, 122));
  CHECK(whole.clock.inherited() == 1);
  CHECK(whole.clock.inherited_in_part() == 0);

  Leader noted(4);
  CHECK(noted.may_sleep(100, 105));
  CHECK_FALSE(noted.may_sleep(100, 106));
  CHECK(noted.clock.inherited_in_part() == 1);
  // The next leader counts anew, from the same note.
  CHECK(noted.may_sleep(104, 109, 4));
  CHECK_FALSE(noted.may_sleep(104, 110, 4));
}

TEST_CASE("a new leader ignores notes that it has not applied") {
  Leader leader;
  leader.tell({LogIndex(2), lease, Kind::noted, 2});
  leader.clock = LeaseClock(leader.log, Duration::seconds(1), Duration());
  leader.clock.on_turn(at(100), Term(3), LogIndex(1));
  CHECK_FALSE(leader.clock.on_turn_over(at(100), at(121)));
}

TEST_CASE("a new leader may wait for revocations that its log already has") {
  Leader leader;
  leader.clock = LeaseClock(leader.log, Duration::seconds(1), Duration());
  CHECK(leader.clock.on_turn(at(100), Term(3), leader.log.applied));
  leader.clock.on_revoking(LogIndex(2), LeaseId(8));
  CHECK_FALSE(leader.clock.on_turn(at(121), Term(3), leader.log.applied));
  CHECK_FALSE(leader.clock.on_turn_over(at(121), at(999)));
  leader.clock.on_turn(at(122), Term(3), LogIndex(2));
  CHECK(leader.clock.on_turn_over(at(122), at(999)));
}

TEST_CASE("an expired lease is revoked, unless it was renewed") {
  Leader leader(4);
  CHECK(leader.may_sleep(100, 105));
  leader.clock.on_renewed(at(103), lease);
  CHECK(leader.may_sleep(104, 108));
  leader.tell({LogIndex(3), lease, Kind::noted, 5});
  CHECK(leader.may_sleep(105, 123));
  CHECK_FALSE(leader.may_sleep(105, 124));
  // A turn revokes a limited number of leases. The next turn follows at once.
  CHECK(leader.may_sleep(124, 123));
  leader.clock.on_revoking(LogIndex(4), lease);
  CHECK(leader.may_sleep(124, 999));
}

TEST_CASE("a leader notes a lease's remaining time once per interval") {
  Leader leader;
  CHECK(leader.may_sleep(100, 106));
  CHECK_FALSE(leader.may_sleep(100, 107));
  leader.clock.on_noting(LogIndex(2), lease);
  leader.tell({LogIndex(2), lease, Kind::noted, 15});
  CHECK(leader.may_sleep(107, 112));
  CHECK_FALSE(leader.may_sleep(107, 113));
  // A lease that is shorter than the interval ends before a note is due.
  leader.tell({LogIndex(3), lease, Kind::noted, 5});
  CHECK(leader.may_sleep(112, 121));
  CHECK_FALSE(leader.may_sleep(112, 122));
}

TEST_CASE("a refused grant of an existing lease changes nothing") {
  Leader leader;
  CHECK(leader.may_sleep(100, 106));
  leader.tell({LogIndex(2), lease, Kind::granted, 8});
  CHECK(leader.may_sleep(100, 106));
  CHECK_FALSE(leader.may_sleep(100, 107));
}

TEST_CASE("further revocations and notes wait until the last one is applied") {
  constexpr LeaseId other = LeaseId(8);
  Leader leader;
  leader.tell({LogIndex(2), other, Kind::granted, 3});
  CHECK(leader.may_sleep(100, 104));
  leader.clock.on_revoking(LogIndex(3), other);
  CHECK(leader.may_sleep(104, 999));
  // A note that was already on its way does not make another note or revocation due.
  leader.tell({LogIndex(3), other, Kind::noted, 0});
  CHECK(leader.may_sleep(105, 106));
  CHECK_FALSE(leader.may_sleep(105, 107));
  // The next leader ignores entries that are not applied.
  CHECK_FALSE(leader.may_sleep(105, 110, 4));
}

TEST_CASE("a follower counts no lease down, and a revoked lease is gone") {
  Leader leader;
  leader.clock.on_turn(at(100), std::nullopt, LogIndex(1));
  CHECK_FALSE(leader.clock.on_turn_over(at(100), Instant::never()));
  CHECK_FALSE(leader.may_sleep(100, 999));
  leader.tell({LogIndex(2), lease, Kind::revoked, 0});
  CHECK(leader.may_sleep(101, 999));
  leader.tell({LogIndex(3), lease, Kind::granted, 3});
  CHECK(leader.may_sleep(102, 105));
  CHECK_FALSE(leader.may_sleep(102, 106));
}

}  // namespace
}  // namespace metastore::sim::lease_clocks_test
