// Transactions that compare many keys. No other entry is applied meanwhile, so they take turns.
#include <doctest/doctest.h>

#include <string>

#include "core/replica/driver_test.h"

namespace metastore {
namespace {

using testing::Driver;
using testing::encoded;
using testing::put;

constexpr int written_keys = 2'000;

/// A transaction that compares all keys so many `times`. If it `writes`, it puts `key`.
Bytes large(const std::string& key, bool writes, int times = 2) {
  etcdserverpb::TxnRequest txn;
  for (int i = 0; i < times; ++i) {
    etcdserverpb::Compare& compare = *txn.add_compare();
    compare.set_target(etcdserverpb::Compare::VERSION);
    compare.set_result(etcdserverpb::Compare::GREATER);
    compare.set_key("key/");
    compare.set_range_end("key0");
    compare.set_version(0);
  }
  if (writes) txn.add_success()->mutable_request_put()->set_key(key);
  return encoded(txn);
}

Config few_at_once() {
  Config config = testing::test_config();
  config.limits.txn_keys_at_once = 1'000;
  return config;
}

struct Crowded : Driver {
  Crowded() : Driver(few_at_once()) {
    checks_invariants = false;  // The check looks at every key, which takes too long in many steps.
    lead();
    std::vector<Event> puts;
    for (int i = 0; i < written_keys; ++i) {
      puts.push_back(
          request(static_cast<std::uint64_t>(10'000 + i), kv::Method::put, put("key/" + std::to_string(i), "v")));
    }
    turn(std::move(puts));
    settle();
  }

  void turn_and_write(std::vector<Event> events) {
    turn(std::move(events));
    now = now + Duration::milliseconds(1);
    if (written == log.size()) return turn();
    written = log.size();
    turn({LogWritten{log.back().id}});
  }

  /// Waits until clients no longer count as proposing and all pauses are over.
  void rest_and_settle() {
    now = now + Duration::milliseconds(500);
    settle();
  }

  int answered(std::uint64_t from, std::uint64_t to) const {
    return static_cast<int>(std::count_if(replies.begin(), replies.end(), [&](const Reply& reply) {
      return reply.id.value() >= from && reply.id.value() < to && holds_alternative<Bytes>(reply.result);
    }));
  }
};

TEST_CASE("large transactions are spaced out, and small requests overtake them") {
  for (const bool writes : {true, false}) {
    Crowded driver;
    std::vector<Event> events;
    for (std::uint64_t i = 1; i <= 3; ++i) {
      events.push_back(driver.request(i, kv::Method::txn, large("a" + std::to_string(i), writes)));
    }
    for (std::uint64_t i = 100; i < 150; ++i) events.push_back(driver.request(i, kv::Method::put, put("b", "v")));
    driver.turn_and_write(std::move(events));
    CHECK(driver.answered(100, 150) == 50);
    CHECK(driver.answered(1, 4) == 1);
    // While clients are proposing, a pause follows each large transaction.
    driver.turn_and_write({driver.request(150, kv::Method::put, put("b", "v"))});
    CHECK(driver.answered(150, 151) == 1);
    CHECK(driver.answered(1, 4) == 1);
    driver.settle();
    CHECK(driver.answered(1, 4) == 1);
    driver.rest_and_settle();
    CHECK(driver.answered(1, 4) == 3);
  }
}

TEST_CASE("large transactions do not pause for a slow disk") {
  Crowded driver;
  std::vector<Event> events;
  for (std::uint64_t i = 1; i <= 40; ++i) events.push_back(driver.request(i, kv::Method::txn, large("a", true, 1)));
  driver.turn(std::move(events));
  for (std::uint64_t millisecond = 1; millisecond <= 400; ++millisecond) {
    driver.now = driver.now + Duration::milliseconds(1);
    driver.turn({driver.request(100 + millisecond, kv::Method::put, put("b", "v"))});
    if (millisecond % 100 == 0) driver.turn_and_write({});
  }
  CHECK(driver.answered(1, 41) == 40);
}

TEST_CASE("a transaction may examine more keys than the bounds of an unmarked entry allow") {
  Crowded driver;
  driver.turn({driver.request(1, kv::Method::txn, large("a", true, 51))});
  driver.settle();
  CHECK(driver.answered(1, 2) == 1);
  CHECK(!driver.error(1));
}

TEST_CASE("the next large transaction waits for one that is applied after its call has timed out") {
  Crowded driver;
  driver.rest_and_settle();
  const Instant deadline = driver.now + Duration::milliseconds(1);
  driver.turn_and_write({driver.request(1, kv::Method::txn, large("a", true, 50), deadline),
                         driver.request(2, kv::Method::txn, large("b", true))});
  driver.turn();
  REQUIRE(driver.error(1) == ErrorCode::deadline_exceeded);
  REQUIRE(driver.replica.applier().is_half_applied());
  CHECK(driver.replica.raft().last_index() == driver.replica.status().applied_index.next());
  driver.settle();
  driver.rest_and_settle();
  CHECK(driver.answered(2, 3) == 1);
}

TEST_CASE("the next large transaction waits for one that is canceled before it is committed") {
  Crowded driver;
  driver.rest_and_settle();
  driver.turn(
      {driver.request(1, kv::Method::txn, large("a", true)), driver.request(2, kv::Method::txn, large("b", true))});
  driver.turn({RequestCanceled{RequestId(1)}});
  driver.turn();
  REQUIRE(driver.error(1) == ErrorCode::deadline_exceeded);
  CHECK(driver.replica.raft().last_index() == driver.replica.status().applied_index.next());
  driver.settle();
  driver.rest_and_settle();
  CHECK(driver.answered(2, 3) == 1);
}

TEST_CASE("a large transaction that timed out is not applied") {
  Crowded driver;
  const Instant deadline = driver.now + Duration::milliseconds(10);
  driver.turn({driver.request(1, kv::Method::txn, large("a", true)),
               driver.request(2, kv::Method::txn, large("b", true)),
               driver.request(4, kv::Method::txn, large("late", true), deadline)});
  driver.now = deadline;
  driver.turn();
  CHECK(driver.error(4).has_value());
  driver.settle();
  driver.rest_and_settle();
  CHECK(driver.answered(1, 3) == 2);
  driver.turn({driver.request(3, kv::Method::range, testing::range("late", true))});
  driver.settle();
  CHECK(driver.answer<etcdserverpb::RangeResponse>(3)->kvs_size() == 0);
}

}  // namespace
}  // namespace metastore
