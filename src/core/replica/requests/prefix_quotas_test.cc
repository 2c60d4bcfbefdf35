#include <doctest/doctest.h>

#include "core/base/prng.h"
#include "core/mvcc/prefixes.h"
#include "core/replica/cluster_driver_test.h"

namespace metastore {
namespace {

Config with_one_key_a_child() {
  Config config = testing::test_config();
  config.prefix_quotas = {{.prefix = "/", .is_for_children = true, .counts_keys = true, .limit = 1}};
  return config;
}

TEST_CASE("the usage of quotas follows the index through puts, small and large deletes, and a reset") {
  const std::vector<mvcc::QuotaRule> rules = {{"/", true, true, 9}, {"/", true, false, 9}, {"/1", false, false, 9}};
  mvcc::Store store;
  mvcc::QuotaUsage usage(rules);
  Prng prng(1, "quota usage");
  const auto key = [&] {
    const std::string child = "/" + std::to_string(prng.below(4));
    return child + "/" + std::to_string(prng.below(100));
  };
  for (int round = 0; round < 200; ++round) {
    mvcc::Transaction transaction(store);
    for (int i = 0; i < 30; ++i) {
      const std::string value(prng.below(4), 'v');
      transaction.put(key(), value, LeaseId());
      if (prng.chance(1, 200)) transaction.delete_range(mvcc::KeyRange::from(key()));
    }
    transaction.commit();
    usage.on_revision(store);
    mvcc::QuotaUsage fresh(rules);
    fresh.reset(store);
    REQUIRE(usage.memory_bytes() == fresh.memory_bytes());
    for (const mvcc::QuotaRule& rule : rules) {
      for (const mvcc::QuotaUse& use : usage.fullest(rule, 9)) {
        const mvcc::Sums sums = mvcc::sums_below(store.index(), use.prefix);
        REQUIRE(use.used == (rule.counts_keys ? sums.keys : sums.live_bytes));
        REQUIRE(use.used <= fresh.fullest(rule, 1).front().used);
      }
    }
  }
}

TEST_CASE("a follower that has missed a delete does not refuse a new key") {
  testing::Cluster cluster(3, with_one_key_a_child());
  cluster.begin();
  const std::uint64_t follower = cluster.follower();
  const auto ask = [&](std::uint64_t member, std::uint64_t id, kv::Method method, Bytes message) {
    cluster.ask(member, id, method, std::move(message));
    cluster.run(Duration::milliseconds(200));
  };
  ask(follower, 1, kv::Method::put, testing::put("/a/1", ""));
  ask(follower, 2, kv::Method::put, testing::put("/a/2", ""));
  CHECK(cluster.at(follower).error(2) == ErrorCode::prefix_full);
  cluster.loses = [&](const Envelope& sent) {
    return sent.to.value() == follower && holds_alternative<raft::AppendRequest>(sent.message);
  };
  ask(cluster.leader(), 3, kv::Method::delete_range, testing::range("/a/1"));
  ask(follower, 4, kv::Method::put, testing::put("/a/2", ""));
  CHECK(!cluster.at(follower).has_answered(4));
  cluster.loses = nullptr;
  CHECK(cluster.run_until([&] { return cluster.answer<etcdserverpb::PutResponse>(follower, 4).has_value(); }));
}

TEST_CASE("writes in flight count, and one that fails leaves its room to a later one") {
  testing::Cluster cluster(3, with_one_key_a_child());
  cluster.begin();
  const std::uint64_t member = cluster.follower();
  SUBCASE("in order") {}
  SUBCASE("while an earlier write still waits") {
    cluster.loses = [](const Envelope& sent) {
      const auto* forward = get_if<ProposalForward>(&sent.message);
      return forward != nullptr && forward->data.size() > 2'000;
    };
    cluster.ask(member, 4, kv::Method::put, testing::put("/b/1", std::string(5'000, 'v')));
    cluster.run(Duration::milliseconds(100));
  }
  etcdserverpb::PutRequest failing;
  failing.set_key("/a/1");
  failing.set_lease(7);
  cluster.ask(member, 1, kv::Method::put, Bytes::copy_of(failing.SerializeAsString()));
  cluster.ask(member, 2, kv::Method::put, testing::put("/a/2", ""));
  cluster.ask(member, 3, kv::Method::put, testing::put("/a/3", ""));
  cluster.run(Duration::milliseconds(500));
  CHECK(cluster.at(member).error(1) == ErrorCode::lease_not_found);
  CHECK(cluster.answer<etcdserverpb::PutResponse>(member, 2).has_value());
  CHECK(cluster.at(member).error(3) == ErrorCode::prefix_full);
}

TEST_CASE("a nested comparison with a value on disk decides whether a quota refuses the transaction") {
  Config config = with_one_key_a_child();
  config.limits.value_cache_bytes = 0;
  for (const char byte : {'v', 'w'}) {
    testing::Driver driver(config);
    driver.lead();
    driver.turn({driver.request(1, kv::Method::put, testing::put("/a/1", std::string(20'000, 'v')))});
    for (int i = 0; i < 3; ++i) driver.lead();
    REQUIRE(driver.replica.store().values().has_missing());
    etcdserverpb::TxnRequest txn;
    etcdserverpb::TxnRequest& nested = *txn.add_success()->mutable_request_txn();
    etcdserverpb::Compare& compare = *nested.add_compare();
    compare.set_key("/a/1");
    compare.set_target(etcdserverpb::Compare::VALUE);
    compare.set_value(std::string(20'000, byte));
    nested.add_success()->mutable_request_put()->set_key("/a/2");
    driver.turn({driver.request(2, kv::Method::txn, testing::encoded(txn))});
    driver.settle();
    CHECK(driver.has_answered(2));
    CHECK(driver.error(2) == (byte == 'v' ? std::optional(ErrorCode::prefix_full) : std::nullopt));
  }
}

}  // namespace
}  // namespace metastore
