#include "storage/entry_reader.h"

#include <doctest/doctest.h>

#include "storage/written_log_test.h"

namespace metastore::storage::entry_reader_test {
namespace {

/// In small segments: entries 2 to 30 of term 2, and then 11 to 40 of term 3.
struct ReplacedLog : port::Worker, port::Inbox {
  ReplacedLog() {
    for (const auto& entries : {span(2, 2, 30), span(3, 11, 40)}) {
      for (const raft::Entry& one : entries) append(write_of(1, {one}, std::nullopt));
    }
  }
  static std::vector<raft::Entry> span(std::uint64_t term, std::uint64_t first, std::uint64_t last) {
    std::vector<raft::Entry> entries;
    for (; first <= last; ++first) entries.push_back(entry(term, first, std::string(500 + first, 'x')));
    return entries;
  }
  void append(const raft::LogWrite& write) {
    REQUIRE(wal->append({&write, 1}).ok());
    while (wal->wants_upkeep()) REQUIRE(wal->upkeep().ok());
    wal->get_extent(extent);
  }
  bool reads(std::uint64_t term, std::uint64_t first, std::uint64_t last) {
    reader.read({MemberId(2), Term(term), LogIndex(first), LogIndex(last)});
    CHECK(result.entries.empty() != result.failure.empty());
    return result.entries == span(term, first, last);
  }
  void submit(port::Job& job) override {
    job.run();
    job.done();
  }
  void post(Event event) override { result = get_as<EntriesRead>(event); }
  void storage_failed(const port::StorageError& error) override { FAIL(error.message()); }

  MemoryFiles files;
  std::unique_ptr<Wal> wal = recover_in(files, {.wal_segment_bytes = 4'096, .wal_files_kept = 1}).wal;
  WalExtent extent;
  EntryReader reader{files, extent, *this, *this};
  EntriesRead result;
};

TEST_CASE_FIXTURE(ReplacedLog, "a log read finds entries across segments, and skips those that were replaced") {
  CHECK(reads(2, 2, 10));
  for (std::uint64_t first = 40; first >= 11; --first) {
    for (std::uint64_t last = first; last <= 40; ++last) CHECK(reads(3, first, last));
  }
}

TEST_CASE_FIXTURE(ReplacedLog, "a log read reports damage, and continues where the last read has ended") {
  CHECK(reads(2, 2, 3));
  files.contents[first_segment][1'000] ^= 1;
  CHECK(reads(2, 4, 10));
  CHECK_FALSE(reads(2, 2, 3));
  CHECK(result.failure.starts_with(first_segment + " is damaged at offset"));
}

TEST_CASE_FIXTURE(ReplacedLog, "segments that only a peer needs stay until the disk is nearly full") {
  const raft::LogWrite marked{.mark = raft::Mark{LogIndex(40), Term(3), {}}, .release_to = LogIndex(2)};
  append(marked);
  CHECK(reads(2, 3, 10));
  files.disk_bytes = 0;
  append(marked);
  CHECK(extent.segments.size() == 1);
  CHECK_FALSE(reads(2, 3, 10));
}

}  // namespace
}  // namespace metastore::storage::entry_reader_test
