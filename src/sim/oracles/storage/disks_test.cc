// Refused boots and failed disks that the oracle must accept, and others that it must reject.
#include "sim/oracles/storage/disks.h"

#include <doctest/doctest.h>

namespace metastore::sim::disks_test {
namespace {

Instant at(std::int64_t second) { return Instant::from_nanoseconds(second * 1'000'000'000); }

std::string said(const std::optional<Violation>& violation) {
  if (!violation) return "";
  CHECK(violation->oracle == Oracle::boots_or_refuses);
  return violation->message;
}

TEST_CASE("storage/boots-or-refuses accepts a refused boot that names the changed file, or whose disk does not work") {
  const DiskOracle oracle{Duration::seconds(1)};
  CHECK(said(oracle.on_refused(at(1), "member/x: a bad checksum", "member/x", true)).empty());
  CHECK(said(oracle.on_refused(at(1), "member/x: Input/output error", "", false)).empty());
  CHECK(said(oracle.on_refused(at(1), "member/x: a bad checksum", "member/y", true)) ==
        "a boot was refused: member/x: a bad checksum");
  CHECK_FALSE(said(oracle.on_refused(at(1), "member/x: a bad checksum", "", true)).empty());
  const std::string log = "the log in member/wal ends at entry 5: its newest segments are gone or old ones";
  CHECK(said(oracle.on_refused(at(1), log, "member/wal/1.wal", true)).empty());
  const std::string checkpoint = "the checkpoint in member/db ends at entry 28, but the log in member/wal begins after";
  CHECK(said(oracle.on_refused(at(1), checkpoint, "member/db/rows", true)).empty());
  CHECK_FALSE(said(oracle.on_refused(at(1), checkpoint, "member/wal/1.wal", true)).empty());
  CHECK_FALSE(said(oracle.on_refused(at(1), log, "member/identity", true)).empty());
  CHECK(said(oracle.on_failure(at(1), "sync", false)).empty());
  CHECK(said(oracle.on_failure(at(1), "sync", true)) == "storage failed on a disk that works: sync");
}

TEST_CASE(
    "storage/boots-or-refuses rejects a member that keeps running on a failed disk, unless it is paused, and one that "
    "retries") {
  DiskOracle oracle{Duration::seconds(1)};
  CHECK(said(oracle.on_broken(at(1), false)).empty());
  CHECK(said(oracle.on_broken(at(3), false)).empty());
  oracle.on_paused(Duration::seconds(5));
  CHECK(said(oracle.on_broken(at(8), false)).empty());
  CHECK(said(oracle.on_broken(at(9), false)) == "the member goes on, though its disk has failed");
  oracle.on_down();
  CHECK(said(oracle.on_broken(at(9), false)).empty());
  CHECK(said(oracle.on_broken(at(9), true)) == "what failed on the disk is tried again");
}

}  // namespace
}  // namespace metastore::sim::disks_test
