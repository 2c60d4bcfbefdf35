#include <doctest/doctest.h>

#include <string>

#include "core/replica/cluster_driver_test.h"

namespace metastore::rewrites_test {
namespace {

using testing::Driver;

constexpr std::uint64_t value_bytes = 1'000'000;

Config with_memory(std::uint64_t mebibytes) {
  Config config = testing::test_config();
  config.limits = limits_for_memory(mebibytes << 20);
  return config;
}

std::string key_of(int key) { return "key" + std::to_string(key); }

Bytes rewrite(int keys, int first = 0) {
  etcdserverpb::TxnRequest txn;
  for (int key = first; key < first + keys; ++key) {
    etcdserverpb::PutRequest& put = *txn.add_success()->mutable_request_put();
    put.set_key(key_of(key));
    put.set_ignore_value(true);
  }
  return testing::encoded(txn);
}

/// A leader with twenty large values. A checkpoint has all of them.
struct Stored : Driver {
  explicit Stored(std::uint64_t mebibytes) : Driver(with_memory(mebibytes)) {
    lead();
    for (int key = 0; key < 20; ++key) {
      turn({request(100 + key, kv::Method::put, testing::put(key_of(key), std::string(value_bytes, 'v')))});
      settle();
    }
    now = now + Duration::seconds(1);
    settle();
  }
  void begin_rewrites(std::uint64_t count) {
    std::vector<Event> requests;
    for (std::uint64_t i = 0; i < count; ++i) requests.emplace_back(request(1'000 + i, kv::Method::txn, rewrite(1)));
    turn(std::move(requests));
  }
};

/// Runs the replica while its engine writes nothing.
void run_without_engine(Driver& driver, bool writes_log) {
  for (int i = 0; i < 200; ++i) {
    std::vector<Event> events;
    if (writes_log && std::exchange(driver.written, driver.log.size()) < driver.log.size())
      events.emplace_back(LogWritten{driver.log.back().id});
    for (; !driver.fetches.empty(); driver.fetches.pop_front())
      events.emplace_back(driver.take(driver.fetches.front()));
    driver.turn(std::move(events));
  }
}

TEST_CASE("rewrites wait for the engine before their proposal, and delay no other write") {
  Stored leader(64);
  leader.begin_rewrites(60);
  run_without_engine(leader, true);
  CHECK(leader.replica.memory().charged(Use::log) < 2 * 15 * value_bytes);
  CHECK(leader.wake_at > leader.now);
  leader.turn({leader.request(1, kv::Method::put, testing::put("other", "v"))});
  run_without_engine(leader, true);
  CHECK(leader.answer<etcdserverpb::PutResponse>(1).has_value());
  CHECK(!leader.has_answered(1'059));
  leader.settle();
  for (std::uint64_t i = 0; i < 60; ++i) CHECK(leader.answer<etcdserverpb::TxnResponse>(1'000 + i).has_value());
}

TEST_CASE("a rewrite that can never fit is refused, and a smaller one is not") {
  Stored leader(64);
  leader.turn({leader.request(1, kv::Method::txn, rewrite(20)), leader.request(2, kv::Method::txn, rewrite(10))});
  leader.settle();
  CHECK(leader.error(1) == ErrorCode::too_many_requests);
  CHECK(leader.answer<etcdserverpb::TxnResponse>(2).has_value());
}

TEST_CASE("the leader refuses a rewrite whose values have grown since its member has seen them") {
  testing::Cluster cluster(3, with_memory(64));
  cluster.begin();
  const std::uint64_t leader = cluster.leader();
  const std::uint64_t follower = cluster.follower();
  const auto put_all = [&](std::uint64_t first_id, std::uint64_t bytes) {
    for (int key = 0; key < 20; ++key) {
      cluster.ask(leader, first_id + key, kv::Method::put, testing::put(key_of(key), std::string(bytes, 'v')));
      REQUIRE(cluster.run_until([&] { return cluster.at(leader).has_answered(first_id + key); }));
    }
  };
  put_all(100, 1);
  cluster.loses = [&](const Envelope& envelope) {
    const auto* append = get_if<raft::AppendRequest>(&envelope.message);
    return envelope.to == MemberId(follower) && append != nullptr && !append->entries.empty();
  };
  put_all(200, value_bytes);
  cluster.ask(follower, 1, kv::Method::txn, rewrite(20));
  REQUIRE(cluster.run_until([&] { return cluster.at(follower).has_answered(1); }));
  CHECK(cluster.at(follower).error(1) == ErrorCode::too_many_requests);
}

TEST_CASE("the values in entries that are not applied yet count for a rewrite") {
  Stored leader(64);
  std::vector<Event> requests;
  for (int key = 20; key < 24; ++key)
    requests.emplace_back(
        leader.request(key, kv::Method::put, testing::put(key_of(key), std::string(value_bytes, 'v'))));
  requests.emplace_back(leader.request(1, kv::Method::txn, rewrite(16, 8)));
  leader.turn(std::move(requests));
  leader.settle();
  CHECK(leader.error(1) == ErrorCode::too_many_requests);
}

TEST_CASE("a large rewrite takes several steps, and the clients' pools shrink with each") {
  Stored leader(128);
  const auto pool_bytes = [&] { return leader.replica.memory().budget(Use::answers); };
  const std::uint64_t before = pool_bytes();
  const Revision revision = leader.replica.status().revision;
  leader.turn({leader.request(1, kv::Method::txn, rewrite(20))});
  leader.turn({LogWritten{leader.log.back().id}});
  for (int step = 0; step < 5; ++step) leader.turn({});
  CHECK(leader.replica.status().revision == revision);
  CHECK(pool_bytes() + 8 * value_bytes < before);
  leader.settle();
  CHECK(leader.answer<etcdserverpb::TxnResponse>(1).has_value());
}

TEST_CASE("rewrites in a branch that cannot run do not count") {
  Stored leader(64);
  etcdserverpb::TxnRequest txn;
  REQUIRE(txn.ParseFromString(std::string(rewrite(20).view())));
  txn.mutable_failure()->Swap(txn.mutable_success());
  leader.turn({leader.request(1, kv::Method::txn, testing::encoded(txn))});
  leader.settle();
  CHECK(leader.answer<etcdserverpb::TxnResponse>(1).has_value());
}

TEST_CASE("a small member applies the committed rewrites of a large one as fast as its engine writes") {
  Stored large(4'096);
  large.begin_rewrites(60);
  large.settle();
  Recovered recovered = testing::founded();
  for (const raft::LogWrite& write : large.log)
    recovered.log.entries.insert(recovered.log.entries.end(), write.append.begin(), write.append.end());
  recovered.log.hard_state = {recovered.log.entries.back().term, MemberId(), recovered.log.entries.back().index};
  Driver small(with_memory(64), std::move(recovered));
  for (int round = 0; round < 100 && small.replica.status().revision < large.replica.status().revision; ++round) {
    run_without_engine(small, false);
    CHECK(small.replica.store().unsaved_bytes() < (round == 0 ? 25 : 8) * value_bytes);
    if (small.checkpoint) small.turn({CheckpointWritten{small.write_checkpoint()}});
  }
  CHECK(small.replica.status().revision == large.replica.status().revision);
}

TEST_CASE("the member with the lowest known memory limit decides whether a rewrite is refused") {
  testing::Cluster cluster(3, with_memory(1'024));
  cluster.begin();
  const std::uint64_t leader = cluster.leader();
  const MemberId small(cluster.follower());
  std::uint64_t id = 0;
  const auto error_of = [&](kv::Method method, Bytes request) {
    cluster.ask(leader, ++id, method, std::move(request));
    REQUIRE(cluster.run_until([&] { return cluster.at(leader).has_answered(id); }));
    return cluster.at(leader).error(id);
  };
  for (int key = 0; key < 20; ++key)
    REQUIRE(!error_of(kv::Method::put, testing::put(key_of(key), std::string(value_bytes, 'v'))));
  CHECK(!error_of(kv::Method::txn, rewrite(20)));
  cluster.post(leader, PeerMemoryLimit{small, 64 << 20});
  cluster.crash(small.value());
  CHECK(error_of(kv::Method::txn, rewrite(20)) == ErrorCode::too_many_requests);
  CHECK(!error_of(kv::Method::txn, rewrite(10)));
  SUBCASE("until it has more memory") { cluster.post(leader, PeerMemoryLimit{small, 1'024 << 20}); }
  SUBCASE("until it is removed") {
    etcdserverpb::MemberRemoveRequest removal;
    removal.set_id(small.value());
    for (const std::uint64_t n : cluster.up()) {
      if (n != leader) cluster.post(leader, PeerConnected{MemberId(n)});
    }
    cluster.run(Duration::seconds(6));
    REQUIRE(!error_of(kv::Method::member_remove, testing::encoded(removal)));
  }
  CHECK(!error_of(kv::Method::txn, rewrite(20)));
}

}  // namespace
}  // namespace metastore::rewrites_test
