#include "recorder/recorder.h"

#include <doctest/doctest.h>

#include "core/base/base64.h"
#include "core/base/field_codec.h"
#include "core/replica/driver_test.h"
#include "core/replica/stored/baseline.h"
#include "core/replica/stored/state_rows.h"
#include "recorder/block_reader.h"
#include "recorder/digest.h"
#include "recorder/redaction.h"
#include "sim/world/loop_sim.h"
#include "storage/files_memory.h"
#include "storage/wal_record.h"

namespace metastore::recorder {
namespace {

/// A leader whose recorder writes only when the world runs.
struct Recorded final : testing::Driver, port::Logger {
  static Config recorded_config() {
    Config recorded = testing::test_config();
    recorded.erases_wait = true;
    return recorded;
  }
  Recorded() : Driver(recorded_config()) {
    lead();
    loop.start_at(now);
    REQUIRE(recorder.start().ok());
  }
  void log(const std::vector<LogLine>& lines) override {
    const auto* reason = get_if<std::string>(&lines[0].fields[0].value);
    logged.push_back(reason != nullptr ? *reason : std::string(lines[0].message));
  }
  /// Returns whether the request was answered in its turn.
  bool read(std::size_t key_bytes) {
    const Input inputs[] = {
        {loop.now(), request(1, kv::Method::range, testing::range(std::string(key_bytes, 'k'), true))},
        {loop.now(), BatchEnded{}}};
    Effects effects;
    recorder.begin_turn(inputs);
    for (const Input& input : inputs) replica.step(input, effects);
    recorder.end_turn(effects);
    return effects.replies.size() == 1;
  }
  void run_disk() {
    while (world.step()) {
    }
  }

  sim::World world;
  sim::LoopSim loop{world, Prng(1, "loop")};
  sim::WorkerSim worker{world, Prng(1, "worker"), {Duration::seconds(20), Duration::seconds(20)}};
  storage::MemoryFiles files;
  std::vector<std::string> logged;
  Recorder recorder{replica, 512 << 20, {}, {loop, files, files, worker, nullptr, *this}};
};

/// The number of blocks before the end or the first damage, and whether there was damage.
std::pair<int, bool> read_blocks(port::Files& files, std::uint64_t number) {
  auto file = FileReader::open(files, numbered_name(number, turns_suffix));
  if (!file) return {0, true};
  for (int count = 0;; ++count) {
    const auto block = file.value().next();
    if (!block || !block.value()) return {count, !block};
  }
}

TEST_CASE("a slow or full disk costs turns of the trace, and no request") {
  for (const bool is_full : {false, true}) {
    Recorded member;
    if (is_full) member.files.room = 1'500'000;
    for (int i = 0; i < (is_full ? 5 : 40); ++i) CHECK(member.read(1'000'000));
    CHECK(member.recorder.counts().bytes < 20'000'000);
    member.run_disk();
    CHECK(member.logged == std::vector<std::string>{is_full ? "the disk failed" : "the disk is too slow"});
    CHECK_FALSE(read_blocks(member.files, 1).second);
    member.files.room = 1'000'000;
    CHECK(member.read(1));
    member.run_disk();
    CHECK_FALSE(FileReader::open(member.files, numbered_name(2, turns_suffix)).value().next_head().value().continues);
  }
}

TEST_CASE("the ring takes half of what the disk can spare, and nothing of a disk that is nearly full") {
  storage::MemoryFiles files;
  files.disk_bytes = 300'000;
  Ring ring(files, files, 1'000'000, 100'000);
  std::uint64_t number = 0;
  const auto files_after = [&](int count, std::uint64_t first_loadable) {
    for (int i = 0; i < count; ++i) {
      REQUIRE(ring.begin_file(++number, {}).ok());
      REQUIRE(ring.append({BlockKind::anchor, std::string(9'900, 'a')}).ok());
      REQUIRE(ring.keep_up(false, {first_loadable}).ok());
    }
    return files.contents.size();
  };
  CHECK(files_after(30, 0) == 10);
  CHECK(files_after(1, 27) == 5);
  // A replaced engine's file counts too, and leaves with the anchors that need it.
  files.contents[storage::path_in(storage::engine_directory, numbered_name(number, engine_link_suffix))].resize(
      150'000);
  CHECK(files_after(0, 0) == 6);
  REQUIRE(ring.keep_up(false, {}).ok());
  CHECK(ring.needs_anchor());
  CHECK(files_after(1, 0) == 1);
  files.disk_bytes = 110'000;
  CHECK(files_after(1, 0) == 0);
}

TEST_CASE("the ring writes no anchor that would fill the disk") {
  storage::MemoryFiles files;
  files.disk_bytes = 110'000;
  Ring ring(files, files, 1'000'000);
  REQUIRE(ring.begin_file(1, {}).ok());
  CHECK_FALSE(ring.append({BlockKind::anchor, std::string(100'000, 'a')}).ok());
  CHECK(files.contents.empty());
}

TEST_CASE("the recorder stops before the disk is full, and begins again when there is room") {
  Recorded member;
  struct Idle final : port::Job {
    void run() override {}
    void done() override {}
  } idle;
  const auto files_with = [&](std::uint64_t disk_bytes) {
    member.files.disk_bytes = disk_bytes;
    for (int i = 0; i < 3; ++i) {
      // A job of the disk takes longer than the recorder pauses.
      member.worker.submit(idle);
      member.run_disk();
      CHECK(member.read(1));
      member.run_disk();
    }
    return member.files.contents.size();
  };
  CHECK(files_with(200 << 20) == 0);
  CHECK(member.logged ==
        std::vector<std::string>{"the disk is nearly full; the trace is removed", "the ring has no room"});
  CHECK(member.recorder.counts().replayable == Duration());
  CHECK(files_with(2'000 << 20) == 1);
  CHECK(member.recorder.counts().replayable > Duration());
}

TEST_CASE("the default size is a twentieth of the disk, from 512 MiB to 8 GiB") {
  CHECK(default_ring_bytes(1'000'000'000) == 512 << 20);
  CHECK(default_ring_bytes(100'000'000'000) == 5'000'000'000);
  CHECK(default_ring_bytes(1'000'000'000'000) == std::uint64_t{8} << 30);
}

TEST_CASE("a base is due after a start, after a gap, after four stores of log, and three times in a ring") {
  const auto due_files = [](std::uint64_t ring_bytes) {
    Reach reach(Duration::max());
    std::vector<std::uint64_t> numbers;
    for (std::int64_t i = 1; i <= 12; ++i) {
      const auto number = static_cast<std::uint64_t>(i);
      reach.add({number, {.continues = i != 1 && i != 7, .compacted = Revision(i), .store_bytes = 100}});
      reach.on_turn(number, 100, Duration::seconds(1));
      CHECK_FALSE(reach.due(Revision(i), ring_bytes));
      if (const auto due = reach.due(Revision(i + 1), ring_bytes))
        reach.on_saved({due->first->number, numbers.emplace_back(due->last->number)});
      reach.on_erased(Revision(i + 1));
    }
    CHECK(reach.replayable() == Duration::seconds(12));
    reach.on_removed_before(2);
    CHECK(reach.first_loadable() == numbers[1]);
    CHECK(reach.replayable() == Duration::seconds(13 - static_cast<std::int64_t>(numbers[1])));
    return numbers;
  };
  CHECK(due_files(10'000) == std::vector<std::uint64_t>{1, 5, 7, 11});
  CHECK(due_files(600) == std::vector<std::uint64_t>{1, 3, 5, 7, 9, 11});
}

TEST_CASE("a base counts toward the ring, leaves with its last anchor, and is removed if it is incomplete") {
  storage::MemoryFiles files;
  Ring ring(files, files, 100'000);
  for (const std::uint64_t number : {1U, 2U, 3U, 4U}) REQUIRE(ring.begin_file(number, {}).ok());
  const Block rows{BlockKind::rows, std::string(30'000, 'r')};
  REQUIRE(ring.append_to_base({1, 2}, rows, true).ok());
  REQUIRE(ring.append_to_base({3, 3}, rows, false).ok());
  CHECK(ring.own_bytes() > 60'000);
  CHECK(ring.append_to_base({3, 3}, rows, true).error().cause == base_too_large);
  CHECK(files.contents.size() == 5);
  REQUIRE(ring.append_to_base({3, 3}, rows, false).ok());
  Ring restarted(files, files, 100'000);
  REQUIRE(restarted.open({}).ok());
  REQUIRE(restarted.keep_up(false, {2}).ok());
  CHECK(files.exists(base_name({1, 2})));
  REQUIRE(restarted.keep_up(false, {3}).ok());
  CHECK(files.contents.size() == 2);
  CHECK(restarted.own_bytes() < 1'000);
}

TEST_CASE("waiting erases take a few bytes each, and return in their order and in slices") {
  RowWriter writer;
  for (std::int64_t i = 0; i < 50'000; ++i)
    writer.erase(Table::records, NumberKey(mvcc::RevisionPair{Revision(i * 7'919 % 200'000), i % 3}).view());
  const Bytes rows = writer.take();
  const mvcc::Store store;
  WaitingErases erases;
  Checkpoint checkpoint{{}, rows, rows.size()};
  erases.take(checkpoint, store);
  CHECK(checkpoint.rows.empty());
  CHECK(erases.count() == 50'000);
  CHECK(erases.held_bytes() < rows.size() / 4);
  std::string returned;
  while (erases.count() > 0) {
    const Bytes slice = erases.pop();
    CHECK(slice.size() < rows.size() / 2);
    returned += slice.view();
  }
  CHECK((returned == rows.view()));
  CHECK(erases.held_bytes() == 0);
}

TEST_CASE("an entry is found by its index and term, also after it was replaced or written again") {
  const auto data = [](std::uint64_t index, std::uint64_t term) {
    return Bytes::copy_of(std::to_string(index) + std::string(400'000, 'd') + std::to_string(term));
  };
  const std::pair<std::uint64_t, std::uint64_t> written[] = {{3, 1}, {4, 1}, {2, 2}, {3, 2}, {2, 1}, {3, 1},
                                                             {4, 1}, {5, 1}, {6, 1}, {7, 1}, {8, 1}, {9, 1}};
  storage::MemoryFiles files;
  const std::string segment = storage::file_name({});
  LogEntries log(files, {});
  storage::FrameBuffer frames(0);
  for (const auto& [index, term] : written) {
    const raft::Entry entry{.term = Term(term), .index = LogIndex(index), .data = data(index, term)};
    frames.add(entry);
    for (const BytesView part : frames.parts()) files.contents[segment] += part;
    frames.clear();
    // It follows a log that grows.
    CHECK(log.find(LogIndex(index), Term(term)).ok());
  }
  for (const auto& [index, term] : written) CHECK((log.find(LogIndex(index), Term(term)).value() == data(index, term)));
  CHECK(log.find(LogIndex(4), Term(2)).error() == "the log lacks entry 4 of term 2");
  LogEntries damaged(files, {});
  files.contents[segment][500'000] = 'x';
  CHECK(damaged.find(LogIndex(9), Term(1)).error().contains("is damaged at offset"));
}

TEST_CASE("a flipped bit is found in every byte of a file") {
  Recorded member;
  member.read(1);
  member.run_disk();
  REQUIRE(read_blocks(member.files, 1) == std::pair(3, false));
  int bit = 0;
  for (char& byte : member.files.contents.begin()->second) {
    const char original = std::exchange(byte, static_cast<char>(byte ^ (1 << (++bit % 8))));
    REQUIRE(read_blocks(member.files, 1).second);
    byte = original;
  }
}

TEST_CASE("an anchor of another build is loaded by the names of its fields, and others are skipped by their shapes") {
  Recorded member;
  std::string skipped;
  const auto loaded = [&](std::string_view names, std::string_view other) {
    Block anchor = BlockWriter().anchor(member.replica);
    anchor.fields.replace(anchor.fields.find(names), names.size(), other);
    LogEntries log;
    AnchorLoader loader(head_of(member.replica), anchor, log);
    auto replica = loader.load();
    skipped = loader.skipped_fields();
    return replica;
  };
  CHECK(loaded("member, cluster", "cluster, member").value()->config().member == MemberId(9));
  CHECK(skipped.empty());
  CHECK(loaded("pre_vote", "pro_vote").value()->config().name == member.replica.config().name);
  CHECK(skipped == "pro_vote");
  constexpr std::string_view whole = "state_, calls_, parts_, router_;oooo";
  CHECK(loaded(whole, "stute_, culls_, ports_, router_;oooo").ok());
  CHECK(skipped == joined({"culls_", "ports_", "stute_"}));
  for (const std::string shapes : {"o!oo", "o<>o", "o(!)"})
    CHECK(loaded(whole, "state_, culls_, parts_, router_;" + shapes).error().ends_with("culls_, and cannot skip it"));
}

TEST_CASE("shapes are taken whole, and the releases' are known") {
  std::string_view shapes = "?*(n<()o>)sb";
  CHECK(take_shape(shapes) == shape_of<std::optional<std::map<Term, Variant<Done, raft::Entry>>>>());
  CHECK(shapes == "sb");
  CHECK(released_shapes("differing_, marks_at_, asks_at_") == "*(nn)?n?n");
  CHECK(released_shapes("differing_, marks_at_").empty());
}

TEST_CASE("a trace has only the size of a backup's pages, and their digest does not depend on their contents") {
  const Bytes pages = Bytes::copy_of(std::string(1'000'000, 'p'));
  const Input inputs[] = {{Instant(), BackupRead{RequestId(1), pages, 7, Bytes::copy_of("sum")}}};
  const auto sending = [](const Bytes& blob) { return Effects{.chunks = {{RequestId(1), blob.size(), {blob}, true}}}; };
  BlockWriter writer;
  writer.add_turn(inputs, sending(pages));
  const Block block = writer.take_turns();
  CHECK(block.size() < 100);
  std::deque<Turn> turns;
  LogEntries log;
  REQUIRE(read_turns(block, log, nullptr, turns).ok());
  const auto& read = get_as<BackupRead>(turns.at(0).inputs.at(0).event);
  CHECK(read == BackupRead{RequestId(1), Bytes::copy_of(std::string(pages.size(), '\0')), 7, Bytes::copy_of("sum")});
  CHECK(digest_of(sending(read.pages)) == turns[0].digest);
  CHECK(digest_of(sending(pages.slice(0, 5))) != turns[0].digest);
}

TEST_CASE("the digest covers events with shared values by their hash, and their head by its bytes") {
  const auto of = [](BytesView head, std::uint64_t hash) {
    const std::vector parts = {Bytes::copy_of(head), Bytes::copy_of("events")};
    return digest_of({.chunks = {{.id = RequestId(1), .parts = parts, .events_hash = hash}}});
  };
  CHECK(of("a", 1) != of("b", 1));
  CHECK(of("a", 1) != of("a", 2));
}

TEST_CASE("the digest covers the shared records of a list by their hash, and the other parts by their bytes") {
  const auto digest = [](BytesView head, BytesView end, std::uint64_t hash) {
    const std::vector parts = {Bytes::copy_of(head), Bytes::copy_of("record"), Bytes::copy_of(end)};
    return digest_of({.chunks = {{.id = RequestId(1), .parts = parts, .records_hash = hash}}});
  };
  CHECK(digest("a", "b", 1) != digest("a", "b", 2));
  CHECK(digest("a", "b", 1) != digest("c", "b", 1));
  CHECK(digest("a", "b", 1) != digest("a", "c", 1));
}

TEST_CASE("the digest covers the size of a reply and the place of each bit, and not the log lines") {
  const auto replying = [](const std::string& bytes) {
    return Effects{.replies = {{RequestId(1), Bytes::copy_of(bytes)}}};
  };
  std::set<std::uint32_t> digests;
  for (const std::size_t size : {1U, 15U, 16U, 17U, 32U, 100U}) {
    REQUIRE(digests.insert(digest_of(replying(std::string(size, '\0')))).second);
    for (std::size_t bit = 0; bit < 8 * size; ++bit) {
      std::string bytes(size, '\0');
      bytes[bit / 8] = static_cast<char>(1 << bit % 8);
      REQUIRE(digests.insert(digest_of(replying(bytes))).second);
    }
  }
  Effects effects = replying("a");
  effects.log_lines.push_back({});
  CHECK(digest_of(effects) == digest_of(replying("a")));
}

TEST_CASE("replacements keep the length and the order of values") {
  Prng prng(1, "values");
  std::set<std::string> values;
  for (int i = 0; i < 20'000; ++i) {
    std::string value(prng.below(4), '\0');
    for (char& byte : value) byte = static_cast<char>(prng.chance(1, 2) ? 255 : prng.next());
    values.insert(value);
  }
  Redaction redaction;
  const auto redacted = [&redaction](const std::string& value) {
    ClientRequest request{RequestId(1), kv::Method::put, testing::put("k", value)};
    redaction.apply(request);
    kv::PutRequest put;
    REQUIRE(kv::read(request.message.view(), put));
    return std::string(put.value);
  };
  for (const std::string& value : values) REQUIRE(redacted(value) == value);
  redaction.decide();
  std::string last;
  for (const std::string& value : values) {
    REQUIRE((value.empty() || std::exchange(last, redacted(value)) < redacted(value)));
    REQUIRE(last.size() == value.size());
  }
}

TEST_CASE("a password hash gets the same replacement in requests, entries, baselines, snapshots and anchors") {
  const auto forms = [](const std::string& hash, Redaction& redaction) {
    constexpr std::uint64_t proposal_id = std::uint64_t{1} << 63;
    std::string all;
    const auto add = [&](auto value) {
      redaction.apply(value);
      Encoder out(all);
      write_value(out, value);
    };
    const auto add_entry = [&](const Bytes& command) { add(raft::Entry{.data = command}); };
    const std::string encoded = encode_base64(hash);
    for (const kv::Method method : {kv::Method::user_add, kv::Method::user_change_password}) {
      const Bytes message = kv::encode_without_password({.method = method, .user = "ann", .hash = encoded});
      add(ClientRequest{RequestId(1), method, message});
      add_entry(kv::encode_command(proposal_id, method, message.view(), {}));
    }
    kv::Applier applier;
    REQUIRE(applier.accounts().add_user("ann", {hash}).ok());
    add(*applier.accounts().find_user("ann"));
    add_entry(kv::encode_cluster_version(proposal_id, "3.7.0", baseline_of(applier, {}).view()));
    add(SnapshotPart{.rows = small_tables(applier, {}, "3.7.0")});
    ImageReader reader({}, applier, {}, "3.7.0");
    reader.forget_state_hash();
    add(reader);
    RowWriter rows;
    put_accounts(rows, applier.accounts());
    add(rows);
    Config config;
    config.root_password_hash = hash;
    redaction.apply(config);
    return all + config.root_password_hash;
  };
  const std::string hash = "$2a$10$ of a secret";
  Redaction redaction;
  Redaction undecided;
  CHECK(forms(hash, redaction).contains(hash));
  redaction.decide();
  CHECK(forms(hash, redaction) == forms(std::string(hash.size(), '\0'), undecided));
}

}  // namespace

}  // namespace metastore::recorder
