#include "sim/oracles/liveness/promptness.h"

#include <doctest/doctest.h>

#include "sim/oracles/liveness/silence.h"
#include "sim/oracles/verdict.h"

namespace metastore::sim::promptness_test {
namespace {

Instant at(std::int64_t milliseconds) { return Instant() + Duration::milliseconds(milliseconds); }

constexpr MemberId a(1), b(2);
constexpr RequestId slow(7);

/// A leader and its follower. The bound is 100 ms, and they recover from a fault within 2,060 ms.
struct Pair {
  Pair() {
    members[0].followers = {b};
    oracle.on_log_moved(at(10'000));
  }
  /// Looks every 10 ms.
  bool fails_by(std::int64_t end) {
    for (; time <= end; time += 10) {
      if (oracle.is_due(at(time), disturbed_at) && oracle.check(at(time), members)) return true;
    }
    return false;
  }

  PromptnessOracle oracle{ServiceTerms{.heartbeat = Duration::milliseconds(100),
                                       .election_timeout = Duration::seconds(1),
                                       .disk_max = Duration::milliseconds(30)}};
  std::vector<RunningMember> members = {{.id = a, .serves = true, .leader = a, .voters = {a, b}, .speaks_to = {b}},
                                        {.id = b, .leader = a, .voters = {a, b}, .speaks_to = {a}}};
  Instant disturbed_at;
  std::int64_t time = 10'000;
};

TEST_CASE("the responses to other calls do not hide a forgotten call") {
  Pair pair;
  pair.oracle.on_call(at(10'000), b, slow, Need::entry);
  CHECK_FALSE(pair.fails_by(10'200));
  pair.oracle.on_call(at(10'200), b, RequestId(8), Need::entry);
  pair.oracle.on_over(b, RequestId(8));
  CHECK(pair.fails_by(10'230));
}

TEST_CASE("a fault of the cluster excuses only the calls that need other members") {
  for (const Need need : {Need::nothing, Need::confirmation}) {
    Pair pair;
    pair.disturbed_at = at(10'000);
    pair.oracle.on_call(at(10'000), b, slow, need);
    CHECK(pair.fails_by(12'000) == (need == Need::nothing));
    CHECK(pair.fails_by(12'400));
  }
}

TEST_CASE("a call may wait for the log as long as the log moves") {
  Pair pair;
  pair.members[0].last_index = LogIndex(100);
  pair.oracle.on_call(at(10'000), b, slow, Need::entry);
  for (std::int64_t moved = 10'000; moved < 15'000; moved += 100) {
    pair.oracle.on_log_moved(at(moved));
    CHECK_FALSE(pair.fails_by(moved + 100));
  }
  CHECK(pair.fails_by(15'020));
}

TEST_CASE("a proposal may time out without a quorum, or after a snapshot") {
  Pair pair;
  pair.oracle.on_call(at(10'000), b, slow, Need::entry);
  SUBCASE("no quorum") { pair.members[1].speaks_to.clear(); }
  SUBCASE("a snapshot") { pair.oracle.on_installed(at(10'000), b); }
  CHECK_FALSE(pair.fails_by(20'000));
}

TEST_CASE("a silence counts from the first look, the last progress or the last excuse") {
  Silence silence;
  CHECK(silence.look(at(100), false, 0, at(0)).milliseconds() == 0);
  CHECK(silence.look(at(200), true, 0, at(0)).milliseconds() == 0);
  CHECK(silence.look(at(300), true, 0, at(0)).milliseconds() == 100);
  CHECK(silence.look(at(400), true, 0, at(350)).milliseconds() == 50);
  CHECK(silence.look(at(500), true, 1, at(350)).milliseconds() == 0);
  CHECK(silence.look(at(600), true, 1, at(600)).milliseconds() == 0);
  CHECK(silence.look(at(900), true, 1, at(350)).milliseconds() == 0);
}

TEST_CASE("a delay fails the run at its end, unless a worse violation explains it") {
  for (const bool is_lost : {false, true}) {
    Verdict verdict(false);
    verdict.defer(Violation{Oracle::prompt_responses, at(1), "late"});
    verdict.defer(std::nullopt);
    CHECK_FALSE(verdict.violation());
    if (is_lost) verdict.fail({Oracle::no_missed_event, at(2), "lost"});
    verdict.take_deferred();
    CHECK(verdict.violation().value().message == std::string(is_lost ? "lost" : "late"));
  }
}

}  // namespace
}  // namespace metastore::sim::promptness_test
