// Shared by the tests of the whole log: a log of some batches on files in memory, and its recovery.
#ifndef METASTORE_STORAGE_WRITTEN_LOG_TEST_H_
#define METASTORE_STORAGE_WRITTEN_LOG_TEST_H_

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/replica/stored/state_rows.h"
#include "storage/engine_memory.h"
#include "storage/files_memory.h"
#include "storage/recovery.h"
#include "storage/wal.h"

namespace metastore::storage {

inline const std::string first_segment = "member/wal/0000000000000000-0000000000000000.wal";

inline raft::Entry entry(std::uint64_t term, std::uint64_t index, std::string_view data) {
  return {Term(term), LogIndex(index), raft::EntryType::normal, Bytes::copy_of(data)};
}

inline raft::LogWrite write_of(std::uint64_t id, std::vector<raft::Entry> entries,
                               std::optional<raft::HardState> state) {
  return {LogWriteId(id), state, std::move(entries)};
}

inline raft::HardState state_of(std::uint64_t term, std::uint64_t vote, std::uint64_t commit) {
  return {Term(term), MemberId(vote), LogIndex(commit)};
}

inline NewMember new_member() {
  NewMember member;
  member.data_id = DataId(0xabcdef);
  member.metadata = {MemberId(11), ClusterId(22)};
  member.first =
      write_of(0, {{Term(1), LogIndex(1), raft::EntryType::conf_change, Bytes::copy_of("add 11")}}, state_of(1, 0, 1));
  return member;
}

/// A member that joins a cluster and gets everything from the others.
inline NewMember newcomer() {
  NewMember member = new_member();
  member.first = write_of(0, {}, state_of(0, 0, 0));
  return member;
}

/// An engine with a checkpoint up to `index`, or an empty engine.
inline EnginesMemory engines_at(std::uint64_t index, std::uint64_t term = 2) {
  EnginesMemory engines;
  if (index == 0) return engines;
  std::string value;
  Encoder out(value);
  out.u64(index);
  out.u64(term);
  raft::encode(out, raft::ConfState{});
  engines.tables[Table::state][std::string(row_keys::applied)] = value;
  return engines;
}

inline Recovery recover_in(MemoryFiles& files, const Limits& limits = {}, std::uint64_t applied = 0,
                           const NewMember& member = new_member()) {
  EnginesMemory engines = engines_at(applied);
  port::StorageResult<Recovery> recovery = recover(files, engines, limits, member);
  if (!recovery) FAIL(recovery.error().message());
  return std::move(recovery).value();
}

inline std::string refusal_in(MemoryFiles& files, EnginesMemory engines = {}) {
  const port::StorageResult<Recovery> recovery = recover(files, engines, Limits{}, new_member());
  return recovery ? "" : recovery.error().message();
}

/// A log of a few batches in one segment, and where each batch ends.
struct Written {
  MemoryFiles files;
  std::vector<std::size_t> ends;
  std::vector<raft::Recovered> states;  ///< The recovered state if the log ends at that batch.
  std::string bytes;                    ///< The segment up to the end of the last batch.

  explicit Written(const std::vector<std::vector<raft::LogWrite>>& batches, const NewMember& member = new_member()) {
    const Recovery recovery = recover_in(files, {}, 0, member);
    states.push_back(recovery.recovered.log);
    ends.push_back(files.contents[first_segment].size());
    for (const std::vector<raft::LogWrite>& batch : batches) {
      REQUIRE(recovery.wal->append(batch).ok());
      ends.push_back(files.contents[first_segment].size());
      raft::Recovered next = states.back();
      for (const raft::LogWrite& write : batch) {
        for (const raft::Entry& appended : write.append) {
          next.entries.resize(appended.index.value() - 1);
          next.entries.push_back(appended);
        }
        if (write.hard_state) next.hard_state = *write.hard_state;
      }
      states.push_back(next);
    }
    bytes = files.contents[first_segment];
  }

  /// Starts with `damaged` as the contents of the segment.
  Recovery recover_from(std::string damaged) {
    files.contents[first_segment] = std::move(damaged);
    return recover_in(files);
  }
  std::string refusal_of(std::string damaged) {
    files.contents[first_segment] = std::move(damaged);
    return refusal_in(files);
  }

  /// The number of batches that lie completely before `offset`.
  std::size_t batches_before(std::size_t offset) const {
    std::size_t count = 0;
    while (count + 1 < ends.size() && ends[count + 1] <= offset) ++count;
    return count;
  }
};

inline bool same(const raft::Recovered& left, const raft::Recovered& right) {
  return left.hard_state == right.hard_state && left.compacted == right.compacted && left.entries == right.entries;
}

inline std::vector<std::vector<raft::LogWrite>> some_batches() {
  return {
      {write_of(1, {entry(2, 2, "")}, state_of(2, 11, 1))},
      {write_of(2, {entry(2, 3, "put a"), entry(2, 4, std::string(1300, 'x'))}, state_of(2, 11, 2)),
       write_of(3, {entry(2, 5, "put b")}, std::nullopt)},
      {write_of(4, {entry(3, 4, "instead")}, state_of(3, 0, 3))},
      {write_of(5, {}, state_of(4, 11, 4))},
      {write_of(6, {entry(4, 5, std::string("\0\0", 2))}, std::nullopt)},
      {write_of(7, {entry(4, 6, "put c"), entry(4, 7, std::string(700, 'y'))}, state_of(4, 11, 5))},
  };
}

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_WRITTEN_LOG_TEST_H_
