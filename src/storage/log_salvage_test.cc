#include "storage/log_salvage.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "storage/written_log_test.h"

namespace metastore::storage::log_salvage_test {
namespace {

SalvagedLog salvaged(Written& written, std::string bytes, const raft::Mark& checkpoint = {}) {
  written.files.contents[first_segment] = std::move(bytes);
  return salvage_log(written.files, wal_directory, checkpoint).value();
}

TEST_CASE("a whole log is salvaged as it is recovered") {
  Written written(some_batches());
  const SalvagedLog log = salvaged(written, written.bytes + std::string(100, '\0'));
  CHECK(log.entries == written.states.back().entries);
  CHECK(log.reached == LogIndex(7));
  CHECK(log.damage.empty());
}

TEST_CASE("wherever the damage is, the salvaged entries are the beginning of a log that once existed") {
  Written written(some_batches());
  for (const std::size_t size : {1, 64, 512}) {
    for (std::size_t at = 0; at + size <= written.bytes.size(); ++at) {
      std::string bytes = written.bytes;
      for (std::size_t i = at; i < at + size; ++i) bytes[i] ^= 1;
      const SalvagedLog log = salvaged(written, bytes);
      CHECK(std::ranges::any_of(written.states, [&](const raft::Recovered& state) {
        return std::ranges::mismatch(log.entries, state.entries).in1 == log.entries.end();
      }));
      if (log.entries != written.states.back().entries)
        CHECK((!log.damage.empty() || log.reached.value() > log.entries.size()));
    }
  }
}

TEST_CASE("damage before the checkpoint loses nothing, and damage behind it ends the entries") {
  Written written(some_batches());
  std::string bytes = written.bytes;
  bytes.replace(0, 512, 512, '7');
  const raft::Mark checkpoint{LogIndex(4), Term(3), {}};
  CHECK(salvaged(written, bytes, checkpoint).entries.size() == 3);
  bytes[bytes.find("put c")] = 'P';
  const SalvagedLog log = salvaged(written, bytes, checkpoint);
  CHECK(log.entries.size() == 1);
  CHECK(log.reached == LogIndex(7));
}

TEST_CASE("the entries behind a snapshot are salvaged, also if it has replaced a longer log") {
  Written written({{write_of(1, {entry(2, 2, "a"), entry(2, 3, "b"), entry(2, 4, "c")}, state_of(2, 0, 1))}});
  const raft::Mark snapshot{LogIndex(2), Term(3), {.voters = {MemberId(11), MemberId(12)}}};
  std::vector writes{write_of(2, {}, state_of(4, 0, 2)), write_of(3, {entry(4, 3, "d")}, {})};
  writes.front().mark = snapshot;
  REQUIRE(recover_in(written.files).wal->append(writes).ok());
  CHECK(salvage_log(written.files, wal_directory, snapshot).value().entries == writes.back().append);
}

TEST_CASE("the entries after a snapshot are not joined to the log that it has replaced") {
  const std::vector former = {entry(2, 2, "a"), entry(2, 3, "b"), entry(2, 4, "c"), entry(2, 5, "d")};
  Written written({{write_of(1, former, state_of(2, 0, 1))}});
  const raft::ConfState conf{.voters = {MemberId(11), MemberId(12)}};
  std::vector writes{write_of(2, {}, state_of(4, 0, 3)), write_of(3, {entry(4, 4, "e")}, {})};
  writes.front().mark = {LogIndex(3), Term(3), conf};
  REQUIRE(recover_in(written.files).wal->append(writes).ok());
  const SalvagedLog log = salvage_log(written.files, wal_directory, {LogIndex(2), Term(2), conf}).value();
  CHECK(log.entries == std::vector(former.begin() + 1, former.end()));
}

}  // namespace
}  // namespace metastore::storage::log_salvage_test
