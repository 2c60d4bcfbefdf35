// A member that was down for longer than the others keep log entries gets a snapshot, despite lost messages and
// crashes.
#include <doctest/doctest.h>

#include <set>
#include <string>
#include <vector>

#include "core/replica/cluster_driver_test.h"

namespace metastore {
namespace {

using etcdserverpb::WatchResponse;
using testing::Cluster;
using testing::encoded;
using testing::grant;
using testing::put;
using testing::test_config;

/// Few log entries are kept, and a snapshot has many parts.
Config small_config() {
  Config config = test_config();
  config.limits.log_entries_kept = 5;
  config.checkpoint_interval = Duration::milliseconds(100);
  config.limits.mark_entries = 3;
  config.limits.snapshot_part_bytes = 500;
  config.limits.snapshot_window_bytes = 1'500;
  config.limits.snapshot_keys_a_step = 7;
  return config;
}

/// A cluster of three members that counts the parts of snapshots.
struct Group : Cluster {
  explicit Group(const Config& config = small_config()) : Cluster(3, config) {
    loses = [this](const Envelope& envelope) {
      const bool is_lost = loses_also && loses_also(envelope);
      if (const auto* part = get_if<SnapshotPart>(&envelope.message)) {
        ++parts;
        images.insert(part->image);
        CHECK(part->rows.size() <= 700);
      }
      return is_lost;
    };
    begin();
    away = follower();
  }

  /// Makes `count` changes through the leader. Some are deletions.
  void change(int count) {
    for (; count > 0; --count) {
      const std::string key = "k" + std::to_string(changes % 40);
      if (changes % 7 == 3) {
        etcdserverpb::DeleteRangeRequest request;
        request.set_key(key);
        ask(leader(), ++last_id, kv::Method::delete_range, encoded(request));
      } else {
        ask(leader(), ++last_id, kv::Method::put, put(key, std::string(40, 'v') + std::to_string(changes)));
      }
      ++changes;
      run(Duration::milliseconds(10));
    }
  }
  void compact(std::int64_t revision) {
    etcdserverpb::CompactionRequest request;
    request.set_revision(revision);
    ask(leader(), ++last_id, kv::Method::compact, encoded(request));
    run(Duration::milliseconds(10));
  }
  Revision revision() { return at(leader()).replica.status().revision; }

  /// Whether all running members reach the same state within this time.
  bool agree(Duration most = Duration::seconds(30)) {
    return run_until(
        [this] {
          std::set<std::pair<LogIndex, std::uint64_t>> states;
          for (const std::uint64_t n : up()) {
            const ReplicaStatus status = at(n).replica.status();
            states.emplace(status.applied_index, at(n).replica.hash());
            if (status.applied_index != status.commit_index) return false;
          }
          return states.size() == 1 && leader() != 0;
        },
        most);
  }

  std::uint64_t away = 0;
  std::uint64_t last_id = 0;
  int changes = 0;
  std::size_t parts = 0;           ///< Number of parts sent.
  std::set<std::uint64_t> images;  ///< The images of these parts.
  std::function<bool(const Envelope&)> loses_also;
};

TEST_CASE("a member that was down for longer than log entries are kept catches up by a snapshot") {
  Group group;
  group.change(5);
  group.isolated.insert(group.away);
  group.change(60);
  group.compact(group.revision().value() - 20);
  group.change(60);
  CHECK(group.parts == 0);
  group.isolated.clear();
  REQUIRE(group.agree());
  CHECK(group.parts > 5);
  CHECK(group.images.size() == 1);
  CHECK(group.at(group.away).replica.members().all() == group.at(group.leader()).replica.members().all());
  CHECK(group.at(group.away).replica.status().cluster_version ==
        group.at(group.leader()).replica.status().cluster_version);

  const std::size_t parts = group.parts;
  group.change(20);
  REQUIRE(group.agree());
  group.crash(group.away);
  group.change(3);
  group.restart(group.away);
  REQUIRE(group.agree());
  CHECK(group.parts == parts);
  // The member can lead with the state from the snapshot.
  group.isolated.insert(group.leader());
  REQUIRE(group.run_until([&] { return group.leader() != 0; }));
  group.change(20);
  group.isolated.clear();
  REQUIRE(group.agree());
}

/// A member has restarted. Its engine stalls within the snapshot, while the others go on writing.
struct SlowReturn : Group {
  explicit SlowReturn(const Config& config = small_config()) : Group(config) {
    run(Duration::seconds(1));
    crash(away);
    change(60);
    restart(away);
    at(away).image_steps_allowed = 0;
    REQUIRE(run_until([this] { return parts > 0; }));
    change(100);
  }
  void resume() { at(away).image_steps_allowed = 1'000'000; }
  const raft::Raft& raft() { return at(leader()).replica.raft(); }
  std::uint64_t failures() { return at(leader()).replica.metrics().counts.snapshots_sent[MemberId(away)].failures; }
};

TEST_CASE_FIXTURE(SlowReturn,
                  "a returning member is ready only after its snapshot and the writes since, despite alarms") {
  for (const auto type : {etcdserverpb::NOSPACE, etcdserverpb::CORRUPT}) {
    etcdserverpb::AlarmRequest alarm;
    alarm.set_action(etcdserverpb::AlarmRequest::ACTIVATE);
    alarm.set_memberid(leader());
    alarm.set_alarm(type);
    ask(leader(), ++last_id, kv::Method::alarm, encoded(alarm));
  }
  loses_also = [this](const Envelope& envelope) {
    const auto* append = get_if<raft::AppendRequest>(&envelope.message);
    return envelope.to == MemberId(away) && append != nullptr && !append->entries.empty();
  };
  resume();
  run(Duration::seconds(2));
  CHECK(at(away).replica.status().applied_index > LogIndex(60));
  CHECK_FALSE(at(away).serves);
  loses_also = nullptr;
  REQUIRE(run_until([this] { return at(away).serves; }));
  CHECK(at(away).replica.status().alarms.size() == 2);
}

TEST_CASE_FIXTURE(SlowReturn, "the entries after a snapshot wait on the leader's disk, not in its memory") {
  const LogIndex snapshot = raft().floor_index();
  CHECK(raft().compacted_index() > snapshot.plus(70));
  CHECK(at(leader()).released() <= snapshot);
  SUBCASE("until the peer has them") {
    resume();
    REQUIRE(agree());
    CHECK(images.size() == 1);
    CHECK(failures() == 0);
  }
  SUBCASE("until the peer is dead") {
    crash(away);
    run(Duration::seconds(11));
    CHECK(failures() == 1);
  }
  SUBCASE("until a read fails") {
    at(leader()).reads_log = false;
    resume();
    REQUIRE(agree());
    CHECK(images.size() == 2);
    CHECK(failures() == 1);
  }
  change(1);
  CHECK(at(leader()).released() > snapshot.plus(70));
}

TEST_CASE("a transfer is counted as failed and starts again as soon as the entries after it exceed their limit") {
  Config config = small_config();
  config.limits.pinned_bytes_max = 7'000;
  SlowReturn group(config);
  CHECK(group.failures() == 1);
  CHECK(group.images.size() == 2);
  group.resume();
  CHECK(group.agree());
}

TEST_CASE("a snapshot resumes after a broken connection, and nothing is read again") {
  Group group;
  group.isolated.insert(group.away);
  group.change(200);
  std::size_t arrived = 0;
  bool is_broken = false;
  group.loses_also = [&](const Envelope& envelope) {
    if (holds_alternative<SnapshotPart>(envelope.message) && !is_broken) ++arrived;
    return is_broken && (envelope.from == MemberId(group.away) || envelope.to == MemberId(group.away));
  };
  group.isolated.clear();
  REQUIRE(group.run_until([&] { return arrived == 6; }));
  is_broken = true;
  group.run(Duration::seconds(5));
  is_broken = false;
  REQUIRE(group.agree());
  CHECK(group.images.size() == 1);
  CHECK(arrived > 10);
  // Only the parts that were under way were sent again.
  const std::size_t needed = arrived - 3;
  CHECK(group.parts <= needed + 10);
}

TEST_CASE("a snapshot gives the same state even if parts are lost, repeated or late") {
  Group group;
  group.isolated.insert(group.away);
  group.change(150);
  group.isolated.clear();
  group.repeats = true;
  int count = 0;
  group.loses_also = [&](const Envelope& envelope) {
    return holds_alternative<SnapshotPart>(envelope.message) && ++count % 5 == 0;
  };
  REQUIRE(group.agree(Duration::seconds(60)));
  CHECK(group.images.size() == 1);
}

TEST_CASE("when a leader fails while it sends a snapshot, the next leader sends one") {
  Group group;
  group.isolated.insert(group.away);
  group.change(150);
  const std::uint64_t former = group.leader();
  group.isolated.clear();
  REQUIRE(group.run_until([&] { return group.parts == 6; }));
  group.crash(former);
  REQUIRE(group.run_until([&] { return group.leader() != 0; }));
  CHECK(group.leader() != group.away);
  REQUIRE(group.agree());
  group.restart(former);
  REQUIRE(group.agree());
  group.change(10);
  REQUIRE(group.agree());
}

TEST_CASE("a receiver that crashes at any step recovers the old state or the new one, and catches up") {
  bool is_complete = false;
  for (std::size_t steps = 0; !is_complete; ++steps) {
    CAPTURE(steps);
    Group group;
    group.change(5);
    group.run(Duration::seconds(1));
    const std::uint64_t former_hash = group.at(group.away).replica.hash();
    group.isolated.insert(group.away);
    group.change(45);
    const std::uint64_t hash = group.at(group.leader()).replica.hash();
    group.at(group.away).image_steps_allowed = steps;
    group.isolated.clear();
    is_complete = group.agree(Duration::seconds(2));
    CHECK(group.at(group.away).replica.hash() == (is_complete ? hash : former_hash));
    group.crash(group.away);
    group.restart(group.away);
    const std::uint64_t restarted = group.at(group.away).replica.hash();
    CHECK((restarted == hash || restarted == former_hash));
    if (is_complete) CHECK(restarted == hash);
    REQUIRE(group.agree());
    group.change(5);
    REQUIRE(group.agree());
    REQUIRE(steps < 100);
  }
}

TEST_CASE("a watch gets every event that a snapshot brought, in order and once") {
  Group group;
  const RequestId stream(1'000'000);
  etcdserverpb::WatchRequest watch;
  watch.mutable_create_request()->set_key("k");
  watch.mutable_create_request()->set_range_end("l");
  group.post(group.away, StreamOpened{stream, kv::Method::watch});
  group.post(group.away, StreamRequest{stream, encoded(watch)});
  std::vector<std::int64_t> seen;
  const auto listen = [&] {
    for (const WatchResponse& response : group.at(group.away).received<WatchResponse>(stream)) {
      CHECK_FALSE(response.canceled());
      for (const mvccpb::Event& event : response.events()) seen.push_back(event.kv().mod_revision());
    }
  };
  group.change(10);
  listen();
  CHECK(seen.size() >= 8);
  group.isolated.insert(group.away);
  group.change(80);
  group.isolated.clear();
  REQUIRE(group.agree());
  CHECK(group.images.size() == 1);
  group.change(10);
  group.run(Duration::seconds(1));
  listen();
  std::vector<std::int64_t> expected;
  for (std::int64_t revision = 2; revision <= group.revision().value(); ++revision) expected.push_back(revision);
  CHECK(seen == expected);
}

TEST_CASE("a watch whose next events are compacted in the snapshot is canceled with the compacted revision") {
  Group group;
  const RequestId stream(1'000'000);
  etcdserverpb::WatchRequest watch;
  watch.mutable_create_request()->set_key("k");
  watch.mutable_create_request()->set_range_end("l");
  group.post(group.away, StreamOpened{stream, kv::Method::watch});
  group.post(group.away, StreamRequest{stream, encoded(watch)});
  watch.mutable_create_request()->set_start_revision(1'000);
  group.post(group.away, StreamRequest{stream, encoded(watch)});
  group.change(10);
  group.isolated.insert(group.away);
  group.change(60);
  group.at(group.away).received<WatchResponse>(stream);
  const std::int64_t compacted = group.revision().value() - 5;
  group.compact(compacted);
  group.change(30);
  group.isolated.clear();
  REQUIRE(group.agree());
  group.run(Duration::milliseconds(100));
  const auto responses = group.at(group.away).received<WatchResponse>(stream);
  REQUIRE(responses.size() == 1);
  CHECK(responses[0].watch_id() == 0);
  CHECK(responses[0].canceled());
  CHECK(responses[0].compact_revision() == compacted);
}

TEST_CASE("a snapshot contains leases and their keys, and the leases end when the leader revokes them") {
  Group group;
  group.isolated.insert(group.away);
  for (const std::int64_t id : {71, 72}) {
    group.ask(group.leader(), ++group.last_id, kv::Method::lease_grant, grant(id, id == 71 ? 3 : 3'000));
    group.run(Duration::milliseconds(10));
    etcdserverpb::PutRequest leased;
    leased.set_key("leased" + std::to_string(id));
    leased.set_lease(id);
    group.ask(group.leader(), ++group.last_id, kv::Method::put, encoded(leased));
  }
  group.change(60);
  group.isolated.clear();
  REQUIRE(group.agree());
  CHECK(group.images.size() == 1);
  etcdserverpb::MoveLeaderRequest move;
  move.set_targetid(group.away);
  group.ask(group.leader(), ++group.last_id, kv::Method::move_leader, encoded(move));
  REQUIRE(group.run_until([&] { return group.leader() == group.away; }));
  group.run(Duration::seconds(6));
  for (const std::uint64_t n : group.up()) {
    for (const auto& [key, count] : {std::pair("leased71", 0), {"leased72", 1}}) {
      group.ask(n, ++group.last_id, kv::Method::range, testing::range(key));
      group.run(Duration::milliseconds(300));
      const auto response = group.answer<etcdserverpb::RangeResponse>(n, group.last_id);
      REQUIRE(response.has_value());
      CHECK(response->kvs_size() == count);
    }
  }
}

TEST_CASE("a proposal whose outcome a snapshot has skipped is not proposed again") {
  Group group;
  // The proposal reaches the leader. After that, no message reaches the member.
  group.loses_also = [&](const Envelope& envelope) { return envelope.to == MemberId(group.away); };
  group.ask(group.away, 900'000, kv::Method::put, put("once", "v"));
  group.run(Duration::milliseconds(50));
  group.change(50);
  group.loses_also = nullptr;
  REQUIRE(group.agree());
  CHECK(group.images.size() == 1);
  group.ask(group.away, 900'001, kv::Method::put, put("later", "v"));
  group.run(Duration::seconds(10));
  CHECK(group.at(group.away).error(900'000).has_value());
  CHECK(outcome(*group.at(group.away).error(900'000)) == Outcome::unknown);
  CHECK(group.answer<etcdserverpb::PutResponse>(group.away, 900'001).has_value());
  group.ask(group.away, 900'002, kv::Method::range, testing::range("once"));
  group.run(Duration::seconds(1));
  const auto response = group.answer<etcdserverpb::RangeResponse>(group.away, 900'002);
  REQUIRE(response.has_value());
  REQUIRE(response->kvs_size() == 1);
  CHECK(response->kvs(0).version() == 1);
}

TEST_CASE("a compaction waits for a snapshot that reads the removed records, up to a limit of bytes") {
  for (const bool is_stuck : {false, true}) {
    Config config = small_config();
    if (is_stuck) config.limits.pinned_bytes_max = 100;
    Group group(config);
    CAPTURE(is_stuck);
    group.isolated.insert(group.away);
    group.change(150);
    bool stops = is_stuck;
    group.loses_also = [&](const Envelope& envelope) {
      return stops && holds_alternative<SnapshotPart>(envelope.message);
    };
    group.isolated.clear();
    REQUIRE(group.run_until([&] { return group.parts >= 3; }));
    const std::uint64_t leader = group.leader();
    const std::uint64_t freed = group.at(leader).replica.metrics().records_compacted;
    etcdserverpb::CompactionRequest request;
    request.set_revision(group.revision().value());
    request.set_physical(true);
    group.ask(leader, ++group.last_id, kv::Method::compact, encoded(request));
    if (is_stuck) {
      group.run(Duration::seconds(1));
      CHECK(group.at(leader).replica.metrics().records_compacted > freed);
      stops = false;
    }
    REQUIRE(group.agree(Duration::seconds(60)));
    CHECK(group.images.size() == (is_stuck ? 2 : 1));
    CHECK(group.at(leader).replica.metrics().records_compacted > freed);
  }
}

TEST_CASE("a member serves its former state while it receives a snapshot") {
  Group group;
  group.change(40);
  group.isolated.insert(group.away);
  group.change(60);
  group.isolated.clear();
  group.at(group.away).image_steps_allowed = 0;
  group.run(Duration::seconds(1));
  etcdserverpb::RangeRequest all;
  all.set_key("k");
  all.set_range_end("l");
  all.set_serializable(true);
  group.ask(group.away, 900'000, kv::Method::range, encoded(all));
  group.ask(group.away, 900'001, kv::Method::range, testing::range("k1"));
  group.run(Duration::milliseconds(100));
  CHECK(group.answer<etcdserverpb::RangeResponse>(group.away, 900'000).has_value());
  // A linearizable read waits.
  CHECK_FALSE(group.answer<etcdserverpb::RangeResponse>(group.away, 900'001).has_value());
  group.at(group.away).image_steps_allowed = 1'000;
  REQUIRE(group.agree());
  group.run(Duration::seconds(1));
  CHECK(group.answer<etcdserverpb::RangeResponse>(group.away, 900'001).has_value());
}

TEST_CASE("a follower that is short of memory keeps its store while it receives no snapshot") {
  testing::Cluster cluster(3);
  cluster.begin();
  const std::uint64_t follower = cluster.follower();
  cluster.post(follower, MemoryCharged{Use::gaps, cluster.at(follower).replica.memory().usable()});
  cluster.run(Duration::milliseconds(200));
  cluster.ask(follower, 1, kv::Method::range, testing::range("a", true));
  cluster.run(Duration::milliseconds(200));
  CHECK(cluster.answer<etcdserverpb::RangeResponse>(follower, 1).has_value());
}

}  // namespace
}  // namespace metastore
