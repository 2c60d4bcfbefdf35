// Large records in the engine's file: their outlines, and fetches beside the writer.
#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <fstream>
#include <string>
#include <thread>
#include <vector>

#include "core/mvcc/hash.h"
#include "core/replica/stored/state_rows.h"
#include "storage/fetcher.h"
#include "storage/lmdb/engine_lmdb.h"
#include "storage/lmdb/read_ahead_lmdb.h"
#include "storage/lmdb/rows_lmdb.h"
#include "storage/posix/files_posix.h"
#include "storage/posix/temp_directory_posix.h"

namespace metastore::storage::readers_lmdb_test {
namespace {

using Lane = port::RecordSource::Lane;

mvcc::RevisionPair at(std::int64_t main) { return {Revision(main)}; }

/// The revision decides the value. Sizes lie on both sides of an outline's least size, and of a piece's.
std::string message_at(std::int64_t main) {
  constexpr std::size_t sizes[] = {15'000, 500, 1'025, 4'070, 4'080, 70'000};
  const std::string value(sizes[main % 6], static_cast<char>('a' + main % 26));
  return std::string(mvcc::encode({.key = "key", .mod = at(main), .version = 1, .value = value}).view());
}

/// "whole", "none", or the error.
std::string fetch(port::Engine& engine, std::int64_t main, Lane lane = Lane::light) {
  const std::string message = message_at(main);
  const mvcc::Digest digest{mvcc::hash_of(message, at(main), false), static_cast<std::uint32_t>(message.size())};
  std::string got(message.size(), '\0');
  port::RecordRead read{{at(main), digest}, got.data()};
  if (const auto status = fetch_checked(engine, {&read, 1}, lane); !status) return status.error().message();
  return !read.is_found ? "none" : got == message ? "whole" : "other bytes";
}

struct LargeRecords {
  LargeRecords() { open(); }
  void open() {
    engine.reset();
    auto opened = EnginesLmdb(*files.value(), directory.path(), {.file_bytes_max = 1 << 30, .syncs = false}).open();
    REQUIRE_MESSAGE(opened, opened.error().message());
    engine = std::move(opened).value();
  }
  void put(std::int64_t first, std::int64_t last) {
    RowWriter rows;
    for (std::int64_t main = first; main <= last; ++main) {
      rows.put(Table::records, NumberKey(at(main)).view(), BytesView("\0", 1), message_at(main));
    }
    REQUIRE(engine->write({{}, rows.take()}));
  }
  static Bytes erases(std::int64_t first, std::int64_t last) {
    RowWriter rows;
    for (std::int64_t main = first; main <= last; ++main) rows.erase(Table::records, NumberKey(at(main)).view());
    return rows.take();
  }
  std::string path() const { return directory.path() + "/member/db/data.mdb"; }
  void drop_cached_pages() const {
    const int file = ::open(path().c_str(), O_RDWR | O_CLOEXEC);
    REQUIRE(::fdatasync(file) == 0);
    REQUIRE(::posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED) == 0);
    ::close(file);
  }
  std::string bytes() const {
    std::ifstream in(path(), std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
  }

  TempDirectory directory;
  port::StorageResult<std::unique_ptr<PosixFiles>> files = PosixFiles::open_exclusively(directory.path());
  std::unique_ptr<port::Engine> engine;
};

struct Sizes final : port::RowVisitor {
  explicit Sizes(bool are_outlined_) : are_outlined(are_outlined_) {}
  port::StorageStatus row(BytesView, BytesView value) override {
    bytes += value.size();
    return Done{};
  }
  bool wants_outlines() const override { return are_outlined; }

  const bool are_outlined;
  std::size_t bytes = 0;
};

TEST_CASE_FIXTURE(LargeRecords, "a file has format 1 until its first large value, and a start reads only outlines") {
  put(1, 1);
  CHECK(!bytes().contains("metastore-engine 2"));
  put(2, 6);
  CHECK(bytes().contains("metastore-engine 2"));
  open();
  for (const bool are_outlined : {true, false}) {
    Sizes sizes(are_outlined);
    REQUIRE(engine->read(Table::records, sizes));
    CHECK((are_outlined ? sizes.bytes < 1'000 : sizes.bytes > 94'000));
  }
  for (std::int64_t main = 1; main <= 6; ++main) CHECK(fetch(*engine, main) == "whole");
  CHECK(fetch(*engine, 7) == "none");
}

TEST_CASE_FIXTURE(LargeRecords, "the parts of a whole row do not pass for pieces") {
  // With this key, no outline fits a head. The last size fills as many parts as it would fill pieces.
  const std::string key(5'000, 'k');
  std::int64_t main = 1;
  for (const std::size_t size : {8'151, 8'152, 8'159, 8'160, 8'161, 12'240, 1'020 * 4'080}) {
    std::string value(size, 'v');
    const auto encoded = [&] { return mvcc::encode({.key = key, .mod = at(main), .version = 1, .value = value}); };
    while (encoded().size() > size) value.resize(value.size() - (encoded().size() - size));
    const Bytes message = encoded();
    RowWriter rows;
    rows.put(Table::records, NumberKey(at(main)).view(), BytesView("\0", 1), message.view());
    REQUIRE(engine->write({{}, rows.take()}));
    std::string got(size, '\0');
    const mvcc::Digest digest{mvcc::hash_of(message.view(), at(main), false), static_cast<std::uint32_t>(size)};
    port::RecordRead read{{at(main++), digest}, got.data()};
    REQUIRE(fetch_checked(*engine, {&read, 1}, Lane::light));
    CHECK((got == message.view()));
  }
}

/// Each read of the page at `place` then raises SIGBUS, as after an error of the disk.
void break_mapped_page(const void* place) {
  const auto page_bytes = static_cast<std::uintptr_t>(::sysconf(_SC_PAGESIZE));
  const int empty = ::memfd_create("empty", MFD_CLOEXEC);
  void* const page = reinterpret_cast<void*>(reinterpret_cast<std::uintptr_t>(place) & ~(page_bytes - 1));
  REQUIRE(::mmap(page, page_bytes, PROT_READ, MAP_SHARED | MAP_FIXED, empty, 0) == page);
  ::close(empty);
}

TEST_CASE("a page that cannot be read raises no signal") {
  const pid_t child = ::fork();
  if (child == 0) {
    catch_map_faults();
    const void* const page = ::mmap(nullptr, 1, PROT_READ, MAP_SHARED, ::memfd_create("empty", 0), 0);
    ::_exit(touch_pages({static_cast<const char*>(page), 1}));
  }
  int status = 0;
  REQUIRE(::waitpid(child, &status, 0) == child);
  CHECK((WIFEXITED(status) && WEXITSTATUS(status) == EIO));
}

TEST_CASE_FIXTURE(LargeRecords, "each kind of row reports a page that cannot be read") {
  put(6, 6);
  const NumberKey key(at(6));
  RowWriter long_row;
  long_row.put(Table::members, "member", std::string(10'000, 'm'));
  REQUIRE(engine->write({{}, long_row.take()}));
  Opened file{Environment::open(path(), 1 << 20, MDB_RDONLY).value()};
  REQUIRE(find_tables(file) == 0);
  Transaction transaction;
  REQUIRE(transaction.begin(*file.environment, MDB_RDONLY) == 0);
  Rows rows(*file.environment, transaction, file.handles);
  const auto break_first_item = [&](MDB_dbi table, const std::string& from = {}) {
    TableCursor cursor;
    MDB_val name = to_value(from);
    MDB_val item{};
    REQUIRE(cursor.open(transaction, table) == 0);
    REQUIRE((from.empty() ? cursor.next(name, item) : cursor.seek(name, item)) == 0);
    break_mapped_page(item.mv_data);
  };
  const auto read = [&](Table table) {
    Summary found;
    Sizes sizes(false);
    const port::StorageStatus status = rows.read(table, found, rows.format().value(), sizes);
    return status ? "whole" : status.error().cause;
  };
  const std::string failure = "cannot read " + path() + ": Input/output error";

  // A large value is not read through the map, except before its erase.
  break_first_item(file.handles.parts, part_key(Table::records, key.view(), 0));
  CHECK(read(Table::records) == "whole");
  const mvcc::Digest digest = rows.head(Table::records, key.view()).value()->outline->digest;
  CHECK(rows.check_pieces(key.view(), digest).error().cause == failure);

  // Other long rows have pages of their own.
  break_first_item(file.handles.parts, part_key(Table::members, "member", 0));
  CHECK(read(Table::members) == failure);
  break_first_item(file.handles.of(Table::members));
  CHECK(read(Table::members) == failure);
  CHECK(rows.head(Table::members, "member").error().cause == failure);

  // A short row lies in its leaf.
  break_first_item(file.handles.of(Table::records));
  CHECK(read(Table::records) == failure);
  CHECK(rows.head(Table::records, key.view()).error().cause == failure);
  CHECK(rows.head(Table::records, key.view()).error().kind == port::StorageError::Kind::damage);
}

TEST_CASE_FIXTURE(LargeRecords, "a damaged value passes the start, and fails each fetch, read, copy and erase") {
  put(1, 6);
  engine.reset();
  std::string damaged = bytes();
  damaged[damaged.find(std::string(4'000, 'g')) + 100] = 'x';
  std::ofstream(path(), std::ios::binary) << damaged;
  open();
  CHECK(fetch(*engine, 5) == "whole");
  CHECK(fetch(*engine, 6).starts_with(path() + " is damaged: row 0000000000000006"));
  Sizes sizes(false);
  CHECK_FALSE(engine->read(Table::records, sizes));
  CHECK(engine->defragment().value().contains("the hash of its value does not match"));
  CHECK_FALSE(engine->erase_some(erases(6, 6).view(), 1));
}

TEST_CASE_FIXTURE(LargeRecords, "the leaves that are read ahead are those in which LMDB finds the keys") {
  // These values lie in the leaves, and need two levels of branches.
  RowWriter rows;
  for (std::int64_t main = 1; main < 18'000; main += 6)
    rows.put(Table::records, NumberKey(at(main)).view(), BytesView("\0", 1), message_at(main));
  REQUIRE(engine->write({{}, rows.take()}));
  Opened file{Environment::open(path(), 1 << 20, MDB_RDONLY).value()};
  REQUIRE(find_tables(file) == 0);
  Transaction transaction;
  REQUIRE(transaction.begin(*file.environment, MDB_RDONLY) == 0);
  const auto leaves = [&](const std::vector<ItemSpan>& spans, std::size_t pages_max) {
    return find_leaves(*file.environment, transaction, table_name(Table::records), spans, pages_max);
  };
  for (const int step : {1, 50}) {
    TableCursor cursor;
    REQUIRE(cursor.open(transaction, file.handles.of(Table::records)) == 0);
    std::vector<ItemSpan> spans;
    std::vector<std::uint64_t> pages;
    MDB_val key{};
    MDB_val item{};
    for (int row = 0; cursor.next(key, item) == 0; ++row) {
      if (row % step != 0) continue;
      spans.push_back({std::string(to_view(key)), std::string(to_view(key))});
      const std::uint64_t page = file.environment->page_of(key, key.mv_data);
      if (pages.empty() || pages.back() != page) pages.push_back(page);
    }
    CHECK(leaves(spans, SIZE_MAX).pages == pages);
    const Leaves first = leaves(spans, 3);
    CHECK(first.pages.size() == 3);
    CHECK(leaves({{first.next_key, "\xff"}}, 1).pages == std::vector{pages[3]});
  }
}

TEST_CASE_FIXTURE(LargeRecords, "a fetch and a scan of pages that are not cached wait for few of them") {
  put(6, 6);
  RowWriter rows;
  std::vector<port::RecordRead> reads;
  std::string unused(1'000, '\0');
  for (std::int64_t main = 7; main < 18'000; main += 6) {
    const std::string message = message_at(main);
    rows.put(Table::records, NumberKey(at(main)).view(), BytesView("\0", 1), message);
    reads.push_back({{at(main), {0, static_cast<std::uint32_t>(message.size())}}, unused.data()});
  }
  REQUIRE(engine->write({{}, rows.take()}));
  // Without read-ahead, each of more than 400 leaves is a major fault.
  for (const bool is_scan : {true, false}) {
    drop_cached_pages();
    rusage before{};
    rusage after{};
    Sizes sizes(true);
    ::getrusage(RUSAGE_THREAD, &before);
    REQUIRE((is_scan ? engine->read(Table::records, sizes) : engine->fetch(reads, Lane::bulk)));
    ::getrusage(RUSAGE_THREAD, &after);
    CHECK(after.ru_majflt - before.ru_majflt < 250);
  }
}

TEST_CASE_FIXTURE(LargeRecords, "values that are not cached are read without what lies around them") {
  Sizes sizes(false);
  put(1, 6);
  REQUIRE(engine->read(Table::records, sizes));
  put(7, 3'000);
  const auto cold = [&](const auto& work) {
    drop_cached_pages();
    rusage before{};
    rusage after{};
    ::getrusage(RUSAGE_THREAD, &before);
    REQUIRE(work());
    ::getrusage(RUSAGE_THREAD, &after);
    return std::pair(after.ru_majflt - before.ru_majflt, (after.ru_inblock - before.ru_inblock) * 512);
  };
  // The values have 12,000 pages.
  CHECK(cold([&] { return engine->read(Table::records, sizes); }).first < 250);
  RowWriter scattered;
  for (std::int64_t main = 60; main <= 3'000; main += 60) scattered.erase(Table::records, NumberKey(at(main)).view());
  const Bytes erases = scattered.take();
  const auto [faults, read_bytes] = cold([&] { return engine->erase_some(erases.view(), 1 << 20); });
  CHECK(faults < 100);
  CHECK(read_bytes < 50 * 15'000 * 4);
}

TEST_CASE_FIXTURE(LargeRecords, "erases stop at their budget") {
  put(1, 12);
  const Bytes all = erases(1, 12);
  CHECK(engine->erase_some(all.view(), 20'000).value() == all.size() / 12 * 5);
  CHECK(fetch(*engine, 5) == "none");
  CHECK(fetch(*engine, 6) == "whole");
}

TEST_CASE_FIXTURE(LargeRecords, "fetches are whole while pages are reused, the file grows and it is defragmented") {
  constexpr std::int64_t kept = 30;
  put(1, kept);
  std::atomic<std::int64_t> oldest = 1;
  std::atomic<int> fetched = 0;
  std::atomic<int> wrong = 0;
  const auto read = [&](const std::stop_token& stop, Lane lane) {
    for (std::int64_t i = 0; !stop.stop_requested(); ++i, ++fetched) {
      const std::int64_t main = oldest + i % kept;
      const std::string result = fetch(*engine, main, lane);
      if (result != "whole" && (result != "none" || main >= oldest)) ++wrong;
    }
  };
  int defragmentations = 0;
  {
    const std::jthread light(read, Lane::light);
    const std::jthread bulk(read, Lane::bulk);
    for (int round = 0; round < 60 || fetched < 1'000; ++round) {
      const std::int64_t first = oldest;
      put(first + kept, first + kept + (round == 50 ? 2'000 : 4));
      oldest = first + 5;
      REQUIRE(engine->write({{}, erases(first, first + 4)}));
      if (round >= 50) continue;
      const auto done = engine->defragment_some(200'000, 0);
      REQUIRE(done);
      defragmentations += done.value() == "";
    }
  }
  CHECK(wrong == 0);
  CHECK(defragmentations > 1);
  open();
  CHECK(fetch(*engine, oldest - 1) == "none");
  for (std::int64_t main = oldest; main < oldest + kept; ++main) CHECK(fetch(*engine, main) == "whole");
}

}  // namespace
}  // namespace metastore::storage::readers_lmdb_test
