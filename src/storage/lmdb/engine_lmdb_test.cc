#include "storage/lmdb/engine_lmdb.h"

#include <doctest/doctest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/base/prng.h"
#include "core/mvcc/store.h"
#include "storage/disk_reserve.h"
#include "storage/files_memory.h"
#include "storage/posix/files_posix.h"
#include "storage/posix/temp_directory_posix.h"
#include "storage/schema.h"

namespace metastore::storage::engine_lmdb_test {
namespace {

using Contents = std::map<std::pair<Table, std::string>, std::string>;

struct Collector final : port::RowVisitor {
  Collector(Table table_, Contents& contents_) : table(table_), contents(contents_) {}
  port::StorageStatus row(BytesView key, BytesView value) override {
    contents.emplace(std::pair(table, std::string(key)), value);
    return Done{};
  }
  Table table;
  Contents& contents;
};

/// A data directory with an engine in it.
struct Rig {
  Rig() { REQUIRE(files); }

  port::StorageResult<std::unique_ptr<port::Engine>> open() {
    return EnginesLmdb(*files.value(), directory.path(), options).open();
  }
  std::unique_ptr<port::Engine> opened() {
    auto engine = open();
    REQUIRE_MESSAGE(engine, engine.error().message());
    return std::move(engine).value();
  }
  std::string refusal() {
    const auto engine = open();
    return engine ? "" : engine.error().message();
  }
  std::string path() const { return directory.path() + "/member/db/data.mdb"; }
  std::string bytes() const {
    std::ifstream in(path(), std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
  }
  void replace(const std::string& bytes) const { std::ofstream(path(), std::ios::binary) << bytes; }

  TempDirectory directory;
  port::StorageResult<std::unique_ptr<PosixFiles>> files = PosixFiles::open_exclusively(directory.path());
  EngineOptions options{.file_bytes_max = 1 << 30};
};

Contents contents_of(port::Engine& engine) {
  Contents contents;
  for (const Table table : tables) {
    Collector collector(table, contents);
    const auto status = engine.read(table, collector);
    REQUIRE_MESSAGE(status, status.error().message());
  }
  return contents;
}

void write(port::Engine& engine, RowWriter rows) {
  const auto status = engine.write({LogIndex(1), rows.take()});
  REQUIRE_MESSAGE(status, status.error().message());
}

std::string record_key(std::uint64_t main) {
  std::string key(16, '\0');
  for (std::size_t i = 0; i < 8; ++i) key[i] = static_cast<char>(main >> (8 * (7 - i)));
  return key;
}

}  // namespace

TEST_CASE("the tombstones of a very large delete are written whole, and leave no spare room in the file") {
  Rig rig;
  constexpr std::size_t count = 3'000;
  RowWriter rows;
  for (std::size_t key = 0; key < count; ++key) rows.put(Table::records, std::to_string(key), std::string(900, '\1'));
  const std::size_t bytes = rows.size();
  auto engine = rig.opened();
  write(*engine, std::move(rows));
  CHECK(engine->file_bytes() < 2 * bytes);
  RowWriter later;
  later.put(Table::records, "later", "value");
  write(*engine, std::move(later));
  engine.reset();
  CHECK(contents_of(*rig.opened()).size() == count + 1);
}

TEST_CASE("the engine's room is its free pages, and the disk beyond the reserve") {
  Rig rig;
  rig.opened();
  MemoryFiles disk;
  disk.contents["member/db/data.mdb"] = "";
  disk.disk_bytes = disk_reserve_bytes;
  const auto engine = EnginesLmdb(disk, rig.directory.path(), rig.options).open().value();
  RowWriter puts;
  RowWriter erases;
  for (std::uint64_t main = 1; main <= 100; ++main) {
    puts.put(Table::leases, record_key(main), std::string(20'000, 'v'));
    erases.erase(Table::leases, record_key(main));
  }
  write(*engine, std::move(puts));
  CHECK(engine->room_bytes().value() < 100'000);
  write(*engine, std::move(erases));
  const std::uint64_t free_pages = engine->room_bytes().value();
  CHECK(free_pages > 2'000'000);
  disk.disk_bytes += 5'000;
  CHECK(engine->room_bytes().value() == free_pages + 5'000);
}

TEST_CASE("a checkpoint shares large values with the store, and the engine stores them like whole rows") {
  mvcc::Store store;
  std::vector<mvcc::Record> records;
  RowWriter whole;
  for (const std::size_t key_bytes : {3, 5'000}) {
    mvcc::Transaction transaction(store);
    for (const std::size_t bytes : {1, 1'024, 1'025, 500, 12'000}) {
      const LeaseId lease(static_cast<std::int64_t>(bytes % 2));
      records.push_back(transaction.put(std::string(key_bytes, 'k'), std::string(bytes, 'v'), lease).record);
      put_record(whole, records.back());
    }
    transaction.commit();
  }
  const Checkpoint shared = join_rows({}, records, {});
  const Checkpoint copied{{}, whole.take()};
  REQUIRE(shared.messages.size() == 4);
  CHECK((shared.messages.back().data() == records.back().encoded().data()));
  CHECK((whole_rows(shared) == copied.rows));
  Rig one;
  Rig other;
  REQUIRE(one.opened()->write(shared).ok());
  REQUIRE(other.opened()->write(copied).ok());
  CHECK((contents_of(*one.opened()) == contents_of(*other.opened())));
  CHECK((one.bytes() == other.bytes()));
}

TEST_CASE("a bump lies beside the file, and stays through a defragmentation") {
  Rig rig;
  const auto engine = rig.opened();
  RowWriter rows;
  rows.put(Table::state, row_keys::applied, "before it");
  put_bump(rows, Revision(1'000));
  put_revisions(rows, mvcc::Store());
  write(*engine, std::move(rows));
  const Contents before = contents_of(*engine);
  CHECK(before.size() == 3);
  REQUIRE(engine->defragment().value().empty());
  CHECK((contents_of(*engine) == before));
  REQUIRE(rig.files.value()->remove("member/db/bump-1000").ok());
  CHECK(contents_of(*engine).size() == 2);
}

TEST_CASE("rows of any length are read back in key order after opening again") {
  Rig rig;
  Contents model;
  {
    const auto engine = rig.opened();
    CHECK(contents_of(*engine).empty());
    RowWriter rows;
    std::uint64_t main = 0;
    for (const std::size_t size : {0, 1, 255, 2000, 4071, 4072, 4073, 4080, 8148, 8149, 200'000, 1'572'864}) {
      const std::string value(size, static_cast<char>('a' + main));
      rows.put(Table::records, record_key(++main), value);
      model[{Table::records, record_key(main)}] = value;
    }
    rows.put(Table::state, "applied", "7");
    rows.put(Table::leases, record_key(3), std::string(10'000, 'l'));
    model[{Table::state, "applied"}] = "7";
    model[{Table::leases, record_key(3)}] = std::string(10'000, 'l');
    write(*engine, std::move(rows));
    CHECK(contents_of(*engine) == model);
  }
  const auto engine = rig.opened();
  CHECK(contents_of(*engine) == model);
  CHECK(engine->file_bytes() == rig.bytes().size());
}

TEST_CASE("random puts and deletes give the same rows as a map, also after opening again") {
  Prng prng(1, "engine");
  Rig rig;
  rig.options.checks_in_child = false;
  Contents model;
  auto engine = rig.opened();
  for (int round = 0; round < 200; ++round) {
    RowWriter rows;
    for (std::uint64_t i = prng.below(20); i > 0; --i) {
      const Table table = tables[prng.below(tables.size())];
      const std::string key = record_key(prng.below(60));
      if (prng.below(3) == 0) {
        rows.erase(table, key);
        model.erase({table, key});
      } else {
        const std::string value(prng.below(10) == 0 ? prng.below(30'000) : prng.below(300), 'v');
        rows.put(table, key, value);
        model[{table, key}] = value;
      }
    }
    write(*engine, std::move(rows));
    if (prng.below(10) == 0) {
      engine.reset();
      engine = rig.opened();
    }
    REQUIRE(contents_of(*engine) == model);
  }
}

TEST_CASE("a full file is an error that names the file and the limit, and durable rows stay") {
  Rig rig;
  rig.options.file_bytes_max = 4 << 20;
  std::uint64_t main = 0;
  {
    const auto engine = rig.opened();
    std::string refusal;
    while (refusal.empty()) {
      RowWriter rows;
      rows.put(Table::records, record_key(main + 1), std::string(100'000, 'v'));
      const auto status = engine->write({LogIndex(1), rows.take()});
      if (status) ++main;
      if (!status) refusal = status.error().message();
    }
    CHECK(refusal.contains(rig.path() + " is full"));
    CHECK(refusal.contains("engine_file_bytes_max"));
  }
  CHECK(main > 20);
  CHECK(contents_of(*rig.opened()).size() == main);
  rig.options.file_bytes_max = 8 << 20;
  const auto engine = rig.opened();
  RowWriter rows;
  rows.put(Table::records, record_key(main + 1), std::string(1'000'000, 'v'));
  write(*engine, std::move(rows));
}

TEST_CASE("after many writes and reads, no page of the engine's file stays in memory") {
  Rig rig;
  // Memory mapped from files, including the program's code but not a sanitizer's memory.
  const auto resident = [] {
    std::ifstream in("/proc/self/status");
    std::string word;
    while (word != "RssFile:" && in >> word) continue;
    std::uint64_t kibibytes = 0;
    in >> kibibytes;
    return kibibytes * 1024;
  };
  const auto engine = rig.opened();
  const std::uint64_t before = resident();
  for (std::uint64_t round = 0; round < 8; ++round) {
    RowWriter rows;
    for (std::uint64_t i = 0; i < 4'000; ++i) {
      rows.put(Table::records, record_key(round * 4'000 + i), std::string(1'000, 'v'));
    }
    write(*engine, std::move(rows));
  }
  struct Counter final : port::RowVisitor {
    port::StorageStatus row(BytesView, BytesView) override {
      ++count;
      return Done{};
    }
    std::uint64_t count = 0;
  } counter;
  REQUIRE(engine->read(Table::records, counter));
  CHECK(counter.count == 32'000);
  CHECK(engine->file_bytes() > 32'000'000);
  CHECK(before > 0);
  CHECK(resident() < before + 4'000'000);
}

TEST_CASE("a file of a newer format, a foreign, an empty and a truncated file are refused by name") {
  Rig rig;
  {
    const auto engine = rig.opened();
    RowWriter rows;
    for (std::uint64_t i = 0; i < 1'000; ++i) rows.put(Table::records, record_key(i), std::string(200, 'v'));
    write(*engine, std::move(rows));
  }
  const std::string good = rig.bytes();
  std::string newer = good;
  for (std::size_t at = newer.find("metastore-engine 1"); at != std::string::npos;
       at = newer.find("metastore-engine 1", at)) {
    newer[at + 17] = '3';
  }
  rig.replace(newer);
  CHECK(rig.refusal().contains(rig.path() + " cannot be served: it has format 3"));
  for (const std::string& bytes :
       {std::string(100'000, 'x'), good.substr(0, 6000), good.substr(0, good.size() / 2), std::string(8192, '\0')}) {
    rig.replace(bytes);
    CHECK(rig.refusal().contains(rig.path() + " is damaged"));
  }
  rig.replace("");
  CHECK(rig.refusal().contains(rig.path()));
  rig.replace(good);
  CHECK(contents_of(*rig.opened()).size() == 1'000);
}

TEST_CASE("the check of a file also works if SIGCHLD is ignored, as some parent processes do") {
  Rig rig;
  const auto former = std::signal(SIGCHLD, SIG_IGN);
  write(*rig.opened(), {});
  CHECK(contents_of(*rig.opened()).empty());
  const std::string good = rig.bytes();
  rig.replace(good.substr(0, 6000));
  CHECK(rig.refusal().contains(rig.path() + " is damaged"));
  std::signal(SIGCHLD, former);
}

TEST_CASE(
    "after a bit flip anywhere in a closed file, it is refused by name or has the rows of one of the last states") {
  Rig rig;
  Contents before;
  Contents after;
  {
    const auto engine = rig.opened();
    RowWriter rows;
    for (std::uint64_t i = 0; i < 60; ++i) rows.put(Table::records, record_key(i), std::string(200, 'v'));
    rows.put(Table::records, record_key(60), std::string(9'000, 'w'));
    write(*engine, std::move(rows));
    before = contents_of(*engine);
    rows = RowWriter();
    for (std::uint64_t i = 0; i < 40; ++i) rows.erase(Table::records, record_key(i));
    rows.put(Table::state, "applied", "7");
    write(*engine, std::move(rows));
    after = contents_of(*engine);
  }
  const std::string good = rig.bytes();
  Prng prng(2, "flips");
  int refused = 0;
  int deaths = 0;
  int unharmed = 0;
  for (int round = 0; round < 400; ++round) {
    std::string bytes = good;
    // Half of the flips hit LMDB's own data: the heads of its pages.
    const std::uint64_t at =
        round % 2 == 0 ? prng.below(bytes.size()) : prng.below(bytes.size() / 4096) * 4096 + prng.below(200);
    bytes[at] = static_cast<char>(bytes[at] ^ (1 << prng.below(8)));
    rig.replace(bytes);
    auto engine = rig.open();
    if (!engine) {
      ++refused;
      REQUIRE_MESSAGE(engine.error().message().contains("data.mdb"), engine.error().message());
      continue;
    }
    const Contents found = contents_of(*engine.value());
    REQUIRE_MESSAGE((found == after || found == before), "byte ", at);
    // The next write must not overwrite a row either. Damage outside the rows may crash LMDB then, which loses nothing.
    if (const pid_t child = ::fork(); child == 0) {
      const std::string value(3'000, 'x');
      Contents expected = found;
      bool same = true;
      for (std::uint64_t more = 100; more < 103 && same; ++more) {
        RowWriter rows;
        rows.put(Table::records, record_key(more), value);
        expected[{Table::records, record_key(more)}] = value;
        if (!engine.value()->write({LogIndex(1), rows.take()})) ::_exit(0);
        Contents now;
        for (const Table table : tables) {
          Collector collector(table, now);
          if (!engine.value()->read(table, collector)) ::_exit(0);
        }
        same = now == expected;
      }
      ::_exit(same ? 0 : 3);
    } else {
      int status = 0;
      REQUIRE(::waitpid(child, &status, 0) == child);
      REQUIRE_MESSAGE((WIFSIGNALED(status) || WEXITSTATUS(status) != 3), "byte ", at);
      deaths += WIFSIGNALED(status) ? 1 : 0;
      unharmed += WIFEXITED(status) ? 1 : 0;
    }
  }
  CHECK(deaths < unharmed);
  // Three flips hit the list of free pages, which is not visible in any row.
  CHECK(refused > 57);
  CHECK(refused < 390);
}

TEST_CASE("threads that check a file in stretches miss no page") {
  Rig rig;
  Contents written;
  {
    const auto engine = rig.opened();
    RowWriter rows;
    // Few old revisions, and many changes in one of them.
    for (std::uint64_t i = 0; i < 5'000; ++i) {
      const mvcc::RevisionPair revision{Revision(static_cast<std::int64_t>(i < 500 ? 2 : i * i)),
                                        static_cast<std::int64_t>(i)};
      rows.put(Table::records, NumberKey(revision).view(), std::string(i % 1'000 == 0 ? 9'000 : 20, 'v'));
    }
    write(*engine, std::move(rows));
    written = contents_of(*engine);
  }
  CHECK(contents_of(*rig.opened()) == written);
  const std::string good = rig.bytes();
  constexpr std::size_t page_bytes = 4'096;
  std::size_t unharmed = 0;
  // A write that has gone to the wrong page leaves valid checksums there.
  for (std::size_t at = 3 * page_bytes; at < good.size(); at += page_bytes) {
    rig.replace(std::string(good).replace(at + 8, page_bytes - 8, good, at + 8 - page_bytes, page_bytes - 8));
    const auto engine = rig.open();
    unharmed += engine.ok();
    if (engine) REQUIRE(contents_of(*engine.value()) == written);
  }
  // Those that the first transaction wrote are free.
  CHECK(unharmed < 5);
}

TEST_CASE("defragmenting frees unused space and changes nothing else") {
  Rig rig;
  auto engine = rig.opened();
  RowWriter rows;
  for (std::uint64_t main = 1; main <= 2'000; ++main) rows.put(Table::records, record_key(main), std::string(500, 'v'));
  rows.put(Table::records, record_key(2'001), std::string(100'000, 'p'));
  rows.put(Table::leases, "lease", "");
  write(*engine, std::move(rows));
  RowWriter gone;
  for (std::uint64_t main = 1; main <= 1'990; ++main) gone.erase(Table::records, record_key(main));
  write(*engine, std::move(gone));
  const Contents contents = contents_of(*engine);
  CHECK(contents.size() == 12);
  CHECK(engine->file_bytes() > 1'000'000);

  // If the new file cannot be written, nothing changes, and the result says why.
  const std::string next = rig.directory.path() + "/member/db/next.tmp";
  std::filesystem::create_directories(next + "/in the way");
  const auto blocked = engine->defragment();
  REQUIRE(blocked);
  CHECK(blocked.value().contains("next.tmp"));
  CHECK(contents_of(*engine) == contents);
  std::filesystem::remove_all(next);

  // A partial file left by a power cut does not disturb the next attempt.
  std::ofstream(next) << "half of it";
  const auto done = engine->defragment();
  REQUIRE_MESSAGE(done, done.error().message());
  CHECK(done.value() == "");
  CHECK(engine->file_bytes() < 250'000);
  CHECK(contents_of(*engine) == contents);
  CHECK((std::filesystem::status(rig.path()).permissions() & std::filesystem::perms(0077)) ==
        std::filesystem::perms::none);

  // The engine continues with the same rows, and so does the next start.
  RowWriter more;
  more.put(Table::records, record_key(2'002), "more");
  write(*engine, std::move(more));
  engine.reset();
  std::ofstream(next) << "half of it";
  engine = rig.opened();
  CHECK_FALSE(std::filesystem::exists(next));
  CHECK(contents_of(*engine).size() == 13);
}

}  // namespace metastore::storage::engine_lmdb_test
