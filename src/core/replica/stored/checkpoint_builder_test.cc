#include "core/replica/stored/checkpoint_builder.h"

#include <doctest/doctest.h>

#include <map>
#include <string>

#include "core/base/prng.h"
#include "core/replica/driver_test.h"
#include "core/replica/stored/state_rows.h"

namespace metastore {
namespace {

using testing::Driver;
using testing::encoded;
using testing::put;
using testing::test_config;

const std::string number_key(NumberKey(1).view());
const std::string revision_key(NumberKey(mvcc::RevisionPair{Revision(2), 0}).view());

std::string text(const Status<RowError>& status) { return status ? "" : status.error().cause; }

TEST_CASE("an image refuses invalid rows and names them") {
  const auto taken = [](Table table, std::string key, std::string value) {
    Image image;
    return text(image.take(table, key, value));
  };
  CHECK(taken(Table::state, "nonsense", "") == "the row 6e6f6e73656e7365 of table state is unknown to this version");
  CHECK(taken(Table::state, std::string(row_keys::applied), "") ==
        "the row 6170706c696564 of table state cannot be read");
  CHECK(taken(Table::records, "k", "v") == "the row 6b of table records cannot be read");
  CHECK(taken(Table::records, revision_key, std::string("\0junk", 5)) ==
        "the row 00000000000000020000000000000000 of table records is not a valid record");
  CHECK(taken(Table::leases, "k", "\2") == "the row 6b of table leases cannot be read");
  CHECK(taken(Table::members, number_key, "\1\1") == "the row 0000000000000001 of table members cannot be read");
  CHECK(taken(Table::alarms, "k", "") == "the row 6b of table alarms cannot be read");
  CHECK(taken(Table::alarms, std::string(NumberKey(kv::Alarm{kv::AlarmType::none, MemberId(7)}).view()), "") ==
        "the row 00000000000000000000000000000007 of table alarms is an alarm that is unknown to this version");
  CHECK(taken(static_cast<Table>(9), "k", "v") ==
        "the row 6b of table 9 belongs to a table that is unknown to this version");
  CHECK(Image().take(Table::state, "nonsense", "").error().kind == RowError::Kind::unknown);
  CHECK(Image().take(Table::records, "k", "v").error().kind == RowError::Kind::invalid);
  Image twice;
  CHECK(twice.take(Table::leases, number_key, "\2").ok());
  CHECK(!twice.take(Table::leases, number_key, "\2").ok());
}

TEST_CASE("a checkpoint keeps a table of members provisional, until it has adopted the leader's") {
  Members members;
  members.restore({.id = MemberId(1), .name = "stale"});
  members.restore_removed(MemberId(2));
  members.restore_provisional();
  RowWriter converted;
  put_members(converted, members);
  std::map<std::string, std::string> table;
  const auto stored_after = [&table](const Bytes& rows) {
    for (RowReader reader(rows.view()); const std::optional<Row> row = reader.next();) {
      if (row->table != Table::members) continue;
      table.erase(std::string(row->key));
      if (row->value.has_value()) table.emplace(row->key, *row->value);
    }
    Image image;
    for (const auto& [key, value] : table) REQUIRE(image.take(Table::members, key, value).ok());
    return image.members;
  };
  CHECK(stored_after(converted.take()).is_provisional());

  Members leaders;
  leaders.restore({.id = MemberId(1), .name = "current"});
  leaders.restore_removed(MemberId(3));
  members.adopt(leaders);
  kv::Applier applier;
  const Limits limits;
  CheckpointBuilder builder(Duration(), limits, LogIndex());
  const Members stored = stored_after(builder.take(Instant(), {LogIndex(1), Term(1), {}}, applier, members, "").rows);
  CHECK(!stored.is_provisional());
  CHECK(stored.hash() == leaders.hash());
}

TEST_CASE("a restart from a checkpoint and the log after it restores the same state") {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    Prng prng(seed, "checkpoints");
    Config config = test_config();
    config.limits.mark_entries = 1 + prng.below(20);
    config.limits.log_entries_kept = prng.below(10);
    config.limits.checkpoint_bytes = 1 + prng.below(2'000);
    config.checkpoint_interval = Duration::milliseconds(1 + static_cast<std::int64_t>(prng.below(50)));
    Driver driver(config);
    driver.lead();
    std::uint64_t last = 0;
    for (int step = 0; step < 150; ++step) {
      const std::string key(1, static_cast<char>('a' + prng.below(6)));
      std::vector<Event> events;
      switch (prng.below(8)) {
        case 0: {
          etcdserverpb::CompactionRequest request;
          request.set_revision(prng.between(std::int64_t{1}, driver.replica.status().revision.value()));
          events.push_back(driver.request(++last, kv::Method::compact, encoded(request)));
          break;
        }
        case 1: {
          etcdserverpb::DeleteRangeRequest request;
          request.set_key(key);
          request.set_range_end("d");
          events.push_back(driver.request(++last, kv::Method::delete_range, encoded(request)));
          break;
        }
        case 2: {
          etcdserverpb::LeaseGrantRequest request;
          request.set_id(prng.between(std::int64_t{1}, std::int64_t{3}));
          request.set_ttl(2);
          events.push_back(driver.request(++last, kv::Method::lease_grant, encoded(request)));
          break;
        }
        default: {
          etcdserverpb::PutRequest request;
          request.set_key(key);
          request.set_value(std::string(prng.below(40), 'v'));
          if (prng.chance(1, 3)) request.set_lease(prng.between(std::int64_t{1}, std::int64_t{3}));
          events.push_back(driver.request(++last, kv::Method::put, encoded(request)));
        }
      }
      driver.now = driver.now + Duration::milliseconds(static_cast<std::int64_t>(prng.below(40)));
      // Sometimes the disk and the engine are behind.
      driver.turn(std::move(events));
      if (prng.chance(1, 2)) driver.settle();
      if (!prng.chance(1, 15)) continue;
      driver.settle();
      Driver again(config, driver.recovered_with_image());
      again.rows = driver.rows;
      again.lead();
      REQUIRE(again.replica.status().revision >= driver.replica.status().revision);
      // The new leader's first entry changes no state. It has restarted the leases, so none has expired yet.
      CHECK(again.replica.hash() == driver.replica.hash());
      CHECK(again.replica.status().size_in_use_bytes == driver.replica.status().size_in_use_bytes);
      CHECK(again.replica.members().all() == driver.replica.members().all());
      CHECK(again.replica.status().cluster_version == driver.replica.status().cluster_version);
    }
    std::size_t marks = 0;
    for (const raft::LogWrite& write : driver.log) marks += write.mark.has_value() ? 1 : 0;
    CHECK(marks > 0);
    CHECK(!driver.rows.empty());
  }
}

TEST_CASE("an idle member still wakes up to checkpoint its last changes") {
  Driver driver;
  driver.lead();
  driver.now = driver.now + Duration::seconds(1);
  driver.turn({driver.request(1, kv::Method::put, put("a", "1"))});
  driver.settle();
  // It is too early for the next checkpoint.
  driver.turn({driver.request(2, kv::Method::put, put("b", "2"))});
  driver.settle();
  CHECK(driver.wake_at <= driver.now + driver.config.checkpoint_interval);
  driver.now = driver.wake_at;
  driver.turn();
  CHECK(driver.checkpoint.has_value());
}

TEST_CASE("while the engine is behind, the changes that wait for it are bounded") {
  Config config = test_config();
  config.limits.checkpoint_waiting_bytes_max = 1'000;
  Driver driver(config);
  driver.lead();
  std::uint64_t id = 0;
  for (int i = 0; i < 100; ++i) {
    driver.now = driver.now + Duration::seconds(1);
    driver.turn({driver.request(++id, kv::Method::put, put("k" + std::to_string(i), std::string(50, 'v')))});
    driver.turn({LogWritten{driver.log.back().id}});
  }
  CHECK(driver.error(id) == ErrorCode::too_many_requests);
  CHECK(driver.replica.status().revision < Revision(40));
  driver.written = driver.log.size();
  driver.settle();
  driver.turn({driver.request(++id, kv::Method::put, put("k", "v"))});
  driver.settle();
  CHECK(!driver.error(id).has_value());
}

TEST_CASE("small entries that rewrite a large value wait for the engine before their changes fill the memory") {
  Config config = test_config();
  config.limits = limits_for_memory(128 << 20);
  Driver driver(config);
  driver.lead();
  driver.turn({driver.request(1, kv::Method::put, put("k", std::string(1'000'000, 'v')))});
  driver.settle();
  etcdserverpb::PutRequest touch;
  touch.set_key("k");
  touch.set_ignore_value(true);
  for (std::uint64_t id = 2; id <= 50; ++id) driver.turn({driver.request(id, kv::Method::put, encoded(touch))});
  driver.turn({LogWritten{driver.log.back().id}});
  driver.written = driver.log.size();
  for (int turn = 0; turn < 100; ++turn) driver.turn();
  REQUIRE(driver.checkpoint.has_value());
  CHECK(driver.replica.status().revision < Revision(20));
  CHECK(driver.wake_at > driver.now);
  driver.settle();
  CHECK(driver.replica.status().revision == Revision(51));
}

}  // namespace
}  // namespace metastore
