#include "sim/oracles/raft/leadership.h"

#include <doctest/doctest.h>

namespace metastore::sim::leadership_test {
namespace {

Instant at(std::int64_t milliseconds) { return Instant() + Duration::milliseconds(milliseconds); }

constexpr MemberId a(1), b(2), c(3), none;
constexpr MemberId three[] = {a, b, c};

/// Member a, which learns of its leader at 10 s.
struct Observed {
  explicit Observed(MemberId leader, Duration sync = {})
      : oracle({a, Duration::milliseconds(100), Duration::seconds(1), sync}) {
    Effects effects;
    effects.log_writes.push_back({.id = LogWriteId(1)});
    REQUIRE(passes(10'000, Envelope{b, a, raft::SnapshotOffer{Term(1)}}, leader, effects));
  }
  /// One turn, after which the member has this leader.
  bool passes(std::int64_t time, Event event, MemberId leader, Effects effects = {}) {
    oracle.on_input({at(time), std::move(event)}, state);
    state = {Term(1), leader, transfers, three};
    effects.wake_at = at(time + 100);
    for (const MemberId to : reached) effects.messages.push_back({a, to, raft::AppendRequest{}});
    return oracle.on_turn(effects, state).empty();
  }

  LeadershipOracle oracle;
  Allegiance state;
  std::vector<MemberId> reached = {b, c};
  bool transfers = false;
};

TEST_CASE("a leader may step down an election timeout after it has heard a quorum") {
  for (const std::int64_t time : {11'499, 11'500}) {
    Observed member(a);
    CHECK(member.passes(10'001, LogWritten{LogWriteId(1)}, a));
    CHECK(member.passes(10'500, Envelope{b, a, raft::AppendReply{Term(1)}}, a));
    CHECK(member.passes(time, Woken{}, none) == (time == 11'500));
    CHECK(member.oracle.take_silence() == (time == 11'500));
  }
}

TEST_CASE("a leader may step down for its disk only if the other disks are faster") {
  for (const std::int64_t sync : {1, 900}) {
    Observed member(a, Duration::milliseconds(sync));
    CHECK(member.passes(11'900, Envelope{b, a, raft::AppendReply{Term(1)}}, a));
    CHECK(member.passes(12'000, Woken{}, none) == (sync == 1));
  }
}

TEST_CASE("a follower gives up only a leader that is silent or gone") {
  CHECK_FALSE(Observed(b).passes(10'999, Woken{}, none));
  CHECK(Observed(b).passes(11'000, Woken{}, none));
  CHECK_FALSE(Observed(b).passes(10'001, PeerUnreachable{c}, none));
  CHECK(Observed(b).passes(10'001, PeerUnreachable{b}, none));
}

TEST_CASE("a transfer of leadership needs a request") {
  for (const bool is_asked : {false, true}) {
    Observed member(a);
    member.transfers = true;
    CHECK(member.passes(10'001, is_asked ? Event(Stopping{}) : Event(Woken{}), a) == is_asked);
  }
}

TEST_CASE("each voter gets its heartbeats, and answers them") {
  Observed leading(a);
  leading.reached = {b};
  CHECK_FALSE(leading.passes(10'100, Woken{}, a));
  Observed following(b);
  CHECK(following.passes(10'001, LogWritten{LogWriteId(1)}, b));
  CHECK_FALSE(following.passes(10'100, Envelope{b, a, raft::AppendRequest{Term(1)}}, b));
}

}  // namespace
}  // namespace metastore::sim::leadership_test
