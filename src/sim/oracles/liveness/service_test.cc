#include "sim/oracles/liveness/service.h"

#include <doctest/doctest.h>

namespace metastore::sim::service_test {
namespace {

constexpr MemberId a(1), b(2), c(3), d(4), e(5);

Instant at(std::int64_t milliseconds) { return Instant() + Duration::milliseconds(milliseconds); }

/// An election takes 28 ms. After a leader leaves, the next one serves within 229 ms; after it falls silent, within
/// 3,430 ms.
constexpr ServiceTerms terms = {.heartbeat = Duration::milliseconds(100),
                                .election_timeout = Duration::milliseconds(1000),
                                .notice_max = Duration::milliseconds(1),
                                .way_max = Duration::milliseconds(2),
                                .queue_max = Duration::milliseconds(10),
                                .disk_max = Duration::milliseconds(5)};

/// Members that all reach each other and vote.
std::vector<RunningMember> members(const std::vector<MemberId>& running, const std::vector<MemberId>& voters) {
  std::vector<RunningMember> all;
  for (const MemberId id : running) {
    all.push_back({.id = id, .voters = voters, .speaks_to = {running.begin(), running.end()}});
  }
  return all;
}

/// Whether the oracle reports a violation when the time after a fault is over.
bool is_accused(const std::vector<RunningMember>& running) {
  ServiceOracle oracle(terms);
  oracle.on_fault(at(0));
  return oracle.check(oracle.due(), running).has_value();
}

TEST_CASE("a connected quorum falls silent only after a fault") {
  for (const std::int64_t fault : {0, 9'000}) {
    ServiceOracle oracle(terms);
    oracle.on_message_fault(at(fault));
    oracle.on_silence(at(10'000), a);
    CHECK(oracle.check_silence(at(10'000), members({a, b}, {a, b, c})).has_value() == (fault == 0));
  }
}

TEST_CASE("a connected quorum must have a leader some election timeouts after the last fault") {
  ServiceOracle oracle(terms);
  CHECK(oracle.due() == Instant::never());
  oracle.on_fault(at(0));
  oracle.on_fault(at(100));
  CHECK(oracle.due() == at(3530));
  std::vector<RunningMember> two = members({a, b}, {a, b, c});
  CHECK(oracle.check(at(3530), two));
  two[1].serves = true;
  CHECK_FALSE(oracle.check(at(3530), two));
  CHECK(oracle.due() == Instant::never());
  CHECK(oracle.silent() == 1);
  CHECK_FALSE(is_accused(members({a}, {a, b, c})));
  CHECK_FALSE(is_accused(members({a, b}, {a, b, c, d})));
  CHECK_FALSE(is_accused({}));
}

/// The first of three members was the leader and stopped. The others know that.
std::vector<RunningMember> bereft() {
  std::vector<RunningMember> rest = members({b, c}, {a, b, c});
  for (RunningMember& member : rest) {
    member.leader = a;
    member.is_connected_to_leader = true;
  }
  return rest;
}

/// How long the next leader may take if these members run when the first one leaves.
Duration patience(const std::vector<RunningMember>& running, const ServiceTerms& with = terms) {
  ServiceOracle oracle(with);
  oracle.on_leader_leaving(at(5000), a);
  CHECK(oracle.due() == at(5000));
  CHECK_FALSE(oracle.check(at(5000), running));
  return oracle.due() - at(5000);
}

TEST_CASE("after a leader leaves, the next one serves within a few heartbeats") {
  ServiceOracle oracle(terms);
  oracle.on_leader_leaving(at(5000), a);
  CHECK_FALSE(oracle.check(at(5000), bereft()));
  CHECK(oracle.due() == at(5229));
  const auto violation = oracle.check(at(5229), bereft());
  REQUIRE(violation);
  CHECK(violation->message == "the leader left 229 ms ago, and the next one does not serve yet");
  std::vector<RunningMember> two = bereft();
  two[0].serves = true;
  oracle.on_serving(at(5100));
  CHECK(oracle.due() == at(5100));
  CHECK_FALSE(oracle.check(at(5100), two));
  CHECK(oracle.announced() == 1);
  CHECK(oracle.due() == Instant::never());
}

TEST_CASE("the short timeout applies only if the others notice that the leader left, and can elect the next one") {
  CHECK(patience(bereft()) == terms.announced());
  const auto patience_if = [](auto change) {
    std::vector<RunningMember> rest = bereft();
    change(rest);
    return patience(rest);
  };
  CHECK(patience_if([](auto& rest) { rest[0].leader = MemberId(); }) == terms.silent());
  CHECK(patience_if([](auto& rest) { rest[0].is_connected_to_leader = false; }) == terms.silent());
  CHECK(patience_if([](auto& rest) { rest[0].is_able = false; }) == terms.silent());
  CHECK(patience_if([](auto& rest) { rest.pop_back(); }) == terms.silent());
  // If some members notice late, they may have refused their votes because they still had a leader.
  ServiceTerms slow = terms;
  slow.notice_max = Duration::milliseconds(100);
  CHECK(patience(bereft(), slow) == slow.silent());
  // A leader that hands over needs its target. A removed leader tells any voter.
  const auto leaving = [](MemberId successor) {
    return [successor](auto& rest) {
      rest.push_back({.id = a, .leader = a, .hands_over_to = successor, .voters = {a, b, c}, .speaks_to = {b, c}});
      for (RunningMember& member : rest) member.speaks_to.insert(a);
      if (successor == MemberId()) rest.back().voters = rest[0].voters = rest[1].voters = {b, c};
    };
  };
  CHECK(patience_if(leaving(b)) == terms.announced());
  CHECK(patience_if(leaving(d)) == terms.silent());
  const auto leaving_deaf = [&](auto& rest) {
    leaving(b)(rest);
    rest[0].speaks_to.erase(a);
  };
  CHECK(patience_if(leaving_deaf) == terms.silent());
  CHECK(patience_if(leaving(MemberId())) == terms.announced());
  ServiceOracle oracle(terms);
  oracle.on_message_fault(at(4000));
  oracle.on_leader_leaving(at(5000), a);
  std::vector<RunningMember> three = bereft();
  leaving(b)(three);
  CHECK_FALSE(oracle.check(at(5000), three));
  CHECK(oracle.due() == at(8430));
}

TEST_CASE("a power cut right after the leader's process has ended counts as silence") {
  ServiceOracle oracle(terms);
  oracle.on_leader_leaving(at(5000), a);
  oracle.on_power_cut(at(5000));
  CHECK(oracle.due() == at(8430));
}

TEST_CASE("while there is no leader, faults and newly replicated entries extend the deadline") {
  ServiceOracle oracle(terms);
  oracle.on_catching_up(at(5000));
  oracle.on_delay(at(5000));
  oracle.on_message_fault(at(5000));
  oracle.on_serving(at(5000));
  CHECK(oracle.due() == Instant::never());
  oracle.on_leader_leaving(at(5000), a);
  CHECK_FALSE(oracle.check(at(5000), bereft()));
  oracle.on_catching_up(at(5010));
  CHECK(oracle.due() == at(5229));
  oracle.on_catching_up(at(5200));
  CHECK(oracle.due() == at(5337));
  oracle.on_delay(at(5300));
  CHECK(oracle.due() == at(8730));
  oracle.on_stopped(a);
  oracle.on_connection(at(5400), a);
  CHECK(oracle.due() == at(8730));
  oracle.on_started(at(5500), a);
  oracle.on_connection(at(5600), a);
  CHECK(oracle.due() == at(9030));
}

TEST_CASE("a partitioned leader that still leads does not shorten the deadline of the others") {
  ServiceOracle oracle(terms);
  oracle.on_fault(at(5000));
  const Instant due = oracle.due();
  oracle.on_serving(at(5010));
  CHECK(oracle.due() == at(5010));
  CHECK_FALSE(oracle.check(at(5010), bereft()));
  CHECK(oracle.due() == due);
  CHECK(oracle.check(due, bereft()));
}

TEST_CASE("the last message of a dead leader gives more time") {
  ServiceOracle oracle(terms);
  oracle.on_started(at(1000), b);
  oracle.on_leader_leaving(at(5000), a);
  CHECK_FALSE(oracle.check(at(5000), bereft()));
  const Instant due = oracle.due();
  oracle.on_followed(at(5010), b);
  CHECK(oracle.due() == due);
  oracle.on_followed(at(5010), a);
  CHECK(oracle.due() == at(5010) + terms.silent());
}

TEST_CASE("no violation is reported while something may still delay an election") {
  const std::vector<MemberId> voters = {a, b, c};
  CHECK(is_accused(members({a, b, c}, voters)));
  const auto accused_if = [&](auto change) {
    std::vector<RunningMember> all = members({a, b, c}, voters);
    change(all);
    return is_accused(all);
  };
  CHECK_FALSE(accused_if([](auto& all) { all[2].is_able = false; }));
  CHECK_FALSE(accused_if([](auto& all) { all[2].voters = {a, b, c, d}; }));
  CHECK_FALSE(accused_if([](auto& all) { all[0].speaks_to.erase(b); }));
  CHECK_FALSE(accused_if([](auto& all) {
    all[0].speaks_to.erase(b);
    all[1].speaks_to.erase(a);
  }));
  // The target of the transfer does not run, or it does.
  CHECK_FALSE(accused_if([](auto& all) { all[0].hands_over_to = d; }));
  CHECK(accused_if([](auto& all) { all[0].hands_over_to = b; }));
  // A partitioned member is not needed, whatever its own state is.
  CHECK(accused_if([](auto& all) {
    all[0].speaks_to = {a};
    all[1].speaks_to = all[2].speaks_to = {b, c};
    all[0].serves = true;
    all[0].is_able = false;
  }));
  // Members that do not vote are not needed either.
  CHECK(accused_if([&](auto& all) { all.push_back({.id = d, .is_able = false, .voters = {a, b, c}}); }));
  CHECK(accused_if([&](auto& all) { all.push_back({.id = e, .is_able = false}); }));
}

}  // namespace
}  // namespace metastore::sim::service_test
