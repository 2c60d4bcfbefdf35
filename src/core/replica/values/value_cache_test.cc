// A replica whose large values do not fit its budget.
#include <doctest/doctest.h>

#include <string>

#include "core/replica/driver_test.h"

namespace metastore::value_cache_test {
namespace {

using testing::encoded;

constexpr std::uint64_t budget = 2'500;

std::string value_of(int key) { return std::string(1'000, static_cast<char>('z' - key)); }
std::string key_of(int key) { return "key" + std::to_string(key); }

Config tight() {
  Config config = testing::test_config();
  config.limits.value_cache_bytes = budget;
  config.limits.txn_keys_at_once = 5;
  return config;
}

/// It has ten keys. Only the last two have their values in memory.
struct Spilled : testing::Driver {
  explicit Spilled(const Config& config_ = tight()) : Driver(config_) {
    lead();
    for (int key = 0; key < 10; ++key) ask(100 + key, kv::Method::put, testing::put(key_of(key), value_of(key)));
    REQUIRE(values().missing_bytes() == 0);
    save();
    REQUIRE(values().cached_bytes() <= config_.limits.value_cache_bytes);
  }
  const mvcc::Values& values() const { return replica.store().values(); }
  void ask(std::uint64_t id, kv::Method method, Bytes message) {
    turn({request(id, method, std::move(message))});
    settle();
  }
  void save() {
    now = now + Duration::seconds(1);
    settle();
  }
  void end_fetches() {
    is_fetching = true;
    settle();
  }
  std::string got(std::uint64_t id) { return answer<etcdserverpb::RangeResponse>(id).value().kvs(0).value(); }
  static Bytes all_by_value() {
    etcdserverpb::RangeRequest all;
    all.set_key("key");
    all.set_range_end("kez");
    all.set_sort_target(etcdserverpb::RangeRequest::VALUE);
    return encoded(all);
  }
};

TEST_CASE_FIXTURE(Spilled, "the cache yields to other uses of the memory, and is filled again") {
  REQUIRE(values().cached_bytes() > 1'000);
  turn({MemoryCharged{Use::requests, replica.memory().usable()}});
  CHECK(values().cached_bytes() == 0);
  turn({MemoryCharged{Use::requests, 0}});
  save();
  CHECK(values().cached_bytes() > 1'000);
}

TEST_CASE_FIXTURE(Spilled, "a get waits for its value alone, and the value leaves memory with the reply") {
  is_fetching = false;
  ask(1, kv::Method::range, testing::range(key_of(0)));
  ask(2, kv::Method::range, testing::range(key_of(9)));
  ask(3, kv::Method::put, testing::put(key_of(1), "small"));
  CHECK_FALSE(has_answered(1));
  CHECK(got(2) == value_of(9));
  CHECK(has_answered(3));
  end_fetches();
  CHECK(got(1) == value_of(0));
  CHECK(values().lent_bytes() == 0);
}

/// It has 40 keys, and room for eight values. Two of them may be favorites.
struct Reread : Spilled {
  static Config roomy() {
    Config config = tight();
    config.limits.value_cache_bytes = 8'500;
    return config;
  }
  Reread() : Spilled(roomy()) {
    for (int key = 10; key < 40; ++key) ask(100 + key, kv::Method::put, testing::put(key_of(key), value_of(key)));
    save();
  }
  /// Returns whether the get has needed the disk.
  bool misses(int key) {
    const std::uint64_t before = replica.holds().fetched_bytes();
    ask(++last_id, kv::Method::range, testing::range(key_of(key)));
    CHECK(got(last_id) == value_of(key));
    CHECK(values().cached_bytes() <= config.limits.value_cache_bytes);
    return replica.holds().fetched_bytes() > before;
  }
  std::uint64_t last_id = 1'000;
};

TEST_CASE_FIXTURE(Reread, "an old value stays after its second get, also beside lists, writes and other gets") {
  CHECK(misses(0));
  CHECK(misses(0));
  CHECK_FALSE(misses(0));
  for (int list = 0; list < 3; ++list) ask(++last_id, kv::Method::range, all_by_value());
  for (int key = 40; key < 60; ++key) ask(++last_id, kv::Method::put, testing::put(key_of(key), value_of(key)));
  save();
  for (int key = 1; key < 30; ++key) CHECK(misses(key));
  CHECK_FALSE(misses(0));
  CHECK(values().favorites() == 1);
  CHECK(values().lent_bytes() == 0);
}

TEST_CASE_FIXTURE(Reread, "favorites take a quarter of the cache, and yield to other uses of the memory") {
  for (int key = 0; key < 20; ++key) misses(key / 2);
  CHECK(values().favorites() == 2);
  turn({MemoryCharged{Use::requests, replica.memory().usable()}});
  CHECK(values().cached_bytes() == 0);
}

TEST_CASE_FIXTURE(Reread, "if more values are read in turn than fit, most of them stay") {
  int missed = 0;
  for (int get = 0; get < 120; ++get) missed += misses(get % 3);
  CHECK(missed < 60);
}

TEST_CASE_FIXTURE(Reread, "new favorites replace those that are no longer read") {
  for (int get = 0; get < 4; ++get) misses(get / 2);
  for (int get = 0; get < 50; ++get) misses(5);
  CHECK_FALSE(misses(5));
}

TEST_CASE_FIXTURE(Reread, "a compaction frees a favorite") {
  misses(0);
  misses(0);
  ask(1, kv::Method::put, testing::put(key_of(0), "small"));
  etcdserverpb::CompactionRequest compaction;
  compaction.set_revision(replica.store().current_revision().value());
  ask(2, kv::Method::compact, encoded(compaction));
  CHECK(values().favorite_bytes() == 0);
}

TEST_CASE_FIXTURE(Spilled, "a large get fetches its value once, and shares it with the response") {
  const std::string value(200'000, 'v');
  ask(1, kv::Method::put, testing::put("large", value));
  save();
  const std::uint64_t before = replica.holds().fetched_bytes();
  ask(2, kv::Method::range, testing::range("large"));
  CHECK((replica.holds().fetched_bytes() - before) / value.size() == 1);
  REQUIRE(chunks.size() == 1);
  CHECK(chunks.front().records_hash != 0);
  CHECK(received<etcdserverpb::RangeResponse>(RequestId(2)).at(0).kvs(0).value() == value);
}

TEST_CASE_FIXTURE(Spilled, "an entry that compares a missing value holds up later ones, and the member sleeps") {
  etcdserverpb::TxnRequest txn;
  etcdserverpb::Compare& compare = *txn.add_compare();
  compare.set_target(etcdserverpb::Compare::VALUE);
  compare.set_key(key_of(0));
  compare.set_value(value_of(0));
  txn.add_success()->mutable_request_put()->set_key("done");
  is_fetching = false;
  ask(1, kv::Method::txn, encoded(txn));
  ask(2, kv::Method::put, testing::put(key_of(0), "later"));
  compare.set_range_end("kez");
  ask(3, kv::Method::txn, encoded(txn));
  CHECK_FALSE(has_answered(2));
  CHECK(wake_at > now);
  end_fetches();
  CHECK(answer<etcdserverpb::TxnResponse>(1).value().succeeded());
  CHECK(has_answered(2));
  CHECK_FALSE(answer<etcdserverpb::TxnResponse>(3).value().succeeded());
}

TEST_CASE_FIXTURE(Spilled, "a get whose record is compacted and erased during its fetch gets the new value") {
  is_fetching = false;
  ask(1, kv::Method::range, testing::range(key_of(0)));
  ask(2, kv::Method::put, testing::put(key_of(0), value_of(20)));
  etcdserverpb::CompactionRequest compaction;
  compaction.set_revision(replica.store().current_revision().value());
  ask(3, kv::Method::compact, encoded(compaction));
  save();
  REQUIRE(take(fetches.front()).messages.front().empty());
  end_fetches();
  CHECK(got(1) == value_of(20));
  CHECK_FALSE(lost_record.has_value());
}

TEST_CASE_FIXTURE(Spilled, "a row that the engine has lost stops the member, and no client gets an answer") {
  const mvcc::RevisionPair first{Revision(2)};
  REQUIRE(rows.erase({Table::records, std::string(NumberKey(first).view())}) == 1);
  ask(1, kv::Method::range, testing::range(key_of(0)));
  CHECK(lost_record == first);
  CHECK_FALSE(has_answered(1));
}

TEST_CASE_FIXTURE(Spilled, "a list is sorted by values that are on disk") {
  ask(1, kv::Method::range, all_by_value());
  const auto sorted = answer<etcdserverpb::RangeResponse>(1).value().kvs();
  REQUIRE(sorted.size() == 10);
  for (int i = 0; i < 10; ++i) CHECK(sorted[i].value() == value_of(9 - i));
  CHECK(values().lent_bytes() == 0);
}

TEST_CASE_FIXTURE(Spilled, "a short list times out on a stalled disk as a get does, and a long one waits") {
  for (int key = 0; key < 3; ++key)
    ask(200 + key, kv::Method::put, testing::put("long" + key_of(key), std::string(100'000, 'v')));
  save();
  const auto list = [](const std::string& from, const std::string& to) {
    etcdserverpb::RangeRequest range;
    range.set_key(from);
    range.set_range_end(to);
    return encoded(range);
  };
  is_fetching = false;
  ask(1, kv::Method::range, list("key", "kez"));
  ask(2, kv::Method::range, list("long", "lonh"));
  now = now + replica.config().request_timeout();
  settle();
  CHECK(error(1) == ErrorCode::timeout);
  CHECK_FALSE(has_answered(2));
  end_fetches();
  CHECK(received<etcdserverpb::RangeResponse>(RequestId(2)).at(0).kvs_size() == 3);
}

TEST_CASE("a sort that would hold too many values is refused") {
  Config config = tight();
  config.limits.held_values_bytes_max = 3'000;
  config.limits.range_keys_a_step = 16;
  Spilled member(config);
  member.ask(1, kv::Method::range, Spilled::all_by_value());
  CHECK(member.error(1) == ErrorCode::too_many_requests);
  CHECK(member.values().lent_bytes() == 0);
}

TEST_CASE("a sort with a small limit holds only the values that can still win") {
  Config config = tight();
  config.limits.held_values_bytes_max = 4'000;
  config.limits.range_keys_a_step = 2;
  Spilled member(config);
  for (const auto order : {etcdserverpb::RangeRequest::ASCEND, etcdserverpb::RangeRequest::DESCEND}) {
    etcdserverpb::RangeRequest first;
    REQUIRE(first.ParseFromString(std::string(Spilled::all_by_value().view())));
    first.set_sort_order(order);
    first.set_limit(1);
    member.ask(order, kv::Method::range, encoded(first));
  }
  CHECK(member.got(etcdserverpb::RangeRequest::ASCEND) == value_of(9));
  CHECK(member.got(etcdserverpb::RangeRequest::DESCEND) == value_of(0));
  CHECK(member.values().lent_bytes() == 0);
}

TEST_CASE_FIXTURE(Spilled, "values come back into memory when a compaction has made room") {
  etcdserverpb::DeleteRangeRequest erase;
  erase.set_key(key_of(2));
  erase.set_range_end("kez");
  ask(1, kv::Method::delete_range, encoded(erase));
  etcdserverpb::CompactionRequest compaction;
  compaction.set_revision(replica.store().current_revision().value());
  ask(2, kv::Method::compact, encoded(compaction));
  save();
  CHECK(values().missing_bytes() == 0);
  CHECK(values().cached_bytes() > 2'000);
}

}  // namespace
}  // namespace metastore::value_cache_test
