#include <doctest/doctest.h>

#include <set>

#include "core/kv/command.h"
#include "core/replica/cluster_driver_test.h"

namespace metastore {
namespace {

using testing::Cluster;
using testing::encoded;
using testing::grant;
using testing::put;
using testing::test_config;

constexpr std::uint64_t entries_between = 20;

Config often(std::uint64_t entries = entries_between) {
  Config config = test_config();
  config.limits.state_hash_entries = entries;
  return config;
}

/// A client that sends one put after another and waits for each reply.
struct Writer {
  Cluster& cluster;
  std::uint64_t last = 0;

  bool put_next() {
    REQUIRE(cluster.run_until([&] { return cluster.leader() != 0; }));
    const std::uint64_t n = cluster.leader();
    ++last;
    cluster.ask(n, last, kv::Method::put, put("k" + std::to_string(last), "v"));
    REQUIRE(cluster.run_until([&] {
      return cluster.answer<etcdserverpb::PutResponse>(n, last).has_value() || cluster.at(n).error(last).has_value();
    }));
    return !cluster.at(n).error(last).has_value();
  }
  void put_some(int count) {
    for (int i = 0; i < count; ++i) REQUIRE(put_next());
  }
};

/// Replaces the first put of `key` on the disk of member `n` by an empty entry.
void drop_put(Cluster& cluster, std::uint64_t n, const std::string& key) {
  for (raft::Entry& entry : cluster.disk(n).log.entries) {
    if (entry.data.empty() || entry.type != raft::EntryType::normal) continue;
    const auto command = kv::decode_command(entry.data.view());
    const auto* request = get_if<kv::PutRequest>(&command.value().body);
    if (request == nullptr || request->key != key) continue;
    entry.data = Bytes();
    return;
  }
  FAIL("no such put");
}

std::set<std::uint64_t> corrupt(Cluster& cluster, std::uint64_t n) {
  std::set<std::uint64_t> members;
  for (const kv::Alarm& alarm : cluster.at(n).replica.status().alarms) {
    CHECK(alarm.type == kv::AlarmType::corrupt);
    members.insert(alarm.member.value());
  }
  return members;
}

/// Restarts member `n` as if it came from etcd 3.4, with its own hash of a password, note of a lease and removed id.
void convert(Cluster& cluster, std::uint64_t n) {
  cluster.crash(n);
  Image& image = cluster.disk(n).image.value();
  image.applier->accounts().restore("ann", auth::User{"salted by " + std::to_string(n)});
  image.applier->accounts().restore(false, 2 + n);
  image.applier->lessor().note({LeaseId(5), static_cast<std::int64_t>(100 * n)}, Instant());
  image.members.restore_removed(MemberId(100 + n));
  image.members.restore_provisional();
  cluster.restart(n);
}

TEST_CASE("converted members take the users of their leader before they compare hashes") {
  for (const bool converts_all : {true, false}) {
    Cluster cluster(3, often(3));
    cluster.begin();
    cluster.ask(cluster.leader(), 1'000, kv::Method::lease_grant, kv::with_lease("", LeaseId(5), 3'600));
    Writer writer{cluster};
    writer.put_some(5);
    cluster.run(Duration::seconds(1));
    const std::uint64_t follower = cluster.follower();
    for (const std::uint64_t n : cluster.up()) {
      if (converts_all || n == follower) convert(cluster, n);
    }
    cluster.begin();
    writer.put_some(20);
    cluster.run(Duration::seconds(3));
    const std::uint64_t leader = cluster.leader();
    for (const std::uint64_t n : cluster.up()) {
      CHECK(corrupt(cluster, n).empty());
      CHECK(cluster.at(n).replica.compared_hash().has_value());
      CHECK(cluster.at(n).replica.accounts().users().size() == (converts_all ? 1 : 0));
      CHECK(cluster.at(n).replica.hash() == cluster.at(leader).replica.hash());
      CHECK(!cluster.at(n).replica.members().is_provisional());
    }
  }
}

TEST_CASE("a converted member gets its baseline although a lease checkpoint is always due") {
  Config config = often(3);
  config.limits.lease_checkpoint_ms = 1'000;
  config.limits.lease_checkpoints_a_step = 1;
  Cluster cluster(3, config);
  cluster.begin();
  const std::uint64_t leader = cluster.leader();
  const std::uint64_t follower = cluster.follower();
  for (int id = 1; id <= 20; ++id) cluster.ask(leader, 1'000 + id, kv::Method::lease_grant, grant(id, 3'600));
  cluster.run(Duration::seconds(1));
  const auto applied = [&] { return cluster.at(leader).replica.status().applied_index; };
  const auto write_slowly = [&] {
    for (int write = 0; write < 10; ++write) {
      cluster.hung = {1, 2, 3};
      cluster.run(Duration::milliseconds(300));
      cluster.hung.clear();
      cluster.run_until([&, before = applied()] { return applied() > before; });
    }
  };
  write_slowly();
  convert(cluster, follower);
  write_slowly();
  CHECK_FALSE(cluster.at(follower).replica.members().is_provisional());
}

TEST_CASE("a member that lost one put gets the alarm CORRUPT within one interval of hash points") {
  Cluster cluster(3, often());
  cluster.begin();
  Writer writer{cluster};
  writer.put_some(30);
  const std::uint64_t damaged = cluster.follower();
  cluster.crash(damaged);
  drop_put(cluster, damaged, "k7");
  cluster.restart(damaged);
  cluster.begin();
  const LogIndex before = cluster.at(1).replica.status().commit_index;
  while (writer.put_next()) {
    REQUIRE(cluster.at(1).replica.status().commit_index.value() < before.value() + 2 * entries_between);
    cluster.run(Duration::milliseconds(10));
  }
  cluster.run(Duration::seconds(1));
  for (const std::uint64_t n : cluster.up()) CHECK(corrupt(cluster, n) == std::set<std::uint64_t>{damaged});
  // The five extra entries include the marked point and the alarm.
  CHECK(cluster.at(1).replica.status().commit_index.value() <= before.value() + entries_between + 5);
  CHECK(cluster.at(cluster.leader()).error(writer.last) == ErrorCode::corrupt);
}

/// Restarts a follower without one of its puts, and returns it.
std::uint64_t damage_a_follower(Cluster& cluster) {
  cluster.begin();
  Writer{cluster}.put_some(10);
  const std::uint64_t damaged = cluster.follower();
  cluster.crash(damaged);
  drop_put(cluster, damaged, "k7");
  cluster.restart(damaged);
  cluster.run(Duration::seconds(2));
  return damaged;
}

TEST_CASE("a periodic check finds a corrupt member of an idle cluster") {
  Config config = often(0);
  config.corruption_checks.interval = Duration::seconds(10);
  Cluster cluster(3, config);
  const std::uint64_t damaged = damage_a_follower(cluster);
  CHECK(corrupt(cluster, 1).empty());
  cluster.run(Duration::seconds(10));
  CHECK(corrupt(cluster, 1) == std::set<std::uint64_t>{damaged});
}

TEST_CASE("a periodic check finds a bit that has flipped in memory, and is not misled by writes and compactions") {
  Config config = test_config();
  config.corruption_checks.interval = Duration::seconds(1);
  config.limits.range_keys_a_step = 1;
  for (const std::size_t size : {10, 5'000}) {
    testing::Driver driver(config);
    driver.lead();
    std::uint64_t id = 0;
    const auto run = [&](kv::Method method, Bytes message) {
      driver.now = driver.now + Duration::milliseconds(100);
      driver.turn({driver.request(++id, method, std::move(message))});
      driver.settle();
    };
    run(kv::Method::put, put("victim", std::string(size, 'v')));
    for (int i = 0; i < 60; ++i) {
      run(kv::Method::put, put(std::to_string(i % 4), std::to_string(i)));
      etcdserverpb::CompactionRequest compaction;
      compaction.set_revision(driver.replica.store().current_revision().value());
      if (i % 11 == 0) run(kv::Method::compact, encoded(compaction));
    }
    CHECK_FALSE(driver.is_corrupt);

    driver.checks_invariants = false;
    const mvcc::Store& store = driver.replica.store();
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast)
    const_cast<char&>(store.get("victim", store.current_revision()).value().back()) ^= 1;
    for (int i = 0; i < 30; ++i) run(kv::Method::range, testing::range("0"));
    CHECK(driver.is_corrupt);
  }
}

TEST_CASE("a check after a compaction finds a corrupt member") {
  Config config = often(0);
  config.corruption_checks.compaction_interval = Duration::seconds(1);
  Cluster cluster(3, config);
  const std::uint64_t damaged = damage_a_follower(cluster);
  CHECK(corrupt(cluster, 1).empty());
  etcdserverpb::CompactionRequest compaction;
  compaction.set_revision(3);
  cluster.ask(cluster.leader(), 1'000, kv::Method::compact, encoded(compaction));
  cluster.run(Duration::seconds(2));
  CHECK(corrupt(cluster, 1) == std::set<std::uint64_t>{damaged});
}

Config checking_at_start() {
  Config config = often(0);
  config.corruption_checks.at_start = true;
  return config;
}

/// The members that accept clients and serve keys.
std::set<std::uint64_t> serving(Cluster& cluster) {
  std::set<std::uint64_t> members;
  for (const std::uint64_t n : cluster.up()) {
    if (cluster.at(n).serves && !cluster.at(n).replica.differs()) members.insert(n);
  }
  return members;
}

std::optional<ErrorCode> error_of(Cluster& cluster, std::uint64_t n, kv::Method method, Bytes request) {
  const std::uint64_t id = 1'000 + cluster.at(n).replies.size();
  cluster.ask(n, id, method, std::move(request));
  REQUIRE(cluster.run_until([&] { return cluster.at(n).has_answered(id); }));
  return cluster.at(n).error(id);
}

/// Stops all members after some puts. Member 3 loses one of them.
void damage_stopped_cluster(Cluster& cluster) {
  cluster.begin();
  Writer{cluster}.put_some(10);
  cluster.run(Duration::milliseconds(200));
  for (const std::uint64_t n : cluster.up()) cluster.crash(n);
  drop_put(cluster, 3, "k7");
}

TEST_CASE("a member that is outvoted at its start serves status but no keys, never leads, and raises no alarm") {
  Config config = checking_at_start();
  config.limits.state_hash_entries = entries_between;
  Cluster cluster(3, config);
  const std::uint64_t damaged = damage_a_follower(cluster);
  Writer{cluster, 100}.put_some(3 * entries_between);
  CHECK(serving(cluster).size() == 2);
  CHECK(corrupt(cluster, cluster.leader()).empty());
  CHECK(error_of(cluster, damaged, kv::Method::range, testing::range("k1", true)) == ErrorCode::differs);
  CHECK(error_of(cluster, damaged, kv::Method::put, put("k1", "v")) == ErrorCode::not_executed);
  CHECK(!error_of(cluster, damaged, kv::Method::status, {}));
  CHECK(!cluster.at(damaged).is_corrupt);
  etcdserverpb::MoveLeaderRequest request;
  request.set_targetid(damaged);
  CHECK(error_of(cluster, cluster.leader(), kv::Method::move_leader, encoded(request)) == ErrorCode::transfer_timeout);
  cluster.crash(cluster.leader());
  CHECK(!cluster.run_until([&] { return cluster.at(damaged).replica.status().is_leader; }));
  CHECK(!error_of(cluster, cluster.leader(), kv::Method::put, put("k1", "v")));
}

TEST_CASE("members that differ at their start serve nothing until a majority decides, whichever leads") {
  for (const std::uint64_t first : {1, 3}) {
    Cluster cluster(3, checking_at_start());
    damage_stopped_cluster(cluster);
    cluster.config(first).advances_first_election = true;
    for (const std::uint64_t n : {1, 3}) cluster.restart(n);
    cluster.run(Duration::seconds(30));
    CHECK(cluster.leader() == first);
    CHECK(serving(cluster).empty());
    CHECK((cluster.at(1).serves && !cluster.at(1).is_corrupt && !cluster.at(3).is_corrupt));
    const LogIndex last = cluster.at(1).replica.raft().last_index();
    cluster.run(Duration::seconds(300));
    CHECK(cluster.at(1).replica.raft().last_index().value() - last.value() < 10);
    cluster.restart(2);
    cluster.run(Duration::seconds(3));
    CHECK(serving(cluster) == std::set<std::uint64_t>{1, 2});
    CHECK(!error_of(cluster, 1, kv::Method::put, put("k1", "v")));
    CHECK(cluster.leader() != 3);
  }
}

TEST_CASE("one of two members that differ serves once the other is removed, whichever leads") {
  for (const std::uint64_t first : {1, 2}) {
    Config config = checking_at_start();
    config.data_id = DataId(1);
    Cluster cluster(2, config);
    cluster.begin();
    Writer{cluster}.put_some(10);
    cluster.run(Duration::milliseconds(200));
    for (const std::uint64_t n : {1, 2}) cluster.crash(n);
    drop_put(cluster, 2, "k7");
    cluster.config(first).advances_first_election = true;
    for (const std::uint64_t n : {1, 2}) cluster.restart(n);
    for (const std::uint64_t n : {1, 2}) cluster.post(n, PeerConnected{MemberId(3 - n)});
    cluster.run(Duration::seconds(10));
    CHECK(serving(cluster).empty());
    CHECK(cluster.leader() == first);
    etcdserverpb::MemberRemoveRequest request;
    request.set_id(2);
    CHECK(!error_of(cluster, 1, kv::Method::member_remove, encoded(request)));
    cluster.run(Duration::seconds(3));
    CHECK(!error_of(cluster, 1, kv::Method::range, testing::range("k7")));
  }
}

TEST_CASE("a start beside healthy peers waits for no timer, and a member without a verdict never serves") {
  Cluster cluster(5, checking_at_start());
  cluster.run(Duration::seconds(3));
  const std::uint64_t n = cluster.follower();
  for (const bool loses_hashes : {false, true}) {
    cluster.crash(n);
    cluster.loses = [&](const Envelope& one) { return loses_hashes && holds_alternative<StateHash>(one.message); };
    cluster.restart(n);
    REQUIRE(cluster.run_until([&] { return cluster.at(n).replica.status().leader != MemberId(); }));
    cluster.run(loses_hashes ? Duration::seconds(30) : Duration::microseconds(1));
    CHECK(cluster.at(n).serves == !loses_hashes);
  }
}

TEST_CASE("a member that is outvoted while it serves ends its watches") {
  Cluster cluster(3, often());
  const std::uint64_t damaged = damage_a_follower(cluster);
  cluster.post(damaged, StreamOpened{RequestId(5'000), kv::Method::watch});
  for (Writer writer{cluster, 100}; writer.put_next();) REQUIRE(writer.last < 200);
  cluster.run(Duration::milliseconds(1));
  CHECK(serving(cluster).size() == 2);
  CHECK(cluster.at(damaged).stream_ends == std::vector<StreamEnd>{{RequestId(5'000), ErrorCode::stopped}});
}

TEST_CASE("a corrupt leader raises the alarm for itself, and steps down") {
  Cluster cluster(3, often());
  cluster.begin();
  Writer writer{cluster};
  writer.put_some(10);
  const std::uint64_t damaged = cluster.leader();
  cluster.crash(damaged);
  drop_put(cluster, damaged, "k7");
  REQUIRE(cluster.run_until([&] { return cluster.leader() != 0; }));
  cluster.restart(damaged);
  cluster.begin();
  etcdserverpb::MoveLeaderRequest request;
  request.set_targetid(damaged);
  cluster.ask(cluster.leader(), 1'000, kv::Method::move_leader, encoded(request));
  REQUIRE(cluster.run_until([&] { return cluster.leader() == damaged; }));
  while (writer.put_next()) {
    REQUIRE(writer.last < 100);
    cluster.run(Duration::milliseconds(10));
  }
  CHECK(corrupt(cluster, damaged) == std::set<std::uint64_t>{damaged});
  CHECK(!cluster.at(damaged).replica.status().is_leader);
}

TEST_CASE("if all members differ, all of them get the alarm") {
  Cluster cluster(3, often());
  cluster.begin();
  Writer writer{cluster};
  writer.put_some(10);
  for (const std::uint64_t n : {1, 2}) {
    cluster.crash(n);
    drop_put(cluster, n, "k" + std::to_string(n));
    cluster.restart(n);
  }
  cluster.begin();
  while (writer.put_next()) {
    REQUIRE(writer.last < 100);
    cluster.run(Duration::milliseconds(10));
  }
  cluster.run(Duration::seconds(1));
  for (const std::uint64_t n : cluster.up()) CHECK(corrupt(cluster, n) == std::set<std::uint64_t>{1, 2, 3});
  cluster.run(Duration::seconds(1));
  CHECK(serving(cluster).empty());
}

TEST_CASE("with --auto-rejoin, only a member that a majority outvotes stops") {
  Config config = often();
  config.replaces_members = true;
  for (const std::set<std::uint64_t>& damaged : {std::set<std::uint64_t>{1}, {2}, {1, 2}}) {
    Cluster cluster(3, config);
    cluster.begin();
    Writer writer{cluster};
    writer.put_some(10);
    for (const std::uint64_t n : damaged) {
      cluster.crash(n);
      drop_put(cluster, n, "k" + std::to_string(n));
      cluster.restart(n);
    }
    cluster.begin();
    while (writer.put_next()) REQUIRE(writer.last < 100);
    cluster.run(Duration::seconds(20));
    for (const std::uint64_t n : cluster.up()) CHECK(cluster.at(n).is_corrupt == (damaged == std::set{n}));
  }
}

TEST_CASE("with --auto-rejoin, an alarm that a client has raised stops no member") {
  Config config = often();
  config.replaces_members = true;
  Cluster cluster(3, config);
  cluster.begin();
  etcdserverpb::AlarmRequest request;
  request.set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  request.set_alarm(etcdserverpb::CORRUPT);
  request.set_memberid(2);
  cluster.ask(1, 1, kv::Method::alarm, encoded(request));
  cluster.run(Duration::seconds(20));
  CHECK(corrupt(cluster, 2) == std::set<std::uint64_t>{2});
  CHECK(!cluster.at(2).is_corrupt);
  CHECK(serving(cluster).size() == 3);
}

TEST_CASE("two members that differ wait for the third one's hash, up to a timeout") {
  Cluster cluster(3, often());
  cluster.begin();
  Writer writer{cluster};
  writer.put_some(10);
  cluster.crash(2);
  drop_put(cluster, 2, "k2");
  cluster.restart(2);
  cluster.crash(3);
  cluster.begin();
  writer.put_some(50);
  cluster.run(Duration::seconds(6));
  CHECK(corrupt(cluster, 1).empty());
  cluster.run(Duration::seconds(2));
  CHECK(corrupt(cluster, 1) == std::set<std::uint64_t>{1, 2});
}

TEST_CASE("members with equal state never raise the alarm, despite leases, compactions and restarts") {
  Cluster cluster(3, often(1));
  cluster.begin();
  Writer writer{cluster};
  for (std::uint64_t round = 1; round <= 6; ++round) {
    writer.put_some(5);
    const std::uint64_t n = cluster.follower();
    cluster.ask(n, 1'000 + round, kv::Method::lease_grant, grant(static_cast<std::int64_t>(round), 2 * round));
    etcdserverpb::CompactionRequest compaction;
    compaction.set_revision(static_cast<std::int64_t>(5 * round));
    cluster.ask(n, 2'000 + round, kv::Method::compact, encoded(compaction));
    cluster.run(Duration::seconds(1));
    const std::uint64_t restarted = round % 3 + 1;
    cluster.crash(restarted);
    cluster.restart(restarted);
    cluster.begin();
  }
  cluster.run(Duration::seconds(20));
  for (const std::uint64_t n : cluster.up()) CHECK(corrupt(cluster, n).empty());
}

TEST_CASE("hash points are added at the configured interval, and none without writes") {
  for (const std::uint64_t entries : {std::uint64_t{0}, std::uint64_t{1}, std::uint64_t{2}, entries_between}) {
    CAPTURE(entries);
    Cluster cluster(3, often(entries));
    cluster.begin();
    Writer writer{cluster};
    writer.put_some(2 * entries_between);
    cluster.run(Duration::seconds(1));
    const LogIndex end = cluster.at(1).replica.status().commit_index;
    cluster.run(Duration::seconds(10));
    CHECK(cluster.at(1).replica.status().commit_index == end);
    const std::uint64_t others = end.value() - writer.last;
    // The other entries are configuration changes, the start of the term, the publications and the cluster version.
    CHECK(others <= 8 + (entries == 0 ? 0 : end.value() / entries));
    if (entries > 0) CHECK(others >= end.value() / entries / 2 + 4);
  }
}

}  // namespace
}  // namespace metastore
