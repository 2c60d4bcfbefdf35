#include "core/replica/members/health.h"

#include <doctest/doctest.h>

#include "core/kv/command.h"
#include "core/replica/cluster_driver_test.h"

namespace metastore {
namespace {

/// Three members that exchange health reports, as the peer link would.
struct ReportingCluster : testing::Cluster {
  static Config avoiding() {
    Config config = testing::test_config();
    config.avoids_sick_members = true;
    config.limits.append_window_bytes_max = 10'000;
    return config;
  }

  ReportingCluster() : Cluster(3, avoiding()) {
    begin();
    first_leader = leader();
    sick = follower();
    third = 6 - first_leader - sick;
    for (const std::uint64_t one : up()) {
      for (const std::uint64_t other : up()) {
        if (one != other) post(one, PeerConnected{MemberId(other)});
      }
    }
    pass(6);
  }

  bool is_blocked(std::uint64_t one, std::uint64_t other) const {
    return blocked.contains({one, other}) || blocked.contains({other, one});
  }

  bool is_cut(std::uint64_t one, std::uint64_t other) const { return cut.contains(one) && cut.contains(other); }

  void deliver(std::uint64_t from, std::uint64_t to) {
    if (is_cut(from, to)) return;
    post(to, LinkChanged{MemberId(from), is_blocked(from, to) && !unaware.contains(to), is_probing});
    HealthReport report = at(from).reports.to(MemberId(to));
    if (to == sick) report.applied = report.applied.plus(lag);
    post(to, PeerReported{MemberId(from), now(), report});
  }

  void pass(int seconds) {
    for (int round = 0; round < 2 * seconds; ++round) {
      for (const std::uint64_t from : up()) {
        for (const std::uint64_t to : up()) {
          if (from != to && from != silent) deliver(from, to);
        }
      }
      if (is_written) write(third, 5'000);
      run(Duration::milliseconds(500));
    }
  }

  void write(std::uint64_t member, std::size_t bytes) {
    ask(member, ++last_id, kv::Method::put, testing::put("k", std::string(bytes, 'v')));
  }

  void hang_follower() {
    hung = {sick};
    is_written = true;
    pass(10);
    REQUIRE(is_away());
  }

  void block_follower() {
    blocked = {{sick, first_leader}};
    is_probing = true;
    loses = [](const Envelope& envelope) {
      const auto* forward = get_if<ProposalForward>(&envelope.message);
      return forward != nullptr && forward->data.size() > 2'000;
    };
    write(sick, 5'000);
  }

  std::uint64_t successor_at_stop() {
    post(first_leader, Stopping{});
    run(Duration::milliseconds(500));
    return leader();
  }

  bool is_away() { return at(sick).replica.sends_clients_away(); }

  std::uint64_t first_leader = 0;
  std::uint64_t sick = 0;  ///< The follower with the lower id, which wins a tie.
  std::uint64_t third = 0;
  std::uint64_t silent = 0;  ///< It sends no reports.
  std::set<std::pair<std::uint64_t, std::uint64_t>> blocked;
  std::set<std::uint64_t> unaware;  ///< These members do not notice that their links are blocked.
  std::set<std::uint64_t> cut;      ///< These members get no reports from each other.
  bool is_probing = false;
  bool is_written = false;
  std::uint64_t lag = 0;  ///< The peers seem so many entries ahead of the sick member.
  std::uint64_t last_id = 100;
};

TEST_CASE("a member with a hung disk ends its watches, and its keep-alives only once they get no response") {
  ReportingCluster cluster;
  const StreamRequest renewal{RequestId(1), kv::encode_keep_alive(LeaseId(5))};
  cluster.post(cluster.sick, StreamOpened{renewal.id, kv::Method::lease_keep_alive, Instant::never(), true});
  cluster.hang_follower();
  const testing::Driver& member = cluster.at(cluster.sick);
  CHECK(member.has_stale_watches);
  cluster.post(cluster.sick, renewal);
  cluster.pass(10);
  CHECK(member.chunks.size() == 1);
  cluster.loses = [](const Envelope& envelope) { return holds_alternative<LeaderCall>(envelope.message); };
  cluster.post(cluster.sick, renewal);
  cluster.pass(2);
  CHECK(member.stream_ends.empty());
  cluster.pass(2);
  CHECK(member.stream_ends == std::vector<StreamEnd>{{renewal.id, ErrorCode::stopped}});
}

TEST_CASE("a keep-alive that waits at a leader with a hung disk goes to the next leader") {
  ReportingCluster cluster;
  cluster.hung = {cluster.first_leader};
  cluster.write(cluster.first_leader, 1);
  cluster.run(Duration::milliseconds(900));
  cluster.loses = [&](const Envelope& envelope) {
    return envelope.to == MemberId(cluster.first_leader) && holds_alternative<raft::AppendReply>(envelope.message);
  };
  cluster.post(cluster.first_leader, StreamOpened{RequestId(1), kv::Method::lease_keep_alive});
  cluster.post(cluster.first_leader, StreamRequest{RequestId(1), kv::encode_keep_alive(LeaseId(5))});
  cluster.pass(3);
  CHECK(cluster.at(cluster.first_leader).chunks.size() == 1);
}

TEST_CASE("a member takes its clients again with a short lag, but not with a long one") {
  ReportingCluster cluster;
  cluster.hang_follower();
  cluster.lag = 1'000;
  cluster.pass(3);
  cluster.hung.clear();
  cluster.pass(5);
  CHECK(cluster.is_away());
  CHECK_FALSE(cluster.at(cluster.sick).has_stale_watches);
  cluster.lag = 2;
  cluster.pass(4);
  CHECK_FALSE(cluster.is_away());
}

TEST_CASE("only a second lost write sends clients away, until a probe passes") {
  ReportingCluster cluster;
  for (int fault = 0; fault < 2; ++fault) {
    cluster.block_follower();
    cluster.pass(10);
    cluster.write(cluster.sick, 1'500);
    cluster.pass(10);
    CHECK_FALSE(cluster.is_away());
    cluster.write(cluster.sick, 5'000);
    cluster.pass(20);
    CHECK(cluster.is_away());
    CHECK_FALSE(cluster.at(cluster.sick).has_stale_watches);
    cluster.blocked.clear();
    cluster.pass(1);
    CHECK_FALSE(cluster.is_away());
    // The leader reports the passed probe once it has the follower's report.
    cluster.pass(1);
  }
}

TEST_CASE_FIXTURE(ReportingCluster, "trouble from before a member was ready does not send its first clients away") {
  crash(sick);
  restart(sick);
  block_follower();
  bool confirms_reads = false;
  loses = [&, is_large = loses](const Envelope& envelope) {
    return is_large(envelope) || (!confirms_reads && holds_alternative<raft::ReadIndexReply>(envelope.message));
  };
  pass(10);
  write(sick, 5'000);
  pass(10);
  confirms_reads = true;
  pass(4);
  CHECK_FALSE(is_away());
  pass(4);
  CHECK(is_away());
}

TEST_CASE("a leader steps down for blocked links only if the idle disks of its followers work") {
  for (const bool do_disks_work : {true, false}) {
    ReportingCluster cluster;
    if (!do_disks_work) cluster.hung = {cluster.sick, cluster.third};
    cluster.blocked = {{cluster.first_leader, cluster.sick}, {cluster.first_leader, cluster.third}};
    cluster.is_probing = true;
    cluster.pass(15);
    CHECK((cluster.leader() != cluster.first_leader) == do_disks_work);
    CHECK(cluster.at(cluster.first_leader).replica.sends_clients_away() == do_disks_work);
  }
}

TEST_CASE_FIXTURE(ReportingCluster, "a leader steps down for blocked links that only its own end has noticed") {
  blocked = {{first_leader, sick}, {first_leader, third}};
  unaware = {sick, third};
  is_probing = true;
  pass(15);
  CHECK(leader() != first_leader);
  CHECK(at(first_leader).resignations == std::vector{raft::Resignation::blocked_entries});
}

TEST_CASE_FIXTURE(ReportingCluster, "while links are probed, an idle member offers its vote only after a disk test") {
  hung = {sick};
  is_probing = true;
  pass(1);
  CHECK_FALSE(at(sick).reports.common.can_vote);
  CHECK(at(third).reports.common.can_vote);
}

TEST_CASE_FIXTURE(ReportingCluster, "an idle leader hands over to a voter that reaches more voters") {
  cut = {first_leader, third};
  loses = [&](const Envelope& envelope) { return is_cut(envelope.from.value(), envelope.to.value()); };
  pass(5);
  CHECK(at(first_leader).resignations.empty());
  pass(5);
  CHECK(at(sick).replica.status().is_leader);
  CHECK(at(first_leader).resignations == std::vector{raft::Resignation::better_voter});
}

TEST_CASE("a successor is not the member that was just sick, unless there is no other") {
  ReportingCluster cluster;
  cluster.hang_follower();
  cluster.hung.clear();
  cluster.pass(3);
  REQUIRE_FALSE(cluster.is_away());
  SUBCASE("at a stop") { CHECK(cluster.successor_at_stop() == cluster.third); }
  SUBCASE("when the leader's disk stalls") {
    cluster.hung = {cluster.first_leader};
    cluster.pass(3);
    CHECK(cluster.leader() == cluster.third);
  }
  SUBCASE("if the other one sends no reports") {
    cluster.silent = cluster.third;
    cluster.pass(3);
    CHECK(cluster.successor_at_stop() == cluster.third);
  }
  SUBCASE("if the other one is down") {
    cluster.is_written = false;
    cluster.crash(cluster.third);
    cluster.pass(2);
    CHECK(cluster.successor_at_stop() == cluster.sick);
  }
  SUBCASE("if the other one lacks entries") {
    cluster.is_written = false;
    cluster.silent = cluster.third;
    cluster.hung = {cluster.third};
    cluster.write(cluster.sick, 1);
    cluster.pass(3);
    CHECK(cluster.successor_at_stop() == cluster.sick);
  }
}

TEST_CASE_FIXTURE(ReportingCluster, "a report shows what the scrub and the link have found") {
  CHECK(at(sick).reports.common.can_lead);
  post(sick, ScrubEnded{true});
  blocked = {{sick, third}};
  is_probing = true;
  pass(1);
  CHECK(!at(sick).reports.common.can_lead);
  CHECK(at(sick).reports.blocked == std::vector{MemberId(third)});
  CHECK(at(sick).reports.common.probed == std::vector{MemberId(first_leader)});
  post(sick, ScrubEnded{false});
  pass(1);
  CHECK(at(sick).reports.common.can_lead);
}

}  // namespace
}  // namespace metastore
