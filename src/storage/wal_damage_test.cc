// Damage and torn writes at every byte of the log. No acknowledged batch may be lost, and no log may be refused after a
// mere crash.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include "storage/segment_window.h"
#include "storage/written_log_test.h"

namespace metastore::storage::wal_damage_test {
namespace {

TEST_CASE("a byte flipped before the last batch is refused, with file and offset") {
  Written written(some_batches());
  const std::size_t last_begin = written.ends[written.ends.size() - 2];
  std::size_t frame_begin = 0;
  const auto named = [](const std::string& message, std::size_t offset) {
    return message.contains(first_segment + " at offset " + std::to_string(offset) + ":");
  };
  for (std::size_t at = 0; at < last_begin; ++at) {
    while (frame_begin + decode_frame(BytesView(written.bytes).substr(frame_begin)).value().size <= at) {
      frame_begin += decode_frame(BytesView(written.bytes).substr(frame_begin)).value().size;
    }
    for (int bit = 0; bit < 8; ++bit) {
      std::string flipped = written.bytes;
      flipped[at] = static_cast<char>(flipped[at] ^ (1 << bit));
      for (const std::size_t zeros : {0, 2000}) {
        CAPTURE(at);
        CAPTURE(bit);
        CAPTURE(zeros);
        const std::string message = written.refusal_of(flipped + std::string(zeros, '\0'));
        CAPTURE(message);
        CAPTURE(frame_begin);
        // If a flip gives a record another type that also fits its data, the error may appear only at the next record.
        const std::size_t size = decode_frame(BytesView(written.bytes).substr(frame_begin)).value().size;
        CHECK((named(message, frame_begin) || (at == frame_begin + 9 && named(message, frame_begin + size))));
        CHECK(written.files.contents[first_segment] == flipped + std::string(zeros, '\0'));
      }
    }
  }
}

TEST_CASE("a segment that is larger than the window is read whole, and its damage and its torn end are found") {
  constexpr std::size_t window = SegmentWindow::window_bytes;
  std::vector<std::vector<raft::LogWrite>> batches;
  for (const std::size_t size : {window - 200, std::size_t{300}, 3 * window, window / 3, window + 1}) {
    const std::uint64_t index = batches.size() + 2;
    batches.push_back({write_of(index - 1, {entry(2, index, std::string(size, 'x'))}, state_of(2, 11, index - 1))});
  }
  Written written(batches);
  const std::string zeros(3 * window, '\0');
  CHECK(same(written.recover_from(written.bytes + zeros).recovered.log, written.states.back()));
  const std::string torn = written.bytes.substr(0, written.bytes.size() - window / 2) + zeros;
  CHECK(same(written.recover_from(torn).recovered.log, written.states[written.states.size() - 2]));
  for (std::size_t batch = 0; batch + 1 < written.ends.size(); ++batch) {
    for (const std::size_t byte : {0, 2, 100}) {
      std::string flipped = written.bytes + zeros;
      flipped[written.ends[batch] + byte] ^= 16;
      CHECK(written.refusal_of(flipped).contains("at offset " + std::to_string(written.ends[batch])));
    }
  }
}

TEST_CASE("the window does not show what is appended after it was opened") {
  MemoryFiles files;
  files.contents["segment"] = "written" + std::string(2 * SegmentWindow::window_bytes, '\0');
  SegmentWindow window = SegmentWindow::open(files, "segment").value();
  files.contents["segment"].back() = 'x';
  CHECK(window.written_end() == 7);
  CHECK(window.view(window.size() - 1, 8) == BytesView("\0", 1));
}

/// Flips every bit of the last batch, one at a time. The log must be refused with file and offset, or be complete.
void check_flips_of_last_batch(Written& written) {
  const std::size_t begin = written.ends.size() > 1 ? written.ends[written.ends.size() - 2] : 0;
  for (const std::size_t zeros : {0, 2000}) {
    const std::string whole = written.bytes + std::string(zeros, '\0');
    for (std::size_t at = begin; at < written.bytes.size(); ++at) {
      for (int bit = 0; bit < 8; ++bit) {
        std::string flipped = whole;
        flipped[at] = static_cast<char>(flipped[at] ^ (1 << bit));
        written.files.contents[first_segment] = flipped;
        EnginesMemory engines;
        const port::StorageResult<Recovery> recovery = recover(written.files, engines, Limits{}, new_member());
        const bool is_right = recovery ? same(recovery.value().recovered.log, written.states.back())
                                       : recovery.error().message().contains(first_segment + " at offset ") &&
                                             written.files.contents[first_segment] == flipped;
        if (is_right) continue;
        FAIL_CHECK("byte " << at - begin << " of the batch at " << begin << ", bit " << bit << ", zeros " << zeros
                           << ": " << (recovery ? "entries or votes are lost" : recovery.error().message()));
      }
    }
  }
}

TEST_CASE("a bit flip in the last batch loses no acknowledged write") {
  // The batch begins at every possible offset within a sector. Commit indexes that end in a zero byte or in a power of
  // two matter, because one flip can turn one into the other.
  for (std::size_t shift = 0; shift < 512; shift += 8) {
    CAPTURE(shift);
    const std::vector<raft::LogWrite> before = {
        write_of(1, {entry(2, 2, std::string(100 + shift, 'x'))}, state_of(2, 11, 1))};
    Written vote({before, {write_of(2, {}, state_of(3, 11, 2))}});
    check_flips_of_last_batch(vote);
    Written commit({before, {write_of(2, {}, state_of(2, 11, 1))}});
    check_flips_of_last_batch(commit);
    if (shift % 64 != 0) continue;
    Written opened({before, {write_of(2, {entry(2, 3, "")}, state_of(2, 11, 2))}});
    check_flips_of_last_batch(opened);
  }
  Written large(some_batches());
  check_flips_of_last_batch(large);
  Written first({});
  check_flips_of_last_batch(first);
  Written joined({}, newcomer());
  check_flips_of_last_batch(joined);
  Written voted({{write_of(1, {}, state_of(2, 11, 0))}}, newcomer());
  check_flips_of_last_batch(voted);
  std::vector<raft::Entry> entries;
  for (std::uint64_t i = 2; i <= 128; ++i) entries.push_back(entry(2, i, "put"));
  Written many({{write_of(1, entries, state_of(2, 11, 1))}, {write_of(2, {}, state_of(2, 11, 128))}});
  check_flips_of_last_batch(many);
}

TEST_CASE("a tail torn at any byte is repaired, and no complete batch is lost") {
  Written written(some_batches());
  for (std::size_t cut = written.ends[0]; cut <= written.bytes.size(); ++cut) {
    // The file ends there, or is followed by zeros that were written ahead, up to the batch's end or far beyond it.
    const std::string kept = written.bytes.substr(0, cut);
    for (const std::size_t zeros : {std::size_t{0}, written.bytes.size() - cut, std::size_t{5000}}) {
      CAPTURE(cut);
      CAPTURE(zeros);
      const Recovery recovery = written.recover_from(kept + std::string(zeros, '\0'));
      std::size_t whole = written.batches_before(cut);
      // The bytes that were cut off may have been zeros except for one, which the checksum restores.
      if (zeros > 0 && whole + 1 < written.ends.size() &&
          written.bytes.find_first_not_of('\0', cut + 1) >= written.ends[whole + 1]) {
        ++whole;
      }
      CHECK(same(recovery.recovered.log, written.states[whole]));
      const std::string& repaired = written.files.contents[first_segment];
      CHECK(repaired.find_first_not_of('\0', written.ends[whole]) == std::string::npos);
      CHECK(repaired.substr(0, written.ends[whole]) == written.bytes.substr(0, written.ends[whole]));
    }
  }
}

TEST_CASE("a boot that repairs a torn tail may fail after any byte that it writes") {
  Written written(some_batches());
  // The last batch has lost its hard state, but its two entries are complete.
  const std::string torn = written.bytes.substr(0, written.bytes.size() - 24) + std::string(100, '\0');
  bool has_booted = false;
  for (std::uint64_t room = 0; !has_booted; ++room) {
    CAPTURE(room);
    written.files.contents[first_segment] = torn;
    written.files.room = room;
    has_booted = refusal_in(written.files).empty();
    written.files.room = std::numeric_limits<std::uint64_t>::max();
    CHECK(same(recover_in(written.files).recovered.log, written.states[written.states.size() - 2]));
  }
}

TEST_CASE("any sectors of the last batch may be missing") {
  std::vector<std::vector<raft::LogWrite>> batches = some_batches();
  batches.push_back({write_of(8, {entry(4, 8, std::string(900, 'z')), entry(4, 9, "d"), entry(4, 10, "e")}, {}),
                     write_of(9, {entry(4, 11, std::string(600, 'w'))}, state_of(4, 11, 7))});
  Written written(batches);
  const std::size_t begin = written.ends[written.ends.size() - 2];
  const std::size_t first_sector = begin / 512;
  const std::size_t sectors = (written.bytes.size() - 1) / 512 - first_sector + 1;
  REQUIRE(sectors > 3);
  for (std::size_t missing = 1; missing < (std::size_t{1} << sectors); ++missing) {
    CAPTURE(missing);
    std::string torn = written.bytes;
    torn.resize((torn.size() + 511) / 512 * 512);
    for (std::size_t i = 0; i < sectors; ++i) {
      if ((missing >> i & 1) == 0) continue;
      const std::size_t from = std::max(begin, (first_sector + i) * 512);
      torn.replace(from, (first_sector + i + 1) * 512 - from, (first_sector + i + 1) * 512 - from, '\0');
    }
    CHECK(same(written.recover_from(torn).recovered.log, written.states[written.states.size() - 2]));
  }
}

TEST_CASE("a hole before a later batch is not a torn tail") {
  Written written(some_batches());
  for (std::size_t batch = 0; batch + 3 < written.ends.size(); ++batch) {
    std::string holed = written.bytes;
    const std::size_t size = written.ends[batch + 1] - written.ends[batch];
    holed.replace(written.ends[batch], size, size, '\0');
    CHECK(written.refusal_of(holed).contains("at offset " + std::to_string(written.ends[batch])));
  }
}

TEST_CASE("damage in an earlier segment, or a missing segment, is refused") {
  MemoryFiles files;
  Limits limits;
  limits.wal_segment_bytes = 1;
  {
    const Recovery recovery = recover_in(files, limits);
    for (std::uint64_t i = 0; i < 4; ++i) {
      const raft::LogWrite write = write_of(i + 1, {entry(2, 2 + i, "put")}, state_of(2, 11, 1 + i));
      REQUIRE(recovery.wal->append({&write, 1}).ok());
    }
  }
  std::string& second = files.contents["member/wal/0000000000000001-0000000000000002.wal"];
  const std::string whole = second;
  REQUIRE(whole.size() > 100);
  for (std::size_t cut = 0; cut < whole.size(); ++cut) {
    second = whole.substr(0, cut);
    CHECK(refusal_in(files).contains("0000000000000001-0000000000000002.wal"));
    second.resize(whole.size());
    if (second != whole) CHECK(refusal_in(files).contains("0000000000000001-0000000000000002.wal"));
  }
  REQUIRE(files.remove("member/wal/0000000000000001-0000000000000002.wal").ok());
  CHECK(refusal_in(files).contains("gap"));
  files.contents["member/wal/0000000000000001-0000000000000002.wal"] = whole;
  CHECK(refusal_in(files).empty());
}

TEST_CASE("a log that has lost the batch that it was made with is damaged, though it looks torn") {
  Written written({});
  std::string& segment = written.files.contents["member/wal/0000000000000000-0000000000000000.wal"];
  const std::string whole = segment.substr(0, written.ends.front());
  segment = whole.substr(0, whole.size() - 8) + std::string(8, '\0');
  CHECK(refusal_in(written.files).contains("the log's first batch was durable"));
  segment.resize(64);  // Only the head.
  CHECK(refusal_in(written.files).contains("it has lost its first entries"));
  segment = whole;
  CHECK(refusal_in(written.files).empty());
}

}  // namespace
}  // namespace metastore::storage::wal_damage_test
