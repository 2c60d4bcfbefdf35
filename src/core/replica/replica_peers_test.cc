#include <doctest/doctest.h>

#include "core/replica/cluster_driver_test.h"

namespace metastore {
namespace {

using testing::Cluster;
using testing::encoded;
using testing::grant;
using testing::put;
using testing::range;
using testing::test_config;

std::optional<etcdserverpb::RangeResponse> read(Cluster& cluster, std::uint64_t n, std::uint64_t id,
                                                const std::string& key) {
  cluster.ask(n, id, kv::Method::range, range(key));
  cluster.run_until([&] { return cluster.answer<etcdserverpb::RangeResponse>(n, id).has_value(); });
  return cluster.answer<etcdserverpb::RangeResponse>(n, id);
}

bool put_at(Cluster& cluster, std::uint64_t n, std::uint64_t id, const std::string& key, const std::string& value) {
  cluster.ask(n, id, kv::Method::put, put(key, value));
  return cluster.run_until([&] { return cluster.answer<etcdserverpb::PutResponse>(n, id).has_value(); });
}

TEST_CASE("an advanced first election ends before the election timeout, and a restart does not disturb its leader") {
  Config config = testing::test_config();
  config.advances_first_election = true;
  Cluster cluster(3, config);
  REQUIRE(cluster.run_until([&] { return cluster.leader() != 0; }, config.election_timeout / 2));
  const std::uint64_t leader = cluster.leader();
  const std::uint64_t follower = cluster.follower();
  cluster.crash(follower);
  cluster.restart(follower);
  cluster.loses = [&](const Envelope& sent) { return sent.from.value() == leader && sent.to.value() == follower; };
  cluster.run(config.election_timeout);
  CHECK(cluster.at(leader).replica.status().is_leader);
}

TEST_CASE("an overloaded leader accepts revocations, also forwarded ones, if it prefers them") {
  for (const bool prefers : {false, true}) {
    Config config = testing::test_config();
    config.limits.proposals_pending_max = 8;
    config.prefers_revocations = prefers;
    Cluster cluster(3, config);
    cluster.begin();
    cluster.run(Duration::seconds(1));
    cluster.loses = [](const Envelope& sent) { return holds_alternative<raft::AppendReply>(sent.message); };
    for (std::uint64_t id = 1; id <= 8; ++id)
      cluster.ask(cluster.leader(), id, kv::Method::put, testing::put("k", "v"));
    for (const std::uint64_t n : {cluster.leader(), cluster.follower()}) {
      cluster.ask(n, 9, kv::Method::put, testing::put("k", "v"));
      cluster.ask(n, 10, kv::Method::lease_revoke, {});
      cluster.run(Duration::milliseconds(10));
      CHECK(cluster.at(n).error(9) == ErrorCode::too_many_requests);
      CHECK(cluster.at(n).has_answered(10) == !prefers);
    }
  }
}

TEST_CASE("a follower that connects again gets the entries that it has missed within a few heartbeats") {
  const Config config = testing::test_config();
  Cluster cluster(3, config);
  cluster.begin();
  const std::uint64_t leader = cluster.leader();
  const std::uint64_t follower = cluster.follower();
  cluster.run(Duration::seconds(1));
  cluster.loses = [follower](const Envelope& sent) { return sent.to == MemberId(follower); };
  // A large entry may be on a slow link, so the leader would wait long for its acknowledgement.
  cluster.ask(leader, 1, kv::Method::put, testing::put("k", std::string(200'000, 'v')));
  REQUIRE(cluster.run_until([&] { return cluster.at(leader).has_answered(1); }));
  cluster.loses = [](const Envelope&) { return false; };
  cluster.post(leader, PeerConnected{MemberId(follower)});
  const Revision revision = cluster.at(leader).replica.status().revision;
  CHECK(cluster.run_until([&] { return cluster.at(follower).replica.status().revision == revision; },
                          config.heartbeat_interval * 3));
}

TEST_CASE("a new leader counts the uncommitted entries of former leaders against its limit") {
  Config config = testing::test_config();
  config.limits.proposals_pending_max = 8;
  Cluster cluster(3, config);
  cluster.begin();
  cluster.run(Duration::seconds(1));
  const LogIndex committed = cluster.at(1).replica.status().commit_index;
  cluster.loses = [](const Envelope& sent) { return holds_alternative<raft::AppendReply>(sent.message); };
  constexpr std::uint64_t terms = 5;
  std::uint64_t id = 0;
  for (std::uint64_t term = 0; term < terms; ++term) {
    REQUIRE(cluster.run_until([&] { return cluster.leader() != 0; }));
    const std::uint64_t leader = cluster.leader();
    for (int i = 0; i < 8; ++i) cluster.ask(leader, ++id, kv::Method::put, put("k", "v"));
    cluster.run(Duration::milliseconds(10));
    // Each term also has the empty entry of its leader.
    CHECK(cluster.at(leader).replica.raft().last_index().value() == committed.value() + 8 + term);
    cluster.crash(leader);
    cluster.restart(leader);
    // These wait for the next leader.
    for (const std::uint64_t n : cluster.up()) cluster.ask(n, ++id, kv::Method::put, put("k", "v"));
  }
  cluster.loses = [](const Envelope&) { return false; };
  cluster.begin();
  cluster.run(Duration::seconds(1));
  CHECK(put_at(cluster, cluster.leader(), ++id, "k", "v"));
}

TEST_CASE("three members elect one leader, publish themselves, and agree on the member list") {
  Cluster cluster(3);
  cluster.begin();
  cluster.run(Duration::seconds(1));
  std::set<std::uint64_t> hashes;
  for (const std::uint64_t n : cluster.up()) {
    const ReplicaStatus status = cluster.at(n).replica.status();
    CHECK(status.leader.value() == cluster.leader());
    CHECK(status.is_leader == (n == cluster.leader()));
    CHECK(status.cluster_version == cluster.at(1).replica.status().cluster_version);
    CHECK_FALSE(status.cluster_version.empty());
    CHECK(status.commit_index == cluster.at(1).replica.status().commit_index);
    hashes.insert(cluster.at(n).replica.hash());
    for (const auto& [id, member] : cluster.at(n).replica.members().all()) {
      CHECK(member.name == "m" + std::to_string(id.value()));
      CHECK(member.client_urls == std::vector<std::string>{"http://c" + std::to_string(id.value())});
    }
    CHECK(cluster.at(n).peers.size() == 3);
  }
  CHECK(hashes.size() == 1);
}

TEST_CASE("a put through a follower is read through every member") {
  Cluster cluster(3);
  cluster.begin();
  std::uint64_t id = 0;
  for (const std::uint64_t n : cluster.up()) {
    REQUIRE(put_at(cluster, n, ++id, "k", "v" + std::to_string(n)));
    for (const std::uint64_t reader : cluster.up()) {
      const auto response = read(cluster, reader, ++id, "k");
      REQUIRE(response.has_value());
      REQUIRE(response->kvs_size() == 1);
      CHECK(response->kvs(0).value() == "v" + std::to_string(n));
      CHECK(response->header().member_id() == reader);
    }
  }
}

TEST_CASE("a forwarded proposal is applied once even if every message arrives twice") {
  Cluster cluster(3);
  cluster.repeats = true;
  cluster.begin();
  const std::uint64_t follower = cluster.follower();
  for (std::uint64_t id = 1; id <= 5; ++id) cluster.ask(follower, id, kv::Method::put, put("k", std::to_string(id)));
  REQUIRE(cluster.run_until([&] { return cluster.answer<etcdserverpb::PutResponse>(follower, 5).has_value(); }));
  const auto response = read(cluster, follower, 9, "k");
  REQUIRE(response.has_value());
  CHECK(response->kvs(0).version() == 5);
}

TEST_CASE("proposals that are lost on their way to the leader are forwarded again and applied once") {
  Cluster cluster(3);
  cluster.begin();
  const std::uint64_t follower = cluster.follower();
  cluster.loses = [](const Envelope& sent) { return holds_alternative<ProposalForward>(sent.message); };
  for (std::uint64_t id = 1; id <= 3; ++id) cluster.ask(follower, id, kv::Method::put, put("k", "v"));
  cluster.run(Duration::milliseconds(10));
  cluster.loses = [](const Envelope&) { return false; };
  SUBCASE("after a while") { cluster.run(Duration::milliseconds(600)); }
  SUBCASE("as soon as the connection is back") {
    cluster.post(follower, PeerConnected{MemberId(cluster.leader())});
    cluster.run(Duration::milliseconds(10));
  }
  for (std::uint64_t id = 1; id <= 3; ++id) CHECK(cluster.answer<etcdserverpb::PutResponse>(follower, id).has_value());
  CHECK(read(cluster, follower, 9, "k")->kvs(0).version() == 3);
}

TEST_CASE("a proposal that a lost leader never received is forwarded to the next leader and applied once") {
  Cluster cluster(3);
  cluster.begin();
  const std::uint64_t leader = cluster.leader();
  const std::uint64_t follower = cluster.follower();
  cluster.isolated.insert(leader);
  cluster.ask(follower, 1, kv::Method::put, put("k", "v"));
  REQUIRE(cluster.run_until([&] { return cluster.answer<etcdserverpb::PutResponse>(follower, 1).has_value(); }));
  CHECK(cluster.leader() != leader);
  cluster.isolated.clear();
  cluster.begin();
  const auto response = read(cluster, leader, 2, "k");
  REQUIRE(response.has_value());
  CHECK(response->kvs(0).version() == 1);
}

TEST_CASE("an uncommitted proposal of a deposed leader is forwarded to the new leader and applied once") {
  Cluster cluster(3);
  cluster.begin();
  const std::uint64_t leader = cluster.leader();
  cluster.isolated.insert(leader);
  cluster.ask(leader, 1, kv::Method::put, put("k", "v"));
  REQUIRE(cluster.run_until([&] { return cluster.leader() != 0 && cluster.leader() != leader; }));
  CHECK_FALSE(cluster.answer<etcdserverpb::PutResponse>(leader, 1).has_value());
  cluster.isolated.clear();
  REQUIRE(cluster.run_until([&] { return cluster.answer<etcdserverpb::PutResponse>(leader, 1).has_value(); }));
  const auto response = read(cluster, leader, 2, "k");
  REQUIRE(response.has_value());
  CHECK(response->kvs(0).version() == 1);
}

TEST_CASE("a partitioned former leader never answers a linearizable read with old data") {
  Cluster cluster(3);
  cluster.begin();
  const std::uint64_t former = cluster.leader();
  REQUIRE(put_at(cluster, former, 1, "k", "old"));
  cluster.isolated.insert(former);
  cluster.ask(former, 2, kv::Method::range, range("k"));
  REQUIRE(cluster.run_until([&] { return cluster.leader() != 0 && cluster.leader() != former; }));
  REQUIRE(put_at(cluster, cluster.leader(), 3, "k", "new"));
  cluster.ask(former, 4, kv::Method::range, range("k"));
  cluster.run(Duration::seconds(10));
  CHECK(cluster.at(former).error(2) == ErrorCode::timeout);
  CHECK(cluster.at(former).error(4) == ErrorCode::timeout);

  // A read whose deadline is after the end of the partition returns the new value.
  cluster.ask(former, 5, kv::Method::range, range("k"));
  cluster.run(Duration::seconds(1));
  cluster.isolated.clear();
  REQUIRE(cluster.run_until([&] { return cluster.answer<etcdserverpb::RangeResponse>(former, 5).has_value(); }));
  CHECK(cluster.answer<etcdserverpb::RangeResponse>(former, 5)->kvs(0).value() == "new");
}

TEST_CASE("a proposal that timed out is not applied when a leader returns") {
  Cluster cluster(3);
  cluster.begin();
  const std::uint64_t leader = cluster.leader();
  const std::uint64_t alone = cluster.follower();
  cluster.isolated.insert(alone);
  // The forwarded proposal is lost. The next one waits for a leader.
  cluster.ask(alone, 1, kv::Method::put, put("k", "v"));
  cluster.run(Duration::seconds(3));
  cluster.ask(alone, 2, kv::Method::put, put("k", "v"));
  cluster.run(Duration::seconds(10));
  CHECK(cluster.at(alone).error(1) == ErrorCode::timeout);
  CHECK(cluster.at(alone).error(2) == ErrorCode::timeout);
  cluster.isolated.clear();
  cluster.begin();
  REQUIRE(cluster.leader() != 0);
  const auto response = read(cluster, leader, 3, "k");
  REQUIRE(response.has_value());
  CHECK(response->kvs_size() == 0);
}

TEST_CASE("the error of a timed-out proposal names the likely cause") {
  Cluster cluster(3);
  cluster.begin();
  const std::uint64_t leader = cluster.leader();
  const std::uint64_t follower = cluster.follower();
  cluster.loses = [](const Envelope& sent) { return holds_alternative<ProposalForward>(sent.message); };
  const auto lose = [&](std::uint64_t id) { cluster.ask(follower, id, kv::Method::put, put("k", "v")); };
  cluster.post(follower, PeerConnected{MemberId(leader)});
  cluster.run(Duration::milliseconds(10));
  lose(1);
  cluster.run(Duration::seconds(8));
  CHECK(cluster.at(follower).error(1) == ErrorCode::timeout);
  lose(2);
  cluster.run(Duration::seconds(3));
  cluster.post(follower, PeerUnreachable{MemberId(leader)});
  cluster.post(follower, PeerConnected{MemberId(leader)});
  cluster.run(Duration::seconds(8));
  CHECK(cluster.at(follower).error(2) == ErrorCode::connection_lost);
  REQUIRE(cluster.leader() == leader);

  // These proposals are made while the former leader is isolated. One member learns the new leader, then is isolated
  // too.
  cluster.isolated.insert(leader);
  std::uint64_t left = 0;
  for (const std::uint64_t n : cluster.up()) cluster.ask(n, 3, kv::Method::put, put("k", "v"));
  REQUIRE(cluster.run_until([&] {
    for (const std::uint64_t n : cluster.up()) {
      const ReplicaStatus status = cluster.at(n).replica.status();
      if (!status.is_leader && status.leader != MemberId() && status.leader != MemberId(leader)) left = n;
    }
    return left != 0;
  }));
  cluster.isolated.insert(left);
  cluster.run(Duration::seconds(8));
  CHECK(cluster.at(left).error(3) == ErrorCode::leader_failed);
}

TEST_CASE("no acknowledged write is lost when members restart one after another") {
  Cluster cluster(3);
  cluster.begin();
  std::uint64_t id = 0;
  for (int round = 0; round < 3; ++round) {
    for (const std::uint64_t n : {1, 2, 3}) {
      ++id;
      REQUIRE(put_at(cluster, cluster.follower(), id, "k" + std::to_string(id), "v"));
      cluster.crash(n);
      REQUIRE(cluster.run_until([&] { return cluster.leader() != 0; }));
      REQUIRE(put_at(cluster, cluster.leader(), 100 + id, "l" + std::to_string(id), "v"));
      cluster.restart(n);
      cluster.begin();
    }
  }
  for (const std::uint64_t n : cluster.up()) {
    for (std::uint64_t i = 1; i <= id; ++i) {
      for (const char* prefix : {"k", "l"}) {
        const auto response =
            read(cluster, n, 1'000 * n + 10 * i + (*prefix == 'k' ? 1 : 2), prefix + std::to_string(i));
        REQUIRE(response.has_value());
        CHECK(response->kvs_size() == 1);
      }
    }
  }
  std::set<std::uint64_t> hashes;
  cluster.run(Duration::seconds(1));
  for (const std::uint64_t n : cluster.up()) hashes.insert(cluster.at(n).replica.hash());
  CHECK(hashes.size() == 1);
}

TEST_CASE("a follower without room raises its own alarm") {
  Config config = test_config();
  config.quota_bytes = 20'000;
  Cluster cluster(3, config);
  cluster.begin();
  const std::uint64_t follower = cluster.follower();
  for (std::uint64_t id = 1; id <= 40; ++id) {
    cluster.ask(follower, id, kv::Method::put, put("k" + std::to_string(id), std::string(1'000, 'v')));
    cluster.run(Duration::milliseconds(50));
  }
  CHECK(cluster.at(follower).error(40) == ErrorCode::no_space);
  for (const std::uint64_t n : cluster.up()) {
    bool has_alarm_of_follower = false;
    for (const kv::Alarm& alarm : cluster.at(n).replica.status().alarms) {
      has_alarm_of_follower = has_alarm_of_follower || alarm.member == MemberId(follower);
    }
    CHECK(has_alarm_of_follower);
  }
}

/// Three members with a leader, and lease 77, which was granted through a follower.
struct LeasedCluster : Cluster {
  explicit LeasedCluster(std::int64_t ttl) : Cluster(3) {
    begin();
    ask(follower(), 1, kv::Method::lease_grant, grant(77, ttl));
    run(Duration::milliseconds(100));
    REQUIRE(answer<etcdserverpb::LeaseGrantResponse>(follower(), 1).has_value());
  }
};

TEST_CASE("only the leader counts leases down, and they end on all members") {
  LeasedCluster cluster(2);
  cluster.run(Duration::seconds(1));
  for (const std::uint64_t n : cluster.up()) CHECK(cluster.at(n).replica.metrics().leases.granted == 1);
  cluster.run(Duration::seconds(4));
  for (const std::uint64_t n : cluster.up()) CHECK(cluster.at(n).replica.metrics().leases.revoked == 1);
}

TEST_CASE("a follower serves keep-alives and the remaining time of a lease") {
  LeasedCluster cluster(4);
  const std::uint64_t follower = cluster.follower();
  const RequestId stream(2);
  cluster.post(follower, StreamOpened{.id = stream, .method = kv::Method::lease_keep_alive});
  etcdserverpb::LeaseKeepAliveRequest keep_alive;
  keep_alive.set_id(77);
  std::size_t answers = 0;
  for (int second = 0; second < 20; ++second) {
    cluster.post(follower, StreamRequest{stream, encoded(keep_alive)});
    cluster.run(Duration::seconds(1));
    for (const auto& response : cluster.at(follower).received<etcdserverpb::LeaseKeepAliveResponse>(stream)) {
      CHECK(response.id() == 77);
      CHECK(response.ttl() == 4);
      CHECK(response.header().member_id() == follower);
      ++answers;
    }
  }
  CHECK(answers == 20);
  etcdserverpb::LeaseTimeToLiveRequest question;
  question.set_id(77);
  cluster.ask(follower, 3, kv::Method::lease_time_to_live, encoded(question));
  cluster.run(Duration::milliseconds(100));
  const auto left = cluster.answer<etcdserverpb::LeaseTimeToLiveResponse>(follower, 3);
  REQUIRE(left.has_value());
  CHECK(left->grantedttl() == 4);
  CHECK(left->ttl() == 3);
  CHECK(left->header().member_id() == follower);
  cluster.run(Duration::seconds(6));
  CHECK(cluster.at(follower).replica.metrics().leases.revoked == 1);
}

TEST_CASE("a follower tells the keys of a lease that are too many for a message of the leader") {
  Config config = testing::test_config();
  config.limits.peer_frame_bytes_max = 1'000;
  Cluster cluster(3, config);
  cluster.begin();
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_id(7);
  grant.set_ttl(100);
  cluster.ask(cluster.leader(), 1, kv::Method::lease_grant, testing::encoded(grant));
  etcdserverpb::PutRequest leased;
  leased.set_key(std::string(1'000, 'k'));
  leased.set_lease(7);
  cluster.ask(cluster.leader(), 2, kv::Method::put, testing::encoded(leased));
  cluster.run(Duration::milliseconds(10));
  cluster.loses = [](const Envelope& sent) {
    return holds_alternative<LeaderReply>(sent.message) && get_as<LeaderReply>(sent.message).message.size() > 1'000;
  };
  etcdserverpb::LeaseTimeToLiveRequest ask;
  ask.set_id(7);
  ask.set_keys(true);
  cluster.ask(cluster.follower(), 3, kv::Method::lease_time_to_live, testing::encoded(ask));
  cluster.run(Duration::milliseconds(10));
  const auto told = cluster.answer<etcdserverpb::LeaseTimeToLiveResponse>(cluster.follower(), 3).value();
  CHECK(told.ttl() == 99);
  CHECK(told.grantedttl() == 100);
  REQUIRE(told.keys_size() == 1);
  CHECK(told.keys(0) == leased.key());
}

TEST_CASE("a keep-alive that a lost leader did not answer is answered by the next leader") {
  LeasedCluster cluster(30);
  const std::uint64_t leader = cluster.leader();
  const std::uint64_t follower = cluster.follower();
  for (const std::uint64_t n : {leader, follower}) {
    cluster.post(n, StreamOpened{.id = RequestId(2), .method = kv::Method::lease_keep_alive});
  }
  etcdserverpb::LeaseKeepAliveRequest keep_alive;
  keep_alive.set_id(77);
  cluster.isolated.insert(leader);
  for (const std::uint64_t n : {leader, follower}) cluster.post(n, StreamRequest{RequestId(2), encoded(keep_alive)});
  cluster.run(Duration::seconds(4));
  CHECK(cluster.at(follower).received<etcdserverpb::LeaseKeepAliveResponse>(RequestId(2)).size() == 1);
  CHECK(cluster.at(leader).received<etcdserverpb::LeaseKeepAliveResponse>(RequestId(2)).empty());
  cluster.isolated.clear();
  cluster.run(Duration::seconds(2));
  CHECK(cluster.at(leader).received<etcdserverpb::LeaseKeepAliveResponse>(RequestId(2)).size() == 1);
}

TEST_CASE("a keep-alive that comes to the leader again, long after it was answered, keeps nothing alive") {
  LeasedCluster cluster(4);
  const MemberId leader(cluster.leader());
  const MemberId follower(cluster.follower());
  etcdserverpb::LeaseKeepAliveRequest keep_alive;
  keep_alive.set_id(77);
  const LeaderCall call{.term = cluster.at(leader.value()).replica.status().term,
                        .id = 1'000,
                        .method = Bytes::copy_of(kv::name(kv::Method::lease_keep_alive)),
                        .message = encoded(keep_alive)};
  cluster.post(leader.value(), Envelope{follower, leader, call});
  cluster.run(Duration::seconds(3));
  const auto leases = [&] { return cluster.at(leader.value()).replica.metrics().leases; };
  CHECK(leases().renewed == 1);
  cluster.post(leader.value(), Envelope{follower, leader, call});
  cluster.run(Duration::seconds(2));
  CHECK(leases().renewed == 1);
  CHECK(leases().revoked == 1);
}

TEST_CASE("a late response of the leader shortens a renewal, but not the remaining time of a lease") {
  LeasedCluster cluster(30);
  const std::uint64_t follower = cluster.follower();
  std::vector<Envelope> calls;
  cluster.loses = [&](const Envelope& envelope) {
    if (holds_alternative<LeaderCall>(envelope.message)) calls.push_back(envelope);
    return holds_alternative<LeaderCall>(envelope.message);
  };
  const auto deliver_late = [&] {
    cluster.run(Duration::milliseconds(3'500));
    cluster.post(cluster.leader(), std::exchange(calls, {}).front());
    cluster.run(Duration::milliseconds(100));
  };
  etcdserverpb::LeaseTimeToLiveRequest question;
  question.set_id(77);
  cluster.ask(follower, 2, kv::Method::lease_time_to_live, encoded(question));
  deliver_late();
  CHECK(cluster.answer<etcdserverpb::LeaseTimeToLiveResponse>(follower, 2).value().ttl() == 26);
  cluster.post(follower, StreamOpened{.id = RequestId(3), .method = kv::Method::lease_keep_alive});
  cluster.post(follower, StreamRequest{RequestId(3), kv::encode_keep_alive(LeaseId(77))});
  deliver_late();
  CHECK(cluster.at(follower).received<etcdserverpb::LeaseKeepAliveResponse>(RequestId(3)).at(0).ttl() == 27);
}

TEST_CASE("a follower accepts a late response of a leader that it has lost meanwhile") {
  LeasedCluster cluster(30);
  const std::uint64_t follower = cluster.follower();
  cluster.run(Duration::milliseconds(500));
  std::vector<Envelope> delayed;
  cluster.loses = [&](const Envelope& envelope) {
    if (envelope.to == MemberId(follower) && holds_alternative<LeaderReply>(envelope.message))
      delayed.push_back(envelope);
    return envelope.to == MemberId(follower);
  };
  cluster.run(Duration::milliseconds(700));
  cluster.post(follower, StreamOpened{.id = RequestId(2), .method = kv::Method::lease_keep_alive});
  cluster.post(follower, StreamRequest{RequestId(2), kv::encode_keep_alive(LeaseId(77))});
  cluster.run(Duration::milliseconds(3'500));
  REQUIRE(cluster.at(follower).replica.status().leader == MemberId());
  cluster.post(follower, delayed.at(0));
  cluster.run(Duration::milliseconds(100));
  CHECK(cluster.at(follower).received<etcdserverpb::LeaseKeepAliveResponse>(RequestId(2)).at(0).ttl() == 27);
}

Bytes move_to(std::uint64_t target) {
  etcdserverpb::MoveLeaderRequest request;
  request.set_targetid(target);
  return encoded(request);
}

TEST_CASE("leadership moves to the requested member, and no request under way fails") {
  Cluster cluster(3);
  cluster.begin();
  const std::uint64_t leader = cluster.leader();
  const std::uint64_t target = cluster.follower();
  cluster.ask(target, 1, kv::Method::move_leader, move_to(target));
  cluster.ask(leader, 2, kv::Method::move_leader, move_to(99));
  cluster.ask(leader, 3, kv::Method::move_leader, move_to(leader));
  cluster.run(Duration::milliseconds(10));
  CHECK(cluster.at(target).error(1) == ErrorCode::not_leader);
  CHECK(cluster.at(leader).error(2) == ErrorCode::bad_leader_transferee);
  CHECK(cluster.answer<etcdserverpb::MoveLeaderResponse>(leader, 3).has_value());
  CHECK(cluster.leader() == leader);

  for (const std::uint64_t n : cluster.up()) cluster.ask(n, 4, kv::Method::put, put("k" + std::to_string(n), "v"));
  cluster.ask(leader, 5, kv::Method::move_leader, move_to(target));
  for (const std::uint64_t n : cluster.up()) cluster.ask(n, 6, kv::Method::put, put("l" + std::to_string(n), "v"));
  const Instant before = cluster.now();
  REQUIRE(cluster.run_until([&] {
    return cluster.answer<etcdserverpb::MoveLeaderResponse>(leader, 5).has_value() && cluster.leader() == target;
  }));
  cluster.run(Duration::milliseconds(300));
  for (const std::uint64_t n : cluster.up()) {
    CHECK(cluster.answer<etcdserverpb::PutResponse>(n, 4).has_value());
    CHECK(cluster.answer<etcdserverpb::PutResponse>(n, 6).has_value());
  }
  CHECK(cluster.now() - before < Duration::milliseconds(500));
}

TEST_CASE("a member that is elected during its shutdown transfers leadership to one that runs on") {
  for (const bool has_exited : {false, true}) {
    Cluster cluster(5);
    cluster.begin();
    cluster.run(Duration::seconds(1));
    const std::uint64_t first = cluster.leader();
    const std::uint64_t second = cluster.follower();
    for (const std::uint64_t n : {first, second}) cluster.post(n, Stopping{});
    REQUIRE(cluster.run_until([&] { return cluster.at(second).replica.raft().role() == raft::Role::candidate; }));
    CHECK(cluster.at(second).replica.is_resigning());
    if (has_exited) cluster.crash(first);
    cluster.run(Duration::milliseconds(300));
    CHECK_FALSE(std::set<std::uint64_t>{0, first, second}.contains(cluster.leader()));
    CHECK_FALSE(cluster.at(second).replica.is_resigning());
  }
}

TEST_CASE("a stopping leader transfers leadership first") {
  Cluster cluster(3);
  cluster.begin();
  const std::uint64_t leader = cluster.leader();
  const std::uint64_t follower = cluster.follower();
  const Term term = cluster.at(leader).replica.status().term;
  for (const std::uint64_t n : {leader, follower})
    cluster.ask(n, 1, kv::Method::put, put("k" + std::to_string(n), "v"));
  cluster.post(leader, Stopping{});
  cluster.ask(leader, 2, kv::Method::put, put("late", "v"));
  const Instant before = cluster.now();
  REQUIRE(cluster.run_until([&] { return cluster.leader() != 0 && cluster.leader() != leader; }));
  CHECK(cluster.now() - before < Duration::milliseconds(500));
  cluster.run(Duration::milliseconds(300));
  CHECK(cluster.at(follower).replica.status().term == term.next());
  CHECK_FALSE(cluster.at(leader).replica.status().is_handing_over);
  CHECK(cluster.answer<etcdserverpb::PutResponse>(leader, 1).has_value());
  CHECK(cluster.answer<etcdserverpb::PutResponse>(follower, 1).has_value());
  CHECK(cluster.answer<etcdserverpb::PutResponse>(leader, 2).has_value());
}

}  // namespace
}  // namespace metastore
