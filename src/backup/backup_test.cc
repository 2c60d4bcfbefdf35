#include <doctest/doctest.h>

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "backup/database_survey.h"
#include "backup/etcd_log.h"
#include "backup/etcd_schema.h"
#include "backup/exporter.h"
#include "backup/memory_test.h"
#include "backup/status_text.h"
#include "backup/v2_keys.h"
#include "core/base/crc32c.h"
#include "core/base/prng.h"
#include "core/kv/command.h"
#include "core/kv/fields.h"
#include "core/kv/message.h"
#include "core/replica/replica.h"
#include "core/replica/stored/image_reader.h"
#include "storage/each_row.h"

namespace metastore::backup {
namespace {

constexpr std::uint64_t proposal = std::uint64_t{1} << 63;
using Rows = std::map<std::string, std::string>;

Bytes texts(BytesView first, BytesView second = "") {
  return kv::build_message([&](auto& out) {
    out.text(1, first);
    out.text(2, second);
  });
}

std::string bolt_file(const std::map<std::string, Rows>& all) {
  BoltWriter writer;
  for (const auto& [name, rows] : all) {
    for (const auto& [key, value] : rows) writer.add(key, value);
    writer.end_bucket(name);
  }
  const std::string first = writer.finish();
  return first + std::string(writer.take_pages().bytes.view());
}

Rows::value_type change(std::int64_t revision, BytesView key, std::int64_t lease = 0) {
  const Bytes message = kv::build_message([&](auto& out) {
    out.text(1, key);
    out.varint(2, revision);
    out.varint(3, revision);
    out.varint(4, 1);
    out.varint(6, lease);
  });
  return {std::string(mvcc::EtcdKey({Revision(revision)}, false).view()), std::string(message.view())};
}

port::StorageResult<Database> load_changes(const Rows& changes) {
  return load_bytes(bolt_file({{"key", changes}, {"meta", {}}}), HashCheck::skipped);
}

/// A restored member whose disk takes no time, with one Snapshot call whose client reads only when told to.
struct Rig final : port::Inbox {
  static constexpr RequestId call{1};

  explicit Rig(Limits limits = {}, bool has_engine = true)
      : engine(disk.engines.open().value()),
        exporter(has_engine ? engine.get() : nullptr, nullptr, nullptr, *this, 100) {
    REQUIRE(disk.restore({Image()}).ok());
    Config config{
        .member = MemberId(7), .cluster = ClusterId(9), .incarnation = Incarnation(2), .name = "m", .limits = limits};
    config.limits.stream_credit_bytes = 1;
    config.has_engine = has_engine;
    replica.emplace(config, recover(), now);
    pass(Duration::seconds(3));
    for (int i = 0; i < 20; ++i) ask(kv::Method::put, texts("k" + std::to_string(i % 10), std::string(1'000, 'v')));
  }

  Recovered recover() {
    storage::MemoryFiles files = disk.files;
    return storage::recover(files, disk.engines, {}, {}).value().recovered;
  }
  void post(Event event) override { inbox.push_back(std::move(event)); }
  void storage_failed(const port::StorageError& error) override { FAIL(error.message()); }

  void pass(Duration time = {}) {
    now = now + time;
    for (post(Woken{}); !inbox.empty();) {
      Effects effects;
      post(BatchEnded{});
      for (Event& event : std::exchange(inbox, {})) replica->step({now, std::move(event)}, effects);
      if (!effects.log_writes.empty()) post(LogWritten{effects.log_writes.back().id});
      if (effects.checkpoint) {
        REQUIRE(engine->write(*effects.checkpoint).ok());
        ++checkpoints;
        post(CheckpointWritten{effects.checkpoint->applied_index});
      }
      exporter.take(std::move(effects.backup_steps));
      for (const Chunk& chunk : effects.chunks) {
        BytesView blob;
        std::string message;
        for (const Bytes& part : chunk.parts) message += part.view();
        REQUIRE(kv::read_fields(message, kv::field(3, blob)));
        if (chunk.id != call) continue;
        file += blob;
        undrained += chunk.message_bytes;
      }
      for (const StreamEnd& end : effects.stream_ends) ends[end.id] = end.error;
      if (effects.wake_at <= now) post(Woken{});
    }
  }
  void ask(kv::Method method, Bytes message) {
    post(ClientRequest{RequestId(++requests), method, std::move(message)});
    pass();
  }
  void compact() {
    ask(kv::Method::compact, kv::build_message([&](auto& out) { out.varint(1, replica->status().revision); }));
    pass(Duration::seconds(1));
  }
  /// Makes the next checkpoint, which has the erases of a compaction.
  void write_on() {
    ask(kv::Method::put, texts("later"));
    pass(Duration::seconds(1));
  }
  void open(RequestId id = call) {
    post(StreamOpened{id, kv::Method::snapshot});
    post(StreamRequest{id, {}});
    pass();
  }
  std::optional<ErrorCode> read_to_end() {
    for (int i = 0; i < 1'000 && !ends.contains(call); ++i) {
      post(StreamDrained{call, std::exchange(undrained, 0)});
      pass(Duration::milliseconds(10));
    }
    return ends.at(call);
  }
  std::size_t stored_records() { return disk.engines.tables[Table::records].size(); }

  MemoryDisk disk;
  std::unique_ptr<port::Engine> engine;
  Exporter exporter;
  std::optional<Replica> replica;
  Instant now;
  std::vector<Event> inbox;
  std::uint64_t checkpoints = 0;
  std::uint64_t requests = 100;
  std::string file;
  std::uint64_t undrained = 0;
  std::map<RequestId, std::optional<ErrorCode>> ends;
};

TEST_CASE("trees of any depth are read back, and each branch has two children") {
  for (std::size_t count = 0; count < 70; ++count) {
    Rows rows;
    // Four such keys fill a page.
    for (std::size_t i = 0; i < count; ++i) rows[std::to_string(i) + std::string(990, 'k')].resize(i == 9 ? 9'000 : 0);
    storage::MemoryFiles files;
    const BytesView bytes = files.contents["file"] = bolt_file({{"rows", rows}});
    const auto file = files.open("file", port::OpenMode::read);
    Rows found;
    storage::EachRow collect([&](BytesView key, BytesView value) {
      found.emplace(key, value);
      return Done{};
    });
    REQUIRE(BoltReader::open(*file.value(), "file", nullptr).value().read("rows", collect).ok());
    CHECK(found == rows);
    for (std::size_t at = 0; at < bytes.size();) {
      const bolt::Header node = bolt::decode_header(bytes.substr(at));
      if (node.kind == bolt::Kind::branch) CHECK(node.count >= 2);
      at += (1 + node.overflow) * BoltWriter::page_bytes;
    }
  }
}

TEST_CASE("values of half a page waste little space") {
  Rows rows;
  for (int i = 0; i < 200; ++i) rows[std::to_string(i)].resize(2'100);
  CHECK(bolt_file({{"rows", rows}}).size() < 200 * 2'100 * 5 / 4);
}

TEST_CASE("a snapshot has the state at its call, whatever is written and compacted meanwhile") {
  for (const bool has_engine : {true, false}) {
    Rig rig({}, has_engine);
    rig.ask(kv::Method::delete_range, texts("k3"));
    const std::uint64_t hash = rig.replica->store().hash();
    const std::uint64_t bytes = rig.replica->store().encoded_bytes();
    rig.open();
    CHECK(rig.file.size() == 3 * BoltWriter::page_bytes);
    rig.ask(kv::Method::delete_range, texts("k", "l"));
    rig.write_on();
    rig.compact();
    CHECK(rig.replica->store().is_compacted());
    rig.write_on();
    REQUIRE(!rig.read_to_end());
    const Database database = load_bytes(rig.file).value();
    CHECK(database.state.store().hash() == hash);
    CHECK(database.state.store().encoded_bytes() == bytes);
    rig.write_on();
    CHECK(rig.stored_records() == 3);
  }
}

TEST_CASE("a snapshot of an idle member takes no checkpoint") {
  Rig rig;
  rig.write_on();
  const std::uint64_t checkpoints = rig.checkpoints;
  rig.open();
  REQUIRE(!rig.read_to_end());
  CHECK(rig.checkpoints == checkpoints);
  CHECK(load_bytes(rig.file).value().state.store().hash() == rig.replica->store().hash());
}

TEST_CASE("a key that is deleted and compacted during a snapshot stays deleted in the checkpoint") {
  Rig rig;
  rig.open();
  rig.ask(kv::Method::delete_range, texts("k3"));
  rig.ask(kv::Method::put, texts("other"));
  rig.compact();
  CHECK(load_bytes(rig.disk.snapshot(100)).value().state.store().hash() == rig.replica->store().hash());
}

TEST_CASE("a snapshot ends when too many erases wait for it") {
  Rig rig({.pinned_bytes_max = 5});
  rig.open();
  rig.compact();
  rig.write_on();
  CHECK(rig.read_to_end() == ErrorCode::compacted);
  rig.write_on();
  CHECK(rig.stored_records() == 12);
}

TEST_CASE("of two snapshots only the older one ends, and the newer one has no compacted records") {
  Rig rig({.pinned_bytes_max = 12'000});
  rig.open(RequestId(2));
  rig.ask(kv::Method::delete_range, texts("k3"));
  rig.write_on();
  rig.compact();
  const std::uint64_t hash = rig.replica->store().hash();
  rig.open();
  CHECK(rig.stored_records() == 22);
  CHECK(rig.ends.empty());
  rig.ask(kv::Method::delete_range, texts("k5", "k8"));
  rig.write_on();
  rig.compact();
  CHECK(rig.ends.at(RequestId(2)) == ErrorCode::compacted);
  rig.write_on();
  CHECK(rig.stored_records() == 15);
  REQUIRE(!rig.read_to_end());
  CHECK(load_bytes(rig.file).value().state.store().hash() == hash);
  CHECK(!rig.file.contains("k3"));
}

TEST_CASE("calls beyond the limit are refused until a client leaves") {
  Rig rig({.backups_max = 1});
  rig.open(RequestId(2));
  rig.open(RequestId(3));
  CHECK(rig.ends.at(RequestId(3)) == ErrorCode::too_many_requests);
  rig.post(StreamClosed{RequestId(2)});
  rig.pass();
  rig.open();
  CHECK(!rig.read_to_end());
}

TEST_CASE("a file that is cut, has a flipped byte or lacks a page is refused") {
  Rig rig;
  rig.write_on();
  const std::string whole = rig.disk.snapshot(1);
  CHECK(whole == rig.disk.snapshot(1'000'000));
  for (std::size_t at = 0; at < whole.size(); at += at % BoltWriter::page_bytes < 32 ? 1 : 1'016) {
    std::string flipped = whole;
    flipped[at] ^= 1;
    REQUIRE(!load_bytes(flipped));
    REQUIRE(!load_bytes(whole.substr(0, at)));
    MemoryDisk disk;
    REQUIRE(!disk.restore_file(flipped, HashCheck::required, 0));
    REQUIRE(disk.files.contents.empty());
  }
  // Without the hash, the structure shows it. The pages of the keys are the last.
  for (std::size_t pages = 1; pages <= 6; ++pages) {
    std::string holed = whole.substr(0, whole.size() - Sha256::digest_bytes);
    holed.replace(holed.size() - pages * BoltWriter::page_bytes, BoltWriter::page_bytes, BoltWriter::page_bytes, '\0');
    CHECK(!load_bytes(holed, HashCheck::skipped));
  }
}

TEST_CASE("a wrong hash is the error, also where the damage shows in the rows") {
  Rig rig;
  rig.write_on();
  std::string bytes = rig.disk.snapshot(1'000'000);
  bytes[bytes.find("k3") - 1] ^= 0x40;
  const std::string expected = "file is damaged: its SHA-256 hash does not match its contents";
  CHECK(load_bytes(bytes, HashCheck::skipped).error().message().contains("of the bucket 'key'"));
  CHECK(load_bytes(bytes).error().message() == expected);
  storage::MemoryFiles files;
  files.contents["file"] = bytes;
  const auto file = files.open("file", port::OpenMode::read);
  CHECK(status_of(open_snapshot(*file.value(), "file", HashCheck::required, nullptr).value()).error().message() ==
        expected);
}

/// A database with the whole history of random changes, and a compaction that has not removed any of them yet.
std::string random_database(Prng& prng) {
  mvcc::Store store;
  Rows changes;
  for (std::uint64_t left = prng.below(40); left > 0; --left) {
    mvcc::Transaction transaction(store);
    for (std::uint64_t operations = 1 + prng.below(3); operations > 0; --operations) {
      const std::string key = "k" + std::to_string(prng.below(6));
      const std::string value(prng.chance(1, 3) ? prng.below(9'000) : 1, 'v');
      if (prng.chance(1, 3)) {
        transaction.delete_range({key, ""});
      } else {
        transaction.put(key, value, LeaseId(prng.between(0, 3)));
      }
    }
    transaction.commit();
  }
  for (const auto& [revision, record] : records_by_revision(store, mvcc::never_compacted))
    changes.emplace(mvcc::EtcdKey(revision, record.tombstone()).view(), record.encoded());
  Rows meta;
  if (prng.chance(3, 4))
    meta[etcd_keys::scheduled_compaction] = change(prng.between(1, store.current_revision().value()), "").first;
  const Bytes lease = kv::build_message([](auto& out) {
    out.varint(proto::Lease::ID, 1);
    out.varint(proto::Lease::TTL, 60);
  });
  const Rows leases = {{std::string(NumberKey(1).view()), std::string(lease.view())}};
  return bolt_file({{"key", changes}, {"meta", meta}, {"lease", leases}});
}

TEST_CASE("a restore without a store writes the same rows as one with a store") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    Prng prng(seed, "database");
    const std::string bytes = random_database(prng);
    const std::uint64_t bump = seed % 3 == 0 ? 1'000 : 0;
    const Database loaded = load_bytes(bytes, HashCheck::skipped, bump).value();
    MemoryDisk expected;
    REQUIRE(expected.restore(loaded.state).ok());
    MemoryDisk disk;
    REQUIRE(disk.restore_file(bytes, HashCheck::skipped, bump).value() == loaded.live_keys());
    REQUIRE(disk.engines.tables == expected.engines.tables);
    // Large values leave gaps in the pages, which end anywhere in a slice.
    const std::string snapshot = disk.snapshot(1 + prng.below(20'000));
    REQUIRE(snapshot == disk.snapshot(1'000'000));
    REQUIRE(load_bytes(snapshot).value().state.store().hash() == loaded.state.store().hash());
  }
}

TEST_CASE("a file that changes during a restore gives no member") {
  Rig rig;
  rig.write_on();
  MemoryDisk disk;
  const auto flip = [](std::string& file) { file[file.rfind("vvv")] ^= 1; };
  const auto restored = disk.restore_file(rig.disk.snapshot(100), HashCheck::required, 0, flip);
  REQUIRE(!restored);
  CHECK(restored.error().message() == "file has changed while it was read");
  CHECK(!storage::recover(disk.files, disk.engines, {}, {}));
}

TEST_CASE("another program's bbolt file, and a history with a gap, are refused") {
  CHECK(load_bytes(bolt_file({{"images", {}}})).error().message() ==
        "file is not a snapshot: it is a bbolt file without etcd's buckets");
  CHECK(load_changes({change(2, "a"), change(4, "b")}).error().message() ==
        "file is damaged: row 2 of the bucket 'key' is missing or not valid");
}

TEST_CASE("a key whose lease is missing is kept, with a note") {
  const Database database = load_changes({change(2, "a", 5)}).value();
  CHECK(database.state.applier->lessor().keys(LeaseId(5)).value() == std::vector<BytesView>{"a"});
  CHECK(database.notes.size() == 1);
}

TEST_CASE("alarms and leases survive a snapshot, and leases get their whole time") {
  const OfflineState offline{Image()};
  kv::Applier& state = *offline.applier;
  state.alarms().raise({kv::AlarmType::nospace, MemberId(3)});
  REQUIRE(state.lessor().restore(LeaseId(-4), 600, 70));
  MemoryDisk disk;
  REQUIRE(disk.restore(offline).ok());
  state.lessor().note({LeaseId(-4), 0}, Instant());
  CHECK(load_bytes(disk.snapshot(100)).value().state.applier->hash() == state.hash());
}

TEST_CASE("the empty row of a bump stays in HashKV and in both kinds of snapshot, but not in the state's hash") {
  for (const std::int64_t bump : {2, 4, 6}) {
    const std::int64_t current = std::max<std::int64_t>(bump, 5);
    Rows rows = {change(3, "a"), change(5, "b")};
    const Rows meta = {{etcd_keys::scheduled_compaction, change(current, "").first}};
    const auto load = [&] {
      return load_bytes(bolt_file({{"key", rows}, {"meta", meta}}), HashCheck::skipped).value();
    };
    const std::uint64_t state_hash = load().state.applier->hash();
    rows[change(bump, "").first] = "";
    std::uint32_t expected = crc32c_extend(0, "key");
    for (const auto& [key, value] : rows) expected = crc32c_extend(expected, key + value);
    const Database database = load();
    MemoryDisk disk;
    REQUIRE(disk.restore(database.state).ok());
    CHECK(database.state.applier->hash() == state_hash);
    CHECK(mvcc::hash_kv(load_bytes(disk.snapshot(1)).value().state.store(), Revision(current)) == expected);

    const Bytes sent = small_tables(*database.state.applier, {}, "");
    Image peer(Image::Source::snapshot);
    for (RowReader reader(sent.view()); const std::optional<Row> row = reader.next();) {
      CHECK(row->key != row_keys::bump);
      REQUIRE(peer.take(row->table, row->key, *row->value).ok());
    }
    REQUIRE(peer.finish().ok());
    CHECK(peer.applier->store().bump_revision() == Revision(bump));
  }
}

TEST_CASE("after a restore with a bump, the last row of a snapshot has the bumped revision") {
  const Rows meta = {{etcd_keys::scheduled_compaction, change(2, "").first}};
  const Database database =
      load_bytes(bolt_file({{"key", {change(2, "a")}}, {"meta", meta}}), HashCheck::skipped, 100).value();
  MemoryDisk disk;
  REQUIRE(disk.restore(database.state).ok());
  const Database restored = load_bytes(disk.snapshot(1)).value();
  CHECK(restored.state.store().bump_revision() == Revision(102));
  CHECK(restored.state.store().current_revision() == Revision(102));
  CHECK(restored.state.store().live_keys() == 1);
}

TEST_CASE("a survey counts each row once, and refuses a machine that is too small") {
  Rows rows;
  for (std::int64_t revision = 2; revision < 3'002; ++revision) {
    rows[change(revision, "").first] = kv::build_message([](auto& out) { out.text(5, std::string(997, 'v')); }).view();
  }
  storage::MemoryFiles files;
  files.contents[std::string(storage::etcd_database)] = bolt_file({{"key", rows}, {"members", {{"1", ""}, {"2", ""}}}});
  const DatabaseSurvey survey = survey_database(files, {}).value();
  CHECK(survey.kept_bytes < 1'000'000);
  CHECK(survey.has_peers);
  std::vector<std::string> notes;
  CHECK(check_memory(survey, {.memory_bytes = 64 << 20}, notes).ok());
  CHECK(notes.empty());
  CHECK(check_memory({.kept_bytes = 30 << 20}, {.memory_bytes = 64 << 20}, notes).ok());
  CHECK(notes.at(0).starts_with("The member would be full after the swap"));
  CHECK(!check_memory({.kept_bytes = 40 << 20}, {.memory_bytes = 64 << 20}, notes));
  CHECK(!check_disk(files, survey, {.limits = {.engine_file_bytes_max = 4 << 20}}, false));
}

TEST_CASE("a key of v2 counts until it is surely deleted or expired") {
  V2Keys keys;
  keys.apply({.method = "PUT", .path = "/0/version"});
  keys.apply({.method = "QGET", .path = "/1/read"});
  keys.apply({.method = "PUT", .path = "/1/directory", .is_directory = true});
  keys.apply({.method = "PUT", .path = "/1/missing", .must_exist = true});
  CHECK(!keys.first());
  keys.restore("/a/b", "v", "2024-02-29T01:30:00.5+01:30");
  keys.apply({.method = "DELETE", .path = "/1", .is_recursive = true});
  keys.apply({.method = "DELETE", .path = "/1/a"});
  keys.apply({.method = "DELETE", .path = "/1/a/b", .previous_value = "other"});
  keys.apply({.method = "SYNC", .now_ns = 1'709'164'800'499'999'999});
  CHECK(keys.first() == "/a/b");
  SUBCASE("by time") { keys.apply({.method = "SYNC", .now_ns = 1'709'164'800'500'000'000}); }
  SUBCASE("by value") { keys.apply({.method = "DELETE", .path = "/1/a/b", .previous_value = "v"}); }
  SUBCASE("with its directory") { keys.apply({.method = "DELETE", .path = "/1/a", .is_recursive = true}); }
  CHECK(!keys.first());
  keys.apply({.method = "POST", .path = "/1/queue"});
  CHECK(keys.first() == "/queue/");
}

TEST_CASE("sizes are rounded as by etcdutl") {
  const std::pair<std::uint64_t, std::string> sizes[] = {
      {20'480, "20 kB"}, {53'500, "54 kB"}, {24'576, "25 kB"}, {2'150'400, "2.2 MB"}, {9'990'000'000, "10 GB"}};
  for (const auto& [bytes, text] : sizes) {
    CHECK(describe({0xab, Revision(2), 1, bytes, ""}, "simple") == "ab, 2, 1, " + text + ", \n");
  }
}

TEST_CASE("migration applies what etcd's log has behind the database") {
  storage::FrameBuffer frames(0);
  const auto add = [&](std::uint64_t term, std::uint64_t index, const Bytes& data) {
    frames.add(raft::Entry{Term(term), LogIndex(index), raft::EntryType::normal, data});
  };
  const auto put = [](BytesView key) { return kv::encode_command(proposal, kv::Method::put, texts(key).view()); };
  frames.add_crc();
  frames.add(storage::Metadata{MemberId(1), ClusterId(2)});
  frames.add(raft::Mark{});
  add(1, 1, put("applied"));
  frames.add(raft::HardState{Term(1), MemberId(), LogIndex(1)});
  Database database{{Image()}};
  database.state.applied.index = LogIndex(1);
  const mvcc::Store& store = database.state.store();
  const auto migrate = [&](std::size_t cut = 0) {
    storage::MemoryFiles log;
    std::string& bytes = log.contents[storage::file_name({})];
    for (const BytesView part : frames.parts()) bytes += part;
    bytes.resize(bytes.size() - cut);
    return apply_etcd_log(
        log, database, {[](BytesView password, BytesView) { return "hash of " + std::string(password); }, 2}, nullptr);
  };

  SUBCASE("uncommitted entries count, replaced and torn ones do not") {
    add(1, 2, put("replaced"));
    add(1, 3, put("dropped"));
    add(2, 2, put("kept"));
    add(2, 3, put("torn"));
    const LogEnd end = migrate(16).value();
    CHECK((end.term == Term(2) && end.index == LogIndex(2)));
    CHECK(store.live_keys() == 1);
    CHECK(store.get("kept", Revision(2)));
  }
  SUBCASE("a clear password is hashed, and only etcd's checks refuse an anonymous entry") {
    add(1, 2, kv::encode_command(proposal, kv::Method::user_add, texts("root", "pw").view()));
    add(1, 3, kv::encode_command(proposal, kv::Method::user_grant_role, texts("root", "root").view()));
    add(1, 4, kv::encode_command(proposal, kv::Method::auth_enable, ""));
    add(1, 5, put("denied"));
    add(1, 6, kv::encode_command(proposal, kv::Method::lease_grant, kv::with_lease("", LeaseId(5), 60).view()));
    add(1, 7, kv::with_caller(kv::encode_compaction(proposal, Revision(1)).view(), {}));
    add(1, 8, kv::with_caller(kv::encode_alarm(proposal, {kv::AlarmType::nospace, MemberId(1)}).view(), {}));
    REQUIRE(migrate().ok());
    CHECK(database.state.applier->accounts().find_user("root")->password_hash == "hash of pw");
    CHECK(store.live_keys() == 0);
    CHECK(store.compact_revision() == Revision(1));
    CHECK(database.state.applier->lessor().exists(LeaseId(5)));
    CHECK(database.state.applier->alarms().is_raised(kv::AlarmType::nospace));
  }
  SUBCASE("a snapshot of the leader must be in the database") {
    frames.add(raft::Mark{LogIndex(9), Term(2), {}});
    frames.add(raft::HardState{Term(2), MemberId(), LogIndex(9)});
    CHECK(migrate().error().message().starts_with("the log lacks entries after 1"));
    database.state.applied.index = LogIndex(9);
    CHECK(migrate().value().index == LogIndex(9));
  }
  SUBCASE("an unknown request is refused") {
    add(1, 2, kv::build_message([](auto& out) { out.text(77, "x"); }));
    CHECK(migrate().error().message().starts_with("entry 2 cannot be applied"));
  }
}

}  // namespace
}  // namespace metastore::backup
