#include <doctest/doctest.h>

#include <deque>
#include <map>

#include "archive/queries.h"
#include "archive/shelf.h"
#include "archive/timekeeper.h"
#include "backup/snapshot_writer.h"
#include "core/kv/message.h"
#include "core/replica/stored/image_reader.h"
#include "core/replica/stored/state_rows.h"
#include "sim/world/files_sim.h"
#include "sim/world/loop_sim.h"
#include "storage/files_memory.h"
#include "tools/archive/archive_flags.h"
#include "tools/archive/archive_text.h"

namespace metastore::archive {
namespace {

constexpr std::int64_t archive_epoch = 1'800'000'000;
WallTime second_at(std::int64_t second) { return {Duration::seconds(archive_epoch + second).nanoseconds()}; }

/// A log in which entry N, at second N, puts the key "key(N mod 7)", and what a base has after each entry.
struct ArchivedLog {
  explicit ArchivedLog(std::uint64_t entries, char filler = 'a', std::uint64_t parts_after = UINT64_MAX) {
    kv::Applier applier;
    for (std::uint64_t index = 0; index <= entries; ++index) {
      const Bytes put = kv::build_message([&](auto& out) {
        out.text(1, "key" + std::to_string(index % 7));
        out.text(2,
                 std::string(index % 3 == 0 ? 3'000 : 10, index > parts_after ? 'z' : filler) + std::to_string(index));
      });
      commands.push_back(kv::encode_command(index | std::uint64_t{1} << 63, kv::Method::put, put.view()));
      if (index > 0) applier.apply(commands.back().view(), {}, Instant());
      stamps.push_back({{LogIndex(index), Term(1), applier.store().current_revision(), applier.hash(), 9},
                        second_at(static_cast<std::int64_t>(index))});
      RowWriter applied;
      put_applied(applied, {LogIndex(index), Term(1), {}});
      Encoder out(bases.emplace_back());
      for (const Bytes& rows : {small_tables(applier, {}, ""), applied.take(), record_rows(applier.store())}) {
        for (RowReader reader(rows.view()); const std::optional<Row> row = reader.next();) {
          out.u64(static_cast<std::uint64_t>(row->table));
          out.bytes(row->key);
          out.bytes(*row->value);
        }
      }
    }
  }
  std::vector<Bytes> commands;
  std::vector<Stamp> stamps;
  std::vector<std::string> bases;
};

struct ArchiveFolder final : port::Directory {
  port::StorageResult<port::Files*> open() override { return &files; }
  bool lock(const std::string&) override { return !is_locked; }
  bool is_locked = false;
  storage::MemoryFiles files;
  std::vector<Source> sources{{&files, "dir"}};
};

struct ArchivingMember {
  ArchivingMember(port::Directory& folder, const ArchivedLog& log_,
                  const Shelf::Owner& owner = {"m1", DataId(7), LogIndex(999), Term(1)}, const Options& options = {})
      : log(log_), shelf(folder, owner, options) {}

  port::StorageStatus try_entries(std::size_t after, std::size_t last, const std::string& gap = "") {
    std::vector<std::string> blocks;
    for (std::size_t index = after + 1; index <= last; ++index) {
      Encoder out(blocks.emplace_back());
      encode_stamp(out, log.stamps[index], log.stamps[index - 1]);
      out.bytes(log.commands[index]);
    }
    REQUIRE(shelf.tidy(log.stamps[last].time, true));
    return shelf.put({FileKind::entries, log.stamps[after], log.stamps[last], gap}, blocks);
  }
  void entries(std::size_t after, std::size_t last, const std::string& gap = "") {
    REQUIRE(try_entries(after, last, gap));
  }
  void base(std::size_t index) {
    REQUIRE(shelf.tidy(log.stamps[index].time, true));
    REQUIRE(shelf.begin_base({FileKind::base, log.stamps[index], log.stamps[index]}));
    REQUIRE(shelf.add_to_base(log.bases[index]));
    REQUIRE(shelf.end_base());
  }
  void note(FileKind kind, std::size_t index, std::int64_t first, std::int64_t last) {
    const AppliedPoint point = log.stamps[index];
    REQUIRE(shelf.tidy(second_at(last), true));
    REQUIRE(shelf.put({kind, {point, second_at(first)}, {point, second_at(last)}}, {}));
  }
  const ArchivedLog& log;
  Shelf shelf;
};

Catalog catalog_of(const ArchiveFolder& folder) { return read_catalog(folder.sources, nullptr).value(); }

/// The index of the restored state, "refused", or the error. Every large value goes through the scratch file.
std::string restored_at(History& history, const Target& target, const ArchivedLog& log) {
  storage::MemoryFiles files;
  const auto scratch = files.open("scratch", port::OpenMode::create);
  const auto replay = replay_to(history, target, {*scratch.value(), nullptr, 0});
  if (!replay) return replay.error().message();
  if (replay.value() == nullptr) return "refused";
  const std::uint64_t index = replay.value()->stamp().index.value();
  CHECK(replay.value()->state().applier->hash() == log.stamps[index].state_hash);
  CHECK(replay.value()->state().store().values().cached_bytes() == 0);
  CHECK(backup::write_snapshot(replay.value()->state(), *files.open("snapshot", port::OpenMode::create).value(),
                               nullptr));
  return std::to_string(index);
}

std::string restored_now(const ArchiveFolder& folder, const Target& target, const ArchivedLog& log) {
  Catalog catalog = catalog_of(folder);
  return restored_at(catalog.histories.back(), target, log);
}

Target after_entry(std::int64_t index) { return {Target::Kind::revision, index + 1}; }
Target at_second(std::int64_t second) { return {Target::Kind::time, second_at(second).unix_nanoseconds}; }

TEST_CASE("archive: each point of a span is restored, and a point in a gap is refused with its neighbors") {
  const ArchivedLog log(40);
  ArchiveFolder folder;
  ArchivingMember member(folder, log);
  member.base(2);
  member.entries(0, 10);
  member.entries(10, 20);
  member.entries(30, 40, "it was killed");
  CHECK(!member.shelf.stock().base);
  CHECK(member.shelf.stock().unbroken_from == LogIndex(30));
  member.base(33);
  CHECK(member.shelf.stock().restorable->last == LogIndex(40));

  Catalog catalog = catalog_of(folder);
  REQUIRE(catalog.histories.size() == 1);
  History& history = catalog.histories[0];
  for (std::int64_t index = 0; index <= 41; ++index) {
    const bool is_there = (index >= 2 && index <= 20) || (index >= 33 && index <= 40);
    CHECK(restored_at(history, after_entry(index), log) == (is_there ? std::to_string(index) : "refused"));
    CHECK(restored_at(history, at_second(index), log) == (is_there ? std::to_string(index) : "refused"));
  }
  CHECK(restored_at(history, {}, log) == "40");
  CHECK(tools::nearest_text(history, after_entry(25)) ==
        "  the nearest earlier point is revision 21 at 2027-01-15T08:00:20.000000Z\n"
        "  gap: entries 21 to 30 are not archived: it was killed\n"
        "  the nearest later point is revision 34 at 2027-01-15T08:00:33.000000Z\n");

  SUBCASE("another member fills the gap") {
    ArchivingMember(folder, log, {"m2", DataId(8)}).entries(17, 35, "it has begun");
    catalog = catalog_of(folder);
    REQUIRE(catalog.histories.size() == 1);
    CHECK(catalog.histories[0].spans().size() == 1);
    CHECK(restored_at(catalog.histories[0], after_entry(25), log) == "25");
  }
  SUBCASE("a member of another history does not, though both began alike") {
    const ArchivedLog other(40, 'a', 20);
    ArchivingMember(folder, other, {"m2", DataId(8)}).entries(17, 35, "it has begun");
    catalog = catalog_of(folder);
    REQUIRE(catalog.histories.size() == 2);
    for (History& one : catalog.histories) CHECK(restored_at(one, after_entry(25), log) == "refused");
  }
}

TEST_CASE("archive: a restart continues its series, unless it is forced, has other data, or has gone back in time") {
  const ArchivedLog log(20);
  const std::map<int, Shelf::Owner> owners = {{0, {"m1", DataId(7), LogIndex(10), Term(1)}},
                                              {1, {"m1", DataId(7), LogIndex(10), Term(1), true}},
                                              {2, {"m1", DataId(8), LogIndex(10), Term(1)}},
                                              {3, {"m1", DataId(7), LogIndex(9), Term(1)}}};
  for (const auto& [number, owner] : owners) {
    ArchiveFolder folder;
    ArchivingMember first(folder, log);
    first.base(0);
    first.entries(0, 10);
    ArchivingMember second(folder, log, owner);
    second.entries(8, 15, "it has ended");
    CHECK(second.shelf.stock().base.has_value() == (number == 0));
  }
}

TEST_CASE("archive: no flipped bit, cut or missing file gives a wrong state, and each is named") {
  const ArchivedLog log(6);
  ArchiveFolder folder;
  ArchivingMember member(folder, log);
  member.base(1);
  member.entries(1, 3);
  member.entries(3, 5);
  member.entries(5, 6);
  const auto whole = folder.files.contents;
  const auto named = [&] {
    Catalog catalog = catalog_of(folder);
    History& history = catalog.histories.at(0);
    CHECK(restored_at(history, after_entry(6), log) == "refused");
    if (!history.damages().empty()) return history.damages().front();
    return catalog.damages.empty() ? tools::spans_text(history) : catalog.damages.front();
  };
  for (const auto& [name, bytes] : whole) {
    // No reader can miss the end of the newest file, or the file itself.
    if (FileName::parse(name)->last == LogIndex(6)) continue;
    for (std::size_t offset = 0; offset < bytes.size(); ++offset) {
      folder.files.contents[name][offset] ^= static_cast<char>(1 << offset % 8);
      CHECK(named().starts_with("dir/" + name + " is damaged: "));
      folder.files.contents[name] = bytes.substr(0, offset);
      CHECK(named() == "dir/" + name + " is damaged: it ends too early");
      folder.files.contents[name] = bytes;
    }
    folder.files.contents.erase(name);
    CHECK(named().contains(" is missing"));
    folder.files.contents = whole;
  }
}

TEST_CASE("archive: the changes after a damaged base come from the base before it") {
  const ArchivedLog log(6);
  ArchiveFolder folder;
  ArchivingMember member(folder, log);
  for (const std::size_t index : {0U, 3U}) {
    member.base(index);
    member.entries(index, index + 3);
  }
  folder.files.contents[member.shelf.stock().base->text()].pop_back();
  Catalog catalog = catalog_of(folder);
  storage::MemoryFiles files;
  std::string shown;
  REQUIRE(visit_revisions(
      catalog.histories.at(0), after_entry(5), {}, {*files.open("scratch", port::OpenMode::create).value()},
      [&](const Replay&, const Entry& entry) { shown += std::to_string(entry.stamp.index.value()); }));
  CHECK(shown == "56");
}

TEST_CASE("archive: entries that lead to another hash are an error") {
  const ArchivedLog log(6);
  const ArchivedLog other(6, 'b');
  ArchiveFolder folder;
  ArchivingMember(folder, log).base(2);
  ArchivingMember(folder, other).entries(2, 6);
  Catalog catalog = catalog_of(folder);
  CHECK(restored_at(catalog.histories.at(0), {}, log).starts_with("the state after entry 2 has another hash"));
}

TEST_CASE("archive: pruning keeps the retention, and what the newest point needs") {
  const ArchivedLog log(60);
  ArchiveFolder folder;
  Options options;
  std::int64_t oldest = 0;
  SUBCASE("by time") {
    options.retention = Duration::seconds(25);
    oldest = 30;
  }
  SUBCASE("by bytes") {
    options.bytes_max = 1;
    oldest = 50;
  }
  ArchivingMember(folder, log, {"m2", DataId(8)}).base(5);
  ArchivingMember member(folder, log, {"m1", DataId(7)}, options);
  for (std::size_t index = 0; index < 60; index += 10) {
    member.base(index);
    member.entries(index, index + 10);
  }
  Catalog catalog = catalog_of(folder);
  CHECK(restored_at(catalog.histories.at(0), {}, log) == "5");
  History& history = catalog.histories.at(1);
  CHECK(restored_at(history, after_entry(oldest - 1), log) == "refused");
  CHECK(restored_at(history, after_entry(oldest), log) == std::to_string(oldest));
  CHECK(restored_at(history, {}, log) == "60");
}

TEST_CASE("archive: a power cut after a pruning brings back no base without its entries") {
  struct Disk final : port::Directory {
    explicit Disk(std::uint64_t seed) : files(Prng(seed, "disk")) {}
    port::StorageResult<port::Files*> open() override { return &files; }
    bool lock(const std::string&) override { return true; }
    sim::FilesSim files;
  };
  const ArchivedLog log(60);
  const Shelf::Owner owner{"m1", DataId(7), LogIndex(999), Term(1)};
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    Disk disk(seed);
    ArchivingMember member(disk, log, owner);
    for (std::size_t index = 0; index < 60; index += 10) {
      member.base(index);
      member.entries(index, index + 10);
    }
    REQUIRE(Shelf(disk, owner, {.retention = Duration::seconds(25)}).tidy(second_at(60), true));
    disk.files.power_off();
    disk.files.power_on();
    // A step of the clock can make the files seem younger, and so does this longer retention.
    REQUIRE(Shelf(disk, owner, {}).tidy(second_at(60), true));
    const std::vector<Source> sources{{&disk.files, "dir"}};
    CHECK(read_catalog(sources, nullptr).value().histories.at(0).spans().size() == 1);
  }
}

TEST_CASE("archive: it yields to a filling disk, and keeps its newest point") {
  const ArchivedLog log(30);
  ArchiveFolder folder;
  ArchivingMember member(folder, log);
  for (std::size_t index = 0; index < 20; index += 10) {
    member.base(index);
    member.entries(index, index + 10);
  }
  folder.files.disk_bytes = 256 << 20;
  CHECK(member.try_entries(20, 30).error().message().starts_with("its disk is nearly full"));
  CHECK(member.shelf.take_findings().gaps == 1);
  Catalog catalog = catalog_of(folder);
  CHECK(restored_at(catalog.histories.at(0), after_entry(9), log) == "refused");
  CHECK(restored_at(catalog.histories.at(0), {}, log) == "20");
}

TEST_CASE("archive: it prunes only once for a disk that does not show the freed space yet") {
  const ArchivedLog log(80);
  ArchiveFolder folder;
  ArchivingMember member(folder, log);
  for (std::size_t index = 0; index < 80; index += 10) {
    member.base(index);
    member.entries(index, index + 10);
  }
  const auto files_after_tidying = [&] {
    folder.files.disk_bytes -= folder.files.free_bytes("").value() - (256 << 20);
    REQUIRE(member.shelf.tidy(WallTime(), false).ok());
    return folder.files.contents.size();
  };
  const std::size_t all = folder.files.contents.size();
  const std::size_t left = files_after_tidying();
  CHECK(left < all);
  CHECK(files_after_tidying() == left);
}

TEST_CASE("archive: latest is the last entry that any file names, or it is refused") {
  const ArchivedLog log(9);
  ArchiveFolder folder;
  ArchivingMember member(folder, log);
  member.base(0);
  for (const std::size_t index : {0U, 3U, 6U}) member.entries(index, index + 3);
  member.note(FileKind::mark, 9, 20, 20);
  const auto whole = folder.files.contents;
  for (const auto& [name, bytes] : whole) {
    for (const bool is_removed : {true, false}) {
      folder.files.contents = whole;
      is_removed ? void(folder.files.contents.erase(name)) : folder.files.contents[name].clear();
      Catalog catalog = catalog_of(folder);
      CHECK_MESSAGE(restored_at(*catalog.newest(), {}, log) == (name.ends_with(".mark") ? "9" : "refused"), name);
    }
  }
}

TEST_CASE("archive: a mark shows that a base is missing, unless the files before that base have expired too") {
  const ArchivedLog log(9);
  for (const std::string gap : {"it has begun", ""}) {
    ArchiveFolder folder;
    ArchivingMember member(folder, log);
    member.entries(0, 3, gap);
    member.entries(3, 6, "it has restarted");
    member.note(FileKind::mark, 6, 6, 6);
    CHECK(catalog_of(folder).histories.at(0).spans().at(0).lacks_a_base == !gap.empty());
  }
}

TEST_CASE("archive: a history is the newest only if it continues the others, by the clock and by revision") {
  const ArchivedLog log(30);
  ArchivedLog next(30, 'b');
  std::size_t begin = 20;
  SUBCASE("restored") {}
  SUBCASE("wiped") {
    begin = 1;
    for (Stamp& stamp : next.stamps) stamp.time.unix_nanoseconds += Duration::seconds(100).nanoseconds();
  }
  SUBCASE("beside the other") {
    begin = 21;
    next.stamps[begin].time = second_at(5);
  }
  ArchiveFolder folder;
  ArchivingMember(folder, log).entries(0, 10);
  ArchivingMember(folder, next, {"m1", DataId(8)}).entries(begin, 30);
  CHECK((catalog_of(folder).newest() != nullptr) == (begin == 20));
}

TEST_CASE("archive: a mark vouches for a quiet time, and a member that caught up for none") {
  ArchivedLog log(6);
  for (std::size_t index = 4; index <= 6; ++index) log.stamps[index].time = second_at(100);
  ArchiveFolder folder;
  ArchivingMember member(folder, log);
  member.base(0);
  member.entries(0, 3);
  CHECK(restored_now(folder, at_second(30), log) == "refused");
  member.note(FileKind::mark, 3, 40, 40);
  CHECK(restored_now(folder, at_second(30), log) == "3");
  CHECK(restored_now(folder, at_second(41), log) == "refused");
  member.entries(3, 6);
  CHECK(restored_now(folder, at_second(70), log) == "3");
  member.note(FileKind::late, 6, 45, 101);
  CHECK(restored_now(folder, at_second(30), log) == "3");
  CHECK(restored_now(folder, at_second(70), log) == "refused");

  ArchivedLog punctual(6);
  for (std::size_t index = 4; index <= 6; ++index)
    punctual.stamps[index].time = second_at(static_cast<std::int64_t>(index) * 13);
  ArchivingMember(folder, punctual, {"m2", DataId(8)}).entries(0, 6);
  CHECK(restored_now(folder, at_second(70), log) == "5");
}

TEST_CASE("archive: entries that a restart has stamped anew do not hide their earlier times") {
  const ArchivedLog log(9);
  ArchivedLog repeated(9);
  for (Stamp& stamp : repeated.stamps) stamp.time = second_at(100);
  ArchiveFolder folder;
  ArchivingMember member(folder, log);
  member.base(0);
  member.entries(0, 3);
  member.entries(6, 9, "it was too slow");
  ArchivingMember(folder, repeated).entries(3, 9, "it was killed");
  CHECK(restored_now(folder, at_second(2), log) == "2");
  CHECK(restored_now(folder, at_second(7), log) == "refused");
  CHECK(restored_now(folder, at_second(9), log) == "refused");
}

TEST_CASE("archive: the entries that a start applies are noted as late, also without a quorum") {
  struct Silent final : port::Inbox, port::Logger {
    void post(Event) override {}
    void storage_failed(const port::StorageError&) override {}
    void log(const std::vector<LogLine>&) override {}
  } silent;
  const ArchivedLog log(6);
  sim::World world;
  sim::LoopSim loop(world, Prng(1, "loop"));
  Timekeeper timekeeper({}, loop, silent, silent);
  timekeeper.begin(log.stamps[3]);
  const std::vector<FileHead> notes = timekeeper.run(log.stamps[6], true);
  REQUIRE(notes.size() == 1);
  CHECK(notes[0].kind == FileKind::late);
  CHECK(notes[0].first.time == log.stamps[3].time);
  CHECK(notes[0].last.index == LogIndex(6));
  CHECK(timekeeper.run(log.stamps[6], true).empty());
}

TEST_CASE("archive: marks join the quiet members of one cluster, and not those of another") {
  ArchiveFolder folder;
  const auto add_quiet_member = [&](std::uint64_t number, const ArchivedLog& log) {
    ArchivingMember member(folder, log, {"m" + std::to_string(number), DataId(number)});
    member.base(3);
    member.note(FileKind::mark, 3, 40, 40);
    return catalog_of(folder).histories.size();
  };
  CHECK(add_quiet_member(1, ArchivedLog(3)) == 1);
  CHECK(add_quiet_member(2, ArchivedLog(3)) == 1);
  CHECK(add_quiet_member(3, ArchivedLog(3, 'b')) == 2);
}

TEST_CASE("archive: a time that a wrong clock has made ambiguous is refused with its choices") {
  ArchivedLog log(9);
  log.stamps[3].time = second_at(3'600);
  ArchiveFolder folder;
  ArchivingMember member(folder, log);
  member.base(0);
  SUBCASE("within a file") { member.entries(0, 9); }
  SUBCASE("at the end of a file") {
    member.entries(0, 3);
    member.entries(3, 9);
  }
  CHECK(restored_now(folder, at_second(1), log) == "1");
  CHECK(restored_now(folder, at_second(6), log) == "refused");
  CHECK(restored_now(folder, at_second(60), log) == "refused");
  Catalog catalog = catalog_of(folder);
  CHECK(tools::doubt_text(find_moment(catalog.histories.at(0), second_at(6))) ==
        "  the clock of m1 was set back across that time\n"
        "  it may mean revision 3 at 2027-01-15T08:00:02.000000Z\n"
        "  it may mean revision 7 at 2027-01-15T08:00:06.000000Z\n");

  storage::MemoryFiles files;
  std::string shown;
  REQUIRE(visit_revisions(
      catalog.histories[0], at_second(2), at_second(5), {*files.open("scratch", port::OpenMode::create).value()},
      [&](const Replay&, const Entry& entry) { shown += std::to_string(entry.stamp.index.value()); }));
  CHECK(shown == "245");
}

TEST_CASE("archive: a time is refused within a step of the clock, or if the members' clocks differ") {
  const ArchivedLog log(40);
  ArchivedLog ahead(40);
  for (Stamp& stamp : ahead.stamps) stamp.time.unix_nanoseconds += Duration::seconds(20).nanoseconds();
  ArchiveFolder folder;
  ArchivingMember member(folder, log);
  member.base(0);
  member.entries(0, 40);
  CHECK(restored_now(folder, at_second(30), log) == "30");
  SUBCASE("a step") {
    member.note(FileKind::step, 40, 25, 35);
    CHECK(tools::steps_text(catalog_of(folder).histories.at(0)) ==
          "  the clock of m1 stepped from revision 41 at 2027-01-15T08:00:25.000000Z to 2027-01-15T08:00:35.000000Z\n");
  }
  SUBCASE("two clocks") { ArchivingMember(folder, ahead, {"m2", DataId(8)}).entries(0, 40); }
  CHECK(restored_now(folder, at_second(30), log) == "refused");
}

TEST_CASE("archive: a wrong clock expires nothing, and marks expire an earlier history and themselves") {
  const ArchivedLog log(20);
  ArchiveFolder folder;
  ArchivingMember(folder, log, {"m1", DataId(6)}).base(0);
  ArchivingMember member(folder, log, {"m1", DataId(7)}, {.retention = Duration::seconds(600)});
  member.base(10);
  member.entries(10, 20);
  REQUIRE(member.shelf.tidy(second_at(1'000'000), true));
  CHECK(folder.files.contents.size() == 3);
  for (std::int64_t second = 60; second <= 6'000; second += 60) {
    member.note(FileKind::mark, 20, second, second);
    CHECK(catalog_of(folder).histories.size() == (second <= 600 ? 2 : 1));
  }
  CHECK(folder.files.contents.size() < 16);
  CHECK(restored_now(folder, at_second(5'400), log) == "20");
  CHECK(member.shelf.stock().newest_unix_seconds == archive_epoch + 6'000);
  CHECK(member.shelf.take_findings().warnings.empty());
}

TEST_CASE("archive: files that a restart has written again do not make a base older") {
  const ArchivedLog log(20);
  ArchiveFolder folder;
  ArchivingMember member(folder, log, {"m1", DataId(7)}, {.retention = Duration::seconds(600)});
  member.base(0);
  member.base(1);
  // Three runs pass the same entries within 200 seconds. In the order of the log, their times alternate.
  for (std::size_t run = 0; run < 3; ++run) {
    const auto second = static_cast<std::int64_t>(1 + 100 * run);
    for (std::size_t index = 2 + run; index <= 20; index += 3) member.note(FileKind::late, index, second, second);
  }
  CHECK(member.shelf.stock().oldest_unix_seconds == archive_epoch + 1);
}

TEST_CASE("archive: a member notices each file that vanishes, and a directory that is not its own") {
  const ArchivedLog log(9);
  for (std::size_t lost = 0; lost <= 3; ++lost) {
    ArchiveFolder folder;
    ArchivingMember member(folder, log);
    member.base(0);
    member.entries(0, 3);
    member.entries(3, 6);
    auto& files = folder.files.contents;
    lost < 3 ? void(files.erase(std::next(files.begin(), static_cast<std::ptrdiff_t>(lost)))) : files.clear();
    member.entries(6, 9);
    CHECK(member.shelf.take_findings().gaps == 1);
    CHECK(!member.shelf.stock().base);
    member.base(9);
    CHECK(member.shelf.take_findings().gaps == 0);
    CHECK(restored_now(folder, {}, log) == "9");
  }
  ArchiveFolder unmounted;
  ArchivingMember member(unmounted, log, {"m1", DataId(7), LogIndex(9), Term(1), false, true});
  member.base(0);
  CHECK(member.shelf.take_findings().gaps == 1);
}

TEST_CASE("archive: two members of one name warn, and prune none of each other's files") {
  const ArchivedLog log(30);
  ArchiveFolder folder;
  ArchivingMember first(folder, log, {"m1", DataId(7)}, {.bytes_max = 1});
  ArchivingMember second(folder, log, {"m1", DataId(8)}, {.bytes_max = 1});
  for (std::size_t index = 0; index < 30; index += 10) {
    for (ArchivingMember* member : {&first, &second}) {
      folder.is_locked = member == &second;
      member->base(index);
      member->entries(index, index + 10);
    }
  }
  CHECK(folder.files.contents.size() == 3 + 6);
  CHECK(first.shelf.take_findings().warnings.at(0).message.starts_with("files of another member"));
  CHECK(second.shelf.take_findings().warnings.size() == 1);
  CHECK((first.shelf.stock().base && second.shelf.stock().base && second.shelf.stock().is_name_in_use));
}

TEST_CASE("archive: a point is a revision, or a time as people type it") {
  const auto seconds_of = [](std::string_view text) {
    const std::optional<Target> target = tools::parse_target(text, second_at(0));
    return target && target->kind == Target::Kind::time ? target->value / 1'000'000 - archive_epoch * 1'000 : INT64_MIN;
  };
  CHECK(seconds_of("2027-01-15T08:00:01.25Z") == 1'250);
  CHECK(seconds_of("2027-01-15 09:30:00+01:30") == 0);
  CHECK(seconds_of("2027-01-15T03:00:00.000-0500") == 0);
  CHECK(seconds_of("2028-03-01T08:00:00Z") == std::int64_t{365 + 17 + 29} * 86'400'000);
  for (const char* text : {"10m", "-10m", "10 minutes ago", "9min 60 s", "07:50 UTC", "7:50Z", "08:50 +01:00",
                           "2027-01-15 07:50 utc", "today 07:50:00 GMT"})
    CHECK_MESSAGE(seconds_of(text) == -600'000, text);
  for (const char* text : {"1d", "0.5d12h", "1 day ago", "yesterday 08:00 UTC"})
    CHECK_MESSAGE(seconds_of(text) == -86'400'000, text);
  CHECK(seconds_of("now") == 0);
  CHECK(seconds_of("08:01 UTC") == 60'000 - 86'400'000);
  CHECK(tools::parse_target("010", {})->value == 10);
  for (const char* text : {"", "0", "2027-02-29T08:00:00Z", "9999-01-01T00:00:00Z", "soon", "-3", "25:00", "ago",
                           "14:05 CET", "1 month ago", "99999w", "infinite-future"})
    CHECK_MESSAGE(!tools::parse_target(text, second_at(0)), text);
}

}  // namespace
}  // namespace metastore::archive
