#include <doctest/doctest.h>

#include <string>

#include "core/proto/health.pb.h"
#include "core/replica/driver_test.h"

namespace metastore {
namespace {

using testing::Driver;
using testing::encoded;
using testing::put;
using testing::test_config;

Bytes hash_at(std::int64_t revision) {
  etcdserverpb::HashKVRequest request;
  request.set_revision(revision);
  return encoded(request);
}

void compact(Driver& driver, std::uint64_t id, std::int64_t revision) {
  etcdserverpb::CompactionRequest request;
  request.set_revision(revision);
  driver.turn({driver.request(id, kv::Method::compact, encoded(request))});
  driver.settle();
}

Bytes physical_compaction(std::int64_t revision) {
  etcdserverpb::CompactionRequest request;
  request.set_revision(revision);
  request.set_physical(true);
  return encoded(request);
}

/// The requests have the ids 1 to `times`.
void overwrite_one_key(Driver& driver, std::uint64_t times) {
  for (std::uint64_t id = 1; id <= times; ++id) driver.turn({driver.request(id, kv::Method::put, put("k", "v"))});
}

void put_keys(Driver& driver, int count) {
  for (int i = 0; i < count; ++i) {
    driver.turn({driver.request(1'000 + static_cast<std::uint64_t>(i), kv::Method::put,
                                put("k" + std::to_string(i), std::string(100, 'v')))});
  }
  driver.settle();
}

TEST_CASE("HashKV returns the hashed revision, and its hash does not depend on the size of slices") {
  std::uint32_t expected = 0;
  for (const std::uint64_t slice : {1, 1'000, 2'000, 10'000}) {
    Config config = test_config();
    config.limits.range_bytes_a_step = slice;
    Driver driver(config);
    driver.lead();
    put_keys(driver, 10);
    driver.turn({driver.request(1, kv::Method::hash_kv, hash_at(0))});
    CHECK(driver.answer<etcdserverpb::HashKVResponse>(1).has_value() == (slice == 10'000));
    // These writes have later revisions than the hashed one.
    driver.turn({driver.request(2, kv::Method::put, put("k5", "new")),
                 driver.request(3, kv::Method::put, put("z", "1")),
                 driver.request(4, kv::Method::hash_kv, hash_at(11))});
    driver.settle();
    const auto now = *driver.answer<etcdserverpb::HashKVResponse>(1);
    CHECK(now.hash_revision() == 11);
    CHECK(now.header().revision() == 11);
    CHECK(now.compact_revision() == -1);
    const auto then = *driver.answer<etcdserverpb::HashKVResponse>(4);
    CHECK(then.hash() == now.hash());
    if (expected == 0) expected = now.hash();
    CHECK(now.hash() == expected);
  }
}

TEST_CASE(
    "HashKV returns a known hash again after a compaction at its revision, and a restart keeps all other hashes") {
  Driver driver;
  driver.lead();
  auto hash_of = [id = std::uint64_t{100}](Driver& asked, std::int64_t revision) mutable {
    asked.turn({asked.request(++id, kv::Method::hash_kv, hash_at(revision))});
    asked.settle();
    return *asked.answer<etcdserverpb::HashKVResponse>(id);
  };
  CHECK(hash_of(driver, 0).hash() != 0);
  put_keys(driver, 3);
  driver.turn({driver.request(1, kv::Method::put, put("k1", "other"))});
  driver.settle();
  const auto before = hash_of(driver, 5);
  CHECK(before.hash() != hash_of(driver, 4).hash());
  compact(driver, 2, 5);
  const auto after = hash_of(driver, 5);
  CHECK(after.hash() == before.hash());
  CHECK(after.compact_revision() == -1);
  // Revision 0 means the current one, which is hashed again without the compacted records.
  const auto newest = hash_of(driver, 0);
  CHECK(newest.hash_revision() == 5);
  CHECK(newest.compact_revision() == 5);
  CHECK(newest.hash() != before.hash());

  driver.turn({driver.request(3, kv::Method::hash_kv, hash_at(4)), driver.request(4, kv::Method::hash_kv, hash_at(6))});
  CHECK(driver.error(3) == ErrorCode::compacted);
  CHECK(driver.error(4) == ErrorCode::future_revision);
  // No records exist at a negative revision. As in etcd, the hash is then the checksum of "key" alone.
  const auto nothing = hash_of(driver, -10);
  CHECK(nothing.hash() == 1'084'519'789);
  CHECK(nothing.hash_revision() == -10);

  Driver again(test_config(), driver.recovered());
  again.lead();
  CHECK(hash_of(again, 0).hash() == newest.hash());
  CHECK(hash_of(again, 5).hash() == newest.hash());
}

TEST_CASE("HashKV starts again when a compaction removes records, and hashes the remaining ones") {
  Config config = test_config();
  config.limits.range_bytes_a_step = 1;
  Driver driver(config);
  driver.lead();
  put_keys(driver, 5);
  put_keys(driver, 5);
  driver.turn({driver.request(1, kv::Method::hash_kv, hash_at(0))});
  driver.turn();
  driver.turn();
  CHECK_FALSE(driver.answer<etcdserverpb::HashKVResponse>(1).has_value());
  compact(driver, 2, 8);
  const auto overtaken = *driver.answer<etcdserverpb::HashKVResponse>(1);
  CHECK(overtaken.compact_revision() == 8);
  driver.turn({driver.request(3, kv::Method::hash_kv, hash_at(0))});
  driver.settle();
  CHECK(driver.answer<etcdserverpb::HashKVResponse>(3)->hash() == overtaken.hash());
}

TEST_CASE("HashKV fails if its revision is compacted meanwhile, and stops at the client's deadline") {
  Config config = test_config();
  config.limits.range_bytes_a_step = 1;
  Driver driver(config);
  driver.lead();
  put_keys(driver, 5);
  driver.turn({driver.request(1, kv::Method::hash_kv, hash_at(5), driver.now + Duration::milliseconds(5)),
               driver.request(2, kv::Method::hash_kv, hash_at(5))});
  driver.now = driver.now + Duration::milliseconds(5);
  driver.turn();
  CHECK(driver.error(1) == ErrorCode::deadline_exceeded);
  CHECK_FALSE(driver.error(2).has_value());
  compact(driver, 3, 6);
  CHECK(driver.error(2) == ErrorCode::compacted);
  CHECK(driver.replica.status().is_idle);
  CHECK(driver.wake_at > driver.now);
}

TEST_CASE("Hash covers the whole state") {
  Driver driver;
  driver.lead();
  auto hash = [&, id = std::uint64_t{100}]() mutable {
    driver.turn({driver.request(++id, kv::Method::hash, Bytes())});
    const auto response = *driver.answer<etcdserverpb::HashResponse>(id);
    CHECK(response.header().revision() == driver.replica.status().revision.value());
    return response.hash();
  };
  const std::uint32_t empty = hash();
  CHECK(hash() == empty);
  put_keys(driver, 1);
  const std::uint32_t one_key = hash();
  CHECK(one_key != empty);
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_id(5);
  driver.turn({driver.request(1, kv::Method::lease_grant, encoded(grant))});
  driver.settle();
  CHECK(hash() != one_key);
}

TEST_CASE("a member reports that it does not serve during Defragment, if it is told to") {
  using Response = grpc::health::v1::HealthCheckResponse;
  for (const bool is_told : {false, true}) {
    Config config = testing::test_config();
    config.is_unhealthy_in_defragment = is_told;
    Driver driver(config);
    driver.lead();
    driver.turn(
        {StreamOpened{.id = RequestId(1), .method = kv::Method::health_watch}, StreamRequest{RequestId(1), {}}});
    driver.turn({driver.request(2, kv::Method::defragment, {}), driver.request(3, kv::Method::health_check, {})});
    CHECK(driver.replica.metrics().is_defragmenting);
    CHECK(driver.answer<Response>(3)->status() == (is_told ? Response::NOT_SERVING : Response::SERVING));
    driver.turn({Defragmented{}});
    std::string statuses;
    for (const Response& response : driver.received<Response>(RequestId(1)))
      statuses += std::to_string(response.status());
    CHECK(statuses == (is_told ? "121" : "1"));
  }
}

TEST_CASE("a compaction pauses between its steps") {
  Config config = testing::test_config();
  config.limits.compact_records_a_step = 2;
  config.compaction_pause = Duration::milliseconds(10);
  Driver driver(config);
  driver.lead();
  overwrite_one_key(driver, 10);
  driver.turn({driver.request(11, kv::Method::compact, physical_compaction(11))});
  driver.settle();
  REQUIRE(!driver.has_answered(11));
  for (int step = 0; step < 20 && !driver.has_answered(11); ++step) {
    CHECK(driver.wake_at == driver.now + config.compaction_pause);
    driver.now = driver.wake_at;
    driver.settle();
  }
  CHECK(driver.replica.metrics().records_compacted == 9);
}

TEST_CASE("a physical compaction and Defragment may take any time, up to the client's deadline") {
  Config config = testing::test_config();
  config.limits.compact_records_a_step = 1;
  config.compaction_pause = Duration::seconds(5);
  Driver driver(config);
  driver.lead();
  overwrite_one_key(driver, 10);
  driver.turn({driver.request(11, kv::Method::compact, physical_compaction(11)),
               driver.request(12, kv::Method::defragment, {}),
               driver.request(13, kv::Method::defragment, {}, driver.now + Duration::seconds(20))});
  driver.settle();
  for (int step = 0; step < 100 && !driver.has_answered(11); ++step) {
    driver.now = driver.wake_at;
    driver.settle();
  }
  driver.turn({Defragmented{}});
  CHECK(driver.answer<etcdserverpb::CompactionResponse>(11).has_value());
  CHECK(driver.answer<etcdserverpb::DefragmentResponse>(12).has_value());
  CHECK(driver.error(13) == ErrorCode::deadline_exceeded);
}

TEST_CASE("a number of changed records starts a checkpoint before its interval is over") {
  Config config = testing::test_config();
  config.checkpoint_records = 3;
  Driver driver(config);
  driver.lead();
  const std::size_t rows = driver.rows.size();
  for (std::uint64_t id = 1; id <= 3; ++id) {
    driver.turn({driver.request(id, kv::Method::put, testing::put("k", "v"))});
    driver.settle();
    CHECK((driver.rows.size() > rows) == (id == 3));
  }
}

TEST_CASE("Defragment first erases what a compaction has freed since the last checkpoint") {
  Driver driver;
  driver.lead();
  for (std::uint64_t id = 1; id <= 3; ++id) driver.turn({driver.request(id, kv::Method::put, testing::put("k", "v"))});
  driver.now = driver.now + Duration::seconds(1);
  driver.turn({LogWritten{driver.log.back().id}});
  driver.settle();
  const std::size_t rows = driver.rows.size();
  etcdserverpb::CompactionRequest compaction;
  compaction.set_revision(4);
  driver.turn({driver.request(4, kv::Method::compact, encoded(compaction))});
  driver.settle();
  driver.turn({driver.request(5, kv::Method::defragment, {})});
  CHECK(driver.defragmentations == 1);
  REQUIRE(driver.checkpoint.has_value());
  driver.write_checkpoint();
  CHECK(driver.rows.size() == rows - 2);
}

TEST_CASE("Defragment resets dbSize to the size in use") {
  Driver driver;
  driver.lead();
  put_keys(driver, 10);
  etcdserverpb::DeleteRangeRequest all;
  all.set_key(std::string(1, '\0'));
  all.set_range_end(std::string(1, '\0'));
  driver.turn({driver.request(1, kv::Method::delete_range, encoded(all))});
  driver.settle();
  compact(driver, 2, 12);
  const ReplicaStatus before = driver.replica.status();
  CHECK(before.size_bytes > before.size_in_use_bytes + 1'000);
  // Further requests wait for the rewrite that is under way.
  driver.turn({driver.request(3, kv::Method::defragment, Bytes()), driver.request(4, kv::Method::defragment, Bytes())});
  driver.turn({driver.request(5, kv::Method::defragment, Bytes())});
  CHECK(driver.defragmentations == 1);
  CHECK_FALSE(driver.answer<etcdserverpb::DefragmentResponse>(3).has_value());
  CHECK(driver.replica.status().size_bytes == before.size_bytes);
  driver.turn({Defragmented{"no room"}});
  for (const std::uint64_t id : {3, 4, 5}) CHECK(driver.error(id) == ErrorCode::not_defragmented);
  CHECK(driver.replica.status().size_bytes == before.size_bytes);

  driver.settle();
  driver.turn({driver.request(6, kv::Method::defragment, Bytes())});
  CHECK(driver.defragmentations == 2);
  driver.turn({Defragmented{}});
  const auto response = driver.answer<etcdserverpb::DefragmentResponse>(6);
  REQUIRE(response.has_value());
  CHECK_FALSE(response->has_header());
  CHECK(driver.replica.status().size_bytes == before.size_in_use_bytes);
  CHECK(driver.replica.status().size_in_use_bytes == before.size_in_use_bytes);
}

TEST_CASE("every downgrade is refused, and canceling one succeeds") {
  Driver driver;
  const auto ask = [&](std::uint64_t id, int action, const std::string& version) {
    etcdserverpb::DowngradeRequest request;
    request.set_action(static_cast<etcdserverpb::DowngradeRequest::DowngradeAction>(action));
    request.set_version(version);
    driver.turn({driver.request(id, kv::Method::downgrade, encoded(request))});
    return driver.error(id);
  };
  CHECK(ask(1, 2, "") == ErrorCode::cluster_version_unavailable);
  driver.lead();
  driver.settle();
  std::uint64_t id = 1;
  for (const int action : {0, 1}) {
    for (const char* version : {"", "3", "3.", "3.x", ".6", "v3.6", "3.6.", "3.6.0.1", "3.6x"}) {
      CHECK(ask(++id, action, version) == ErrorCode::wrong_downgrade_version_format);
    }
    for (const char* version : {"3.6", "3.6.0", "3.6.9-rc.1", "3.6.0+build", "03.06"}) {
      CHECK(metastore::text(ask(++id, action, version).value()).ends_with("is 'metastore revert'"));
    }
    for (const char* version : {"3.5", "3.7", "3.8", "3.60", "2.6", "4.6", "9.9"}) {
      CHECK(metastore::text(ask(++id, action, version).value()) == "etcdserver: invalid downgrade target version");
    }
  }
  CHECK(ask(++id, 3, "3.6") == ErrorCode::unknown_method);
  CHECK_FALSE(ask(++id, 2, "").has_value());
  CHECK(driver.answer<etcdserverpb::DowngradeResponse>(id)->version() == "3.7");
}

TEST_CASE("leadership can only move to an existing member, which may be the leader itself") {
  Driver driver;
  const auto move = [&](std::uint64_t id, std::uint64_t target) {
    etcdserverpb::MoveLeaderRequest request;
    request.set_targetid(target);
    driver.turn({driver.request(id, kv::Method::move_leader, encoded(request))});
  };
  move(1, 7);
  CHECK(driver.error(1) == ErrorCode::not_leader);
  driver.lead();
  move(2, 8);
  CHECK(driver.error(2) == ErrorCode::bad_leader_transferee);
  move(3, 7);
  const auto response = driver.answer<etcdserverpb::MoveLeaderResponse>(3);
  REQUIRE(response.has_value());
  CHECK_FALSE(response->has_header());
}

TEST_CASE("the first read of a backup says which store the engine must hold") {
  testing::Driver driver;
  driver.lead();
  driver.turn({driver.request(1, kv::Method::put, testing::put("a", "v"))});
  driver.settle();
  driver.turn({StreamOpened{RequestId(2), kv::Method::snapshot}, StreamRequest{RequestId(2), {}}});
  driver.settle();
  REQUIRE(driver.backup_steps.size() == 1);
  const mvcc::Store& store = driver.replica.store();
  const BackupStep::Expected expected{Revision(2), store.compact_revision(), store.encoded_bytes()};
  CHECK(driver.backup_steps[0].expected == expected);
}

}  // namespace
}  // namespace metastore
