// calls/within-limits on growing queues and logs: valid runs must pass, and every excess must be reported.
#include "sim/oracles/calls/backlog.h"

#include <doctest/doctest.h>

namespace metastore::sim::backlog_test {
namespace {

Instant at(std::int64_t seconds) { return Instant() + Duration::seconds(seconds); }

TEST_CASE(
    "calls/within-limits rejects too many entries in memory once they are in a checkpoint and durable in the log") {
  const auto checked = [](std::uint64_t checkpointed, std::uint64_t compacted, std::uint64_t persisted, bool is_held) {
    Limits limits;
    limits.log_entries_kept = 5;
    BacklogOracle oracle(limits);
    oracle.on_checkpoint(LogIndex(checkpointed));
    return oracle.on_turn(at(1), LogIndex(20), LogIndex(compacted), LogIndex(persisted), is_held).has_value();
  };
  CHECK(checked(20, 14, 20, false));
  CHECK_FALSE(checked(20, 15, 20, false));
  CHECK_FALSE(checked(20, 14, 20, true));
  CHECK_FALSE(checked(14, 14, 20, false));
  CHECK_FALSE(checked(20, 14, 14, false));
}

TEST_CASE("calls/within-limits reports too many pending proposals, and too many bytes queued for a peer") {
  Limits limits;
  limits.proposals_pending_max = 3;
  limits.peer_bulk_bytes_max = 100;
  limits.peer_urgent_bytes_max = 10;
  BacklogOracle oracle(limits);
  CHECK_FALSE(oracle.on_proposals(at(1), 6));
  CHECK(oracle.on_proposals(at(1), 7)->message == "7 proposals wait, the limit allows 3");
  CHECK_FALSE(oracle.on_queue(at(1), false, 2, 10));
  CHECK_FALSE(oracle.on_queue(at(1), true, 2, 100));
  CHECK_FALSE(oracle.on_queue(at(1), false, 1, 1'000));
  CHECK(oracle.on_queue(at(1), false, 2, 11)->message == "11 bytes wait for a peer, the limit allows 10");
  CHECK(oracle.on_queue(at(1), true, 2, 101)->oracle == Oracle::within_limits);
}

TEST_CASE("calls/within-limits reports a log file that stays although a durable mark covers it") {
  Limits limits;
  limits.wal_files_kept = 2;
  BacklogOracle oracle(limits);
  oracle.on_log_write(LogWriteId(1), LogIndex(10));
  const LogFiles three = {.count = 3, .oldest = 7, .second_first = LogIndex(10)};
  // The mark is not durable yet.
  CHECK_FALSE(oracle.on_files(at(1), three));
  CHECK_FALSE(oracle.on_files(at(2), three));
  for (int write = 1; write < 8; ++write) CHECK_FALSE(oracle.on_log_written(LogWriteId(1)));
  CHECK(oracle.on_log_written(LogWriteId(1)));
  CHECK_FALSE(oracle.on_files(at(3), {.count = 2, .oldest = 7, .second_first = LogIndex(10)}));
  CHECK_FALSE(oracle.on_files(at(3), {.count = 3, .oldest = 7, .second_first = LogIndex(11)}));
  CHECK_FALSE(oracle.on_files(at(4), three));
  CHECK_FALSE(oracle.on_files(at(5), {.count = 3, .oldest = 8, .second_first = LogIndex(10)}));
  CHECK_FALSE(oracle.on_files(at(6), three));
  CHECK(oracle.on_files(at(7), three)->message ==
        "3 files of the log stay, the limit allows 2, and a mark stands for all entries up to 10");
  CHECK(oracle.counts().files == 4);
  limits.wal_files_kept = 0;
  BacklogOracle keeps_all(limits);
  for (int write = 0; write < 20; ++write) CHECK_FALSE(keeps_all.on_log_written(LogWriteId(1)));
}

}  // namespace
}  // namespace metastore::sim::backlog_test
