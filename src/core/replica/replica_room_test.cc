// Who gives room back, and who waits for it: pinned history, and responses that are built whole.
#include <doctest/doctest.h>

#include <string>

#include "core/replica/cluster_driver_test.h"

namespace metastore::room_test {
namespace {

using etcdserverpb::WatchResponse;
using testing::encoded;

/// A record of it takes about 500 bytes, in memory and on disk.
const std::string long_key(440, 'k');

/// Pins may take about 340 KB of its memory, and 144 KiB if that is tight.
Config small_member() {
  Config config = testing::test_config();
  config.limits.memory_bytes_max = 4 << 20;
  config.limits.checkpoint_bytes = 10'000;
  config.limits.stream_credit_bytes = 200;
  config.limits.log_entries_kept = 5;
  config.limits.mark_entries = 3;
  config.limits.snapshot_part_bytes = config.limits.snapshot_window_bytes = 1'000;
  config.checkpoint_interval = Duration::milliseconds(100);
  return config;
}

struct Room : testing::Cluster {
  explicit Room(std::uint64_t members = 1, const Config& config = small_member()) : Cluster(members, config) {
    begin();
    led_by = leader();
  }

  testing::Driver& member() { return at(led_by); }
  void give(Event event) {
    post(led_by, std::move(event));
    run(Duration::milliseconds(1));
  }
  std::uint64_t call(kv::Method method, Bytes message, std::uint64_t connection = 0) {
    give(ClientRequest{.id = RequestId(++last_id),
                       .method = method,
                       .message = std::move(message),
                       .caller = {.connection = connection}});
    return last_id;
  }
  void rewrite(int count, std::size_t value_bytes = 1) {
    for (; count > 0; --count) call(kv::Method::put, testing::put(long_key, std::string(value_bytes, 'v')));
    etcdserverpb::CompactionRequest request;
    request.set_revision(member().replica.status().revision.value());
    REQUIRE(!member().error(call(kv::Method::compact, encoded(request))));
    run(Duration::milliseconds(200));
  }
  RequestId open(kv::Method method, Bytes request) {
    const RequestId id(++last_id);
    post(led_by, StreamOpened{id, method});
    give(StreamRequest{id, std::move(request)});
    return id;
  }
  /// Its client reads nothing.
  RequestId watch() {
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_key(long_key);
    return open(kv::Method::watch, encoded(request));
  }
  bool is_canceled(RequestId watcher) {
    return std::ranges::any_of(member().received<WatchResponse>(watcher), &WatchResponse::canceled);
  }
  /// Its error, "ok" or "open".
  std::string end_of(RequestId stream) {
    const auto end = std::ranges::find(member().stream_ends, stream, &StreamEnd::id);
    return end == member().stream_ends.end() ? "open" : end->error ? std::string(metastore::name(*end->error)) : "ok";
  }
  /// So many connections that new ones are refused.
  void crowd() {
    give(MemoryCharged{Use::connections, 1'250'000});
    REQUIRE(member().replica.memory().level(Use::connections).room() == 0);
  }

  std::uint64_t led_by = 0;
  std::uint64_t last_id = 0;
};

TEST_CASE_FIXTURE(Room, "pins take a quarter of the free memory, and the oldest one ends first") {
  const RequestId older = watch();
  rewrite(500);
  const RequestId newer = watch();
  REQUIRE(!is_canceled(older));
  rewrite(400);
  CHECK(is_canceled(older));
  CHECK(!is_canceled(newer));
  SUBCASE("they yield before new clients are refused") {
    give(MemoryCharged{Use::connections, 700'000});
    CHECK(member().replica.memory().level(Use::connections).room() > 0);
    CHECK(is_canceled(newer));
    CHECK(member().replica.store().is_compacted());
  }
}

TEST_CASE_FIXTURE(Room, "pinned values that are on disk take a quarter of the disk's room, and little memory") {
  give(DiskMeasured{12'000'000});
  const RequestId older = watch();
  rewrite(200, 10'000);
  const RequestId newer = watch();
  rewrite(100, 10'000);
  REQUIRE(!is_canceled(older));
  give(DiskMeasured{6'000'000});
  CHECK(is_canceled(older));
  CHECK(!is_canceled(newer));
}

TEST_CASE_FIXTURE(Room, "a list outlives a large compaction, until later writes take a quarter of the memory") {
  etcdserverpb::DeleteRangeRequest all;
  all.set_key(long_key + "0");
  all.set_range_end("l");
  for (int key = 0; key < 400; ++key) call(kv::Method::put, testing::put(long_key + std::to_string(key), "v"));
  const RequestId list(call(kv::Method::range, encoded(all)));
  call(kv::Method::delete_range, encoded(all));
  rewrite(1);
  REQUIRE(member().replica.store().unfreed_memory() > member().replica.memory().share_of_pins());
  CHECK(end_of(list) == "open");
  rewrite(800);
  CHECK(end_of(list) == "compacted");
}

TEST_CASE("no client is closed for memory that is about to be freed") {
  const Limits limits{.memory_bytes_max = 256 << 20};
  Memory memory(limits);
  memory.charge(Use::connections, 50 << 20);
  memory.charge(Use::store, 150 << 20);
  REQUIRE(memory.excess_of_clients() > 0);
  memory.set_unfreed(30 << 20);
  CHECK(memory.excess_of_clients() == 0);
  CHECK(memory.is_tight());
}

TEST_CASE("under lasting pressure a paused watcher yields, and a voter's snapshot and a backup finish") {
  Room room(3);
  const std::uint64_t away = room.follower();
  room.isolated.insert(away);
  for (int key = 0; key < 30; ++key) room.call(kv::Method::put, testing::put(long_key + std::to_string(key), "v"));
  room.run(Duration::seconds(1));
  room.at(away).image_steps_allowed = 0;
  room.isolated.clear();
  const auto sent = [&] { return room.member().replica.metrics().counts.snapshots_sent[MemberId(away)]; };
  REQUIRE(room.run_until([&] { return sent().began.has_value(); }));
  const RequestId backup = room.open(kv::Method::snapshot, {});
  const RequestId watcher = room.watch();
  room.give(DiskMeasured{200'000});
  room.rewrite(700);
  room.crowd();
  CHECK(room.is_canceled(watcher));
  REQUIRE(room.member().replica.store().unfreed_memory() > 2 * room.member().replica.memory().reserve());
  SUBCASE("as long as they move") {
    room.at(away).image_steps_allowed = 1'000'000;
    REQUIRE(room.run_until([&] { return room.at(away).replica.hash() == room.member().replica.hash(); }));
    CHECK(sent().failures == 0);
    room.run(Duration::seconds(5));
    REQUIRE(room.member().replica.store().is_compacted());
    room.give(BackupRead{.id = backup, .pages = {}, .digest = Bytes::copy_of("digest")});
    CHECK(room.end_of(backup) == "ok");
  }
  SUBCASE("a stalled backup yields like a watcher") {
    room.at(away).image_steps_allowed = 1'000'000;
    room.give(BackupRead{.id = backup, .pages = Bytes::copy_of(std::string(1'000, 'p')), .digest = {}});
    room.run(Duration::seconds(2));
    CHECK(room.end_of(backup) == "open");
    room.run(Duration::seconds(2));
    CHECK(room.end_of(backup) == "compacted");
  }
  SUBCASE("the snapshot yields before clients are closed") {
    room.give(MemoryCharged{Use::connections, 1'500'000});
    room.run(Duration::milliseconds(200));
    CHECK(sent().failures == 1);
    CHECK(room.member().replica.store().is_compacted());
  }
  SUBCASE("it yields before the disk is full") {
    room.give(DiskMeasured{20'000});
    room.run(Duration::milliseconds(200));
    CHECK(sent().failures == 1);
  }
  CHECK(room.member().replica.status().alarms.empty());
}

TEST_CASE("the keys of a lease wait until the pool has room for all of them, on a leader and on a follower") {
  Config config = testing::test_config();
  config.limits.answers_bytes_max = 1'000'000;
  Room room(3, config);
  room.call(kv::Method::lease_grant, testing::grant(7, 100));
  etcdserverpb::PutRequest put;
  put.set_lease(7);
  for (int key = 0; key < 40; ++key) {
    put.set_key(std::string(10'000, 'k') + std::to_string(key));
    room.call(kv::Method::put, encoded(put));
  }
  SUBCASE("leader") {}
  SUBCASE("follower") { room.led_by = room.follower(); }
  room.give(MemoryCharged{Use::answers, 700'000});
  etcdserverpb::LeaseTimeToLiveRequest request;
  request.set_id(7);
  request.set_keys(true);
  const std::uint64_t late = room.call(kv::Method::lease_time_to_live, encoded(request), 1);
  CHECK(room.member().replica.calls().demand().room_bytes > 400'000);
  room.run(Duration::seconds(8));
  CHECK(room.member().error(late) == ErrorCode::timeout);
  CHECK(room.member().replica.calls().demand().room_bytes == 0);
  const std::uint64_t served = room.call(kv::Method::lease_time_to_live, encoded(request), 2);
  CHECK(!room.member().has_answered(served));
  room.give(MemoryCharged{Use::answers, 500'000});
  const auto response = room.member().answer<etcdserverpb::LeaseTimeToLiveResponse>(served);
  REQUIRE(response.has_value());
  CHECK(response->keys_size() == 40);
  CHECK(response->grantedttl() == 100);
}

TEST_CASE("on a full connection, small gets and events go on while the pool is less than half full") {
  Room room(1, testing::test_config());
  const std::uint64_t pool_bytes = room.member().replica.memory().budget(Use::answers);
  const RequestId watcher = room.watch();
  const std::uint64_t held_bytes = pool_bytes / 8 * 3;
  bool is_served = true;
  std::size_t value_bytes = 6'000;
  room.give(MemoryCharged{Use::answers, held_bytes});
  SUBCASE("small") {}
  SUBCASE("large") { is_served = false, value_bytes = 200'000; }
  SUBCASE("half full") { is_served = false, room.give(MemoryCharged{Use::answers, pool_bytes / 2}); }
  room.give(ConnectionFull{0, true});
  room.call(kv::Method::put, testing::put(long_key, std::string(value_bytes, 'v')), 1);
  etcdserverpb::RangeRequest get;
  get.set_key(long_key);
  CHECK(room.member().has_answered(room.call(kv::Method::range, encoded(get))) == is_served);
  CHECK(room.member().received<WatchResponse>(watcher).size() == (is_served ? 2 : 1));
}

TEST_CASE("a response demands room only once its own client has taken what it got") {
  Config config = testing::test_config();
  config.limits.range_chunk_bytes = config.limits.range_bytes_a_step = 1'000;
  Room room(1, config);
  for (int key = 0; key < 20; ++key) room.call(kv::Method::put, testing::put(long_key + std::to_string(key), "v"));
  etcdserverpb::RangeRequest request;
  request.set_key("k");
  request.set_range_end("l");
  const RequestId id(100);
  testing::Driver& member = room.member();
  member.turn(
      {ClientRequest{.id = id, .method = kv::Method::range, .message = encoded(request), .caller = {.connection = 1}}});
  while (member.chunks.empty()) member.turn();
  member.turn({MemoryCharged{Use::answers, no_bound}, ConnectionFull{1, true}});
  CHECK(member.replica.calls().demand().room_bytes == 0);
  CHECK(!member.replica.calls().demand().has_full_connection);
  member.turn({StreamDrained{id, 1'000'000}});
  CHECK(member.replica.calls().demand().room_bytes == 1);
  CHECK(member.replica.calls().demand().has_full_connection);
}

}  // namespace
}  // namespace metastore::room_test
