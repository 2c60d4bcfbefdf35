// The log as a whole, on files in memory: what is written is recovered, and segments are removed when they are not
// needed.
#include "storage/wal.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "core/base/prng.h"
#include "storage/written_log_test.h"

namespace metastore::storage::wal_test {
namespace {

TEST_CASE("a new member's log begins with the given entries, and an existing member keeps its log") {
  MemoryFiles files;
  const Recovery first = recover_in(files);
  CHECK(first.created);
  CHECK(first.identity == Identity{DataId(0xabcdef), Incarnation(1)});
  CHECK(first.recovered.log.entries == new_member().first.append);
  CHECK(first.recovered.log.hard_state == state_of(1, 0, 1));
  CHECK(first.recovered.log.compacted == raft::Mark{});

  const Recovery second = recover_in(files);
  CHECK_FALSE(second.created);
  CHECK(second.identity == Identity{DataId(0xabcdef), Incarnation(2)});
  CHECK(second.metadata == Metadata{MemberId(11), ClusterId(22)});
  CHECK(same(first.recovered.log, second.recovered.log));
}

TEST_CASE("written entries are recovered, and an appended index replaces all entries after it") {
  Written written(some_batches());
  CHECK(same(recover_in(written.files).recovered.log, written.states.back()));
  CHECK(written.states.back().entries.size() == 7);
  CHECK(written.states.back().entries[3] == entry(3, 4, "instead"));
}

TEST_CASE("zeros are written ahead of small batches, and not of large ones") {
  MemoryFiles files;
  Limits limits;
  limits.wal_segment_bytes = 8 << 20;
  const Recovery recovery = recover_in(files, limits);
  std::uint64_t index = 1;
  for (const std::size_t size : {100'000, 3'000}) {
    for (int batch = 0; batch < 40; ++batch, ++index) {
      const raft::LogWrite write = write_of(index, {entry(2, index + 1, std::string(size, 'v'))}, state_of(2, 11, 1));
      REQUIRE(recovery.wal->append({&write, 1}).ok());
    }
    CHECK(recovery.wal->wants_upkeep() == (size == 3'000));
  }
}

TEST_CASE("the zeros are only allocated, unless entries share their batches") {
  for (const std::uint64_t entries : {1, 10}) {
    MemoryFiles files;
    const Recovery recovery = recover_in(files, Limits());
    for (std::uint64_t batch = 0, index = 2; batch < 40; ++batch) {
      raft::LogWrite write = write_of(batch + 1, {}, state_of(2, 11, 1));
      while (write.append.size() < entries) write.append.push_back(entry(2, index++, "put"));
      REQUIRE(recovery.wal->append({&write, 1}).ok());
    }
    const std::uint64_t room = files.room;
    REQUIRE(recovery.wal->upkeep().ok());
    CHECK(files.contents.at("member/wal/0000000000000000-0000000000000000.wal").size() > 1'000'000);
    CHECK((files.room < room) == (entries == 10));
  }
}

TEST_CASE("the log is cut into segments at batch boundaries and read through all of them") {
  Prng prng(3, "wal_test");
  for (const std::uint64_t segment_bytes : {1, 300, 4096, 20'000}) {
    MemoryFiles files;
    Limits limits;
    limits.wal_segment_bytes = segment_bytes;
    std::vector<raft::Entry> expected = new_member().first.append;
    std::uint64_t id = 0;
    for (int boot = 0; boot < 4; ++boot) {
      const Recovery recovery = recover_in(files, limits);
      CHECK(recovery.recovered.log.entries == expected);
      Wal& wal = *recovery.wal;
      for (int batch = 0; batch < 20; ++batch) {
        std::vector<raft::LogWrite> writes;
        for (std::uint64_t count = prng.below(4); writes.size() <= count;) {
          const std::string data(prng.chance(1, 8) ? prng.below(9000) : prng.below(60), 'v');
          expected.push_back(entry(2, expected.size() + 1, data));
          writes.push_back(write_of(++id, {expected.back()}, state_of(2, 11, expected.size() - 1)));
        }
        REQUIRE(wal.append(writes).ok());
        while (prng.chance(1, 2) && wal.wants_upkeep()) REQUIRE(wal.upkeep().ok());
      }
    }
    const std::vector<Segment> segments = list_segments(files, "member/wal").value();
    CHECK(segments.size() >= (segment_bytes < 400 ? 80 : 3));
    for (std::size_t i = 0; i + 1 < segments.size(); ++i) {
      const std::string& bytes = files.contents["member/wal/" + file_name(segments[i])];
      CHECK(bytes.find_last_not_of('\0') + 9 > bytes.size());
    }
  }
}

TEST_CASE("segments are removed when a durable mark covers them, except the number to be kept") {
  Limits limits;
  limits.wal_segment_bytes = 1;
  const auto segments_after = [&](std::uint64_t kept, std::uint64_t mark, std::uint64_t release) {
    limits.wal_files_kept = kept;
    MemoryFiles files;
    {
      const Recovery recovery = recover_in(files, limits);
      Wal& wal = *recovery.wal;
      for (std::uint64_t i = 0; i < 6; ++i) {
        raft::LogWrite write = write_of(i + 1, {entry(2, 2 + i, "put")}, state_of(2, 11, 1 + i));
        // The mark is in the last segment but one. The write that releases entries is in the last one.
        if (i == 4 && mark > 0) write.mark = raft::Mark{LogIndex(mark), Term(2), {}};
        if (i == 5) write.release_to = LogIndex(release);
        REQUIRE(wal.append({&write, 1}).ok());
      }
      while (wal.wants_upkeep()) REQUIRE(wal.upkeep().ok());
    }
    const std::vector<Segment> left = list_segments(files, "member/wal").value();
    const Recovery recovery = recover_in(files, limits, mark);
    CHECK(recovery.recovered.log.compacted.index == LogIndex(mark));
    CHECK(recovery.recovered.log.entries.back().index == LogIndex(7));
    CHECK(recovery.recovered.log.hard_state == state_of(2, 11, 6));
    return left.size();
  };
  const std::size_t all = segments_after(0, 5, 5);
  CHECK(all == 7);
  CHECK(segments_after(1, 0, 5) == all);
  CHECK(segments_after(1, 5, 0) == all);
  CHECK(segments_after(1, 5, 3) == all - 3);
  CHECK(segments_after(1, 5, 5) == all - 5);
  CHECK(segments_after(4, 5, 5) == 4);
  CHECK(segments_after(100, 5, 5) == all);
}

TEST_CASE("a log and a checkpoint that do not fit together are refused by name") {
  MemoryFiles files;
  Limits limits;
  limits.wal_segment_bytes = 1;
  limits.wal_files_kept = 1;
  {
    const Recovery recovery = recover_in(files, limits);
    for (std::uint64_t i = 0; i < 6; ++i) {
      raft::LogWrite write = write_of(i + 1, {entry(2, 2 + i, "put")}, state_of(2, 11, 1 + i));
      if (i == 5) write.mark = raft::Mark{LogIndex(4), Term(2), {}};
      if (i == 5) write.release_to = LogIndex(4);
      REQUIRE(recovery.wal->append({&write, 1}).ok());
    }
    while (recovery.wal->wants_upkeep()) REQUIRE(recovery.wal->upkeep().ok());
  }
  const std::map<std::string, std::string, std::less<>> whole = files.contents;
  const auto refused = [&](EnginesMemory engines, std::string_view reason) {
    const std::string message = refusal_in(files, std::move(engines));
    CHECK_MESSAGE(message.contains(reason), message);
    CHECK(files.contents == whole);
  };
  refused(engines_at(0), "ends at entry 0, but the log in member/wal begins after entry 4");
  refused(engines_at(3), "ends at entry 3, but the log in member/wal begins after entry 4");
  refused(engines_at(8), "ends at entry 8, but the log in member/wal ends at entry 7");
  refused(engines_at(6, 1), "ends at entry 6 of term 1, where the log in member/wal has term 2");
  refused(engines_at(4, 3), "ends at entry 4 of term 3, where the log in member/wal has term 2");
  EnginesMemory foreign = engines_at(6);
  foreign.tables[Table::records]["?"] = "?";
  refused(foreign, "member/db contains data that no member writes");
  CHECK(refusal_in(files, engines_at(4)).empty());
  CHECK(refusal_in(files, engines_at(7)).empty());
  // No mark covers the entries of the first remaining segment.
  const std::string first = files.list("member/wal").value().front();
  REQUIRE(files.remove("member/wal/" + first).ok());
  CHECK(refusal_in(files, engines_at(4)).contains("member/wal/"));
}

TEST_CASE("segments that the checkpoint covers are not read, but are kept until a mark allows their removal") {
  MemoryFiles files;
  Limits limits;
  limits.wal_segment_bytes = 1;
  limits.log_entries_kept = 2;
  {
    const Recovery recovery = recover_in(files, limits);
    for (std::uint64_t i = 2; i <= 7; ++i) {
      const raft::LogWrite write = write_of(i, {entry(2, i, "put")}, state_of(2, 11, i));
      REQUIRE(recovery.wal->append({&write, 1}).ok());
    }
  }
  const std::size_t count = list_segments(files, "member/wal").value().size();
  REQUIRE(count == 7);
  const std::map<std::string, std::string, std::less<>> whole = files.contents;
  const auto damaged = [&](const char* name) {
    files.contents = whole;
    files.contents[std::string("member/wal/") + name][40] ^= 1;
  };
  // The checkpoint ends at 6 and the log at 7, of which two entries are kept.
  damaged("0000000000000002-0000000000000003.wal");
  CHECK(refusal_in(files).contains("0000000000000002-0000000000000003.wal at offset "));
  Recovery recovery = recover_in(files, limits, 6);
  CHECK(recovery.recovered.log.compacted == raft::Mark{LogIndex(5), Term(2), {}});
  CHECK(recovery.recovered.log.entries == std::vector<raft::Entry>{entry(2, 6, "put"), entry(2, 7, "put")});
  CHECK(recovery.recovered.log.hard_state == state_of(2, 11, 7));
  damaged("0000000000000004-0000000000000005.wal");
  EnginesMemory engines = engines_at(6);
  CHECK_FALSE(recover(files, engines, limits, new_member()).ok());

  // This mark allows the removal of all segments, even of those that were not read.
  files.contents = whole;
  limits.wal_files_kept = 1;
  recovery = recover_in(files, limits, 6);
  for (std::uint64_t i = 8; i <= 9; ++i) {
    raft::LogWrite write = write_of(i, {entry(2, i, "put")}, state_of(2, 11, i));
    if (i == 8) write.mark = raft::Mark{LogIndex(7), Term(2), {}};
    if (i == 9) write.release_to = LogIndex(7);
    REQUIRE(recovery.wal->append({&write, 1}).ok());
  }
  while (recovery.wal->wants_upkeep()) REQUIRE(recovery.wal->upkeep().ok());
  CHECK(list_segments(files, "member/wal").value().size() == 2);
  CHECK(recover_in(files, limits, 8).recovered.log.entries.back() == entry(2, 9, "put"));
}

TEST_CASE("foreign and incomplete data directories are refused") {
  MemoryFiles files;
  SUBCASE("etcd's own") {
    files.contents["member/snap/db"] = "bolt";
    CHECK(refusal_in(files).contains("etcd's own"));
    CHECK(files.contents.size() == 1);
  }
  SUBCASE("a log without identity") {
    recover_in(files);
    REQUIRE(files.remove("member/identity").ok());
    CHECK(refusal_in(files).contains("no member/identity"));
  }
  SUBCASE("an identity without log") {
    recover_in(files);
    REQUIRE(files.remove(first_segment).ok());
    CHECK(refusal_in(files).contains("is gone"));
  }
  SUBCASE("any byte of the identity flipped") {
    recover_in(files);
    const std::string whole = files.contents["member/identity"];
    for (std::size_t at = 0; at < whole.size(); ++at) {
      files.contents["member/identity"][at] = static_cast<char>(whole[at] ^ 1);
      CHECK(refusal_in(files).contains("member/identity is damaged"));
      files.contents["member/identity"] = whole;
    }
    CHECK(refusal_in(files).empty());
  }
}

TEST_CASE("a joining member without entries can start again with flags for another cluster") {
  MemoryFiles files;
  recover_in(files, {}, 0, newcomer());
  const Recovery again = recover_in(files);
  CHECK_FALSE(again.created);
  CHECK(again.recovered.log.entries.empty());
}

}  // namespace
}  // namespace metastore::storage::wal_test
