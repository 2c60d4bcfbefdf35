#include "storage/scrub.h"

#include <doctest/doctest.h>

#include "sim/world/loop_sim.h"
#include "storage/written_log_test.h"

namespace metastore::storage::scrub_test {
namespace {

/// A member with a log of several segments. Its slices are smaller than some of the frames.
struct Scrubbed final : port::Inbox, port::Logger, port::Task {
  Scrubbed() {
    limits.wal_segment_bytes = 1'024;
    limits.upkeep_slice_bytes = 200;
    Recovery recovery = recover_in(files, limits);
    for (const std::vector<raft::LogWrite>& batch : some_batches()) REQUIRE(recovery.wal->append(batch).ok());
    jobs.engine = engines.open().value();
    log_store.emplace(std::move(recovery.wal), limits, worker, *this);
    scrub.emplace(ScrubPorts{jobs, files, *log_store, loop, *this, *this}, limits, false, 0);
  }

  /// What the next pass finds; empty if nothing.
  std::string pass() {
    for (const std::uint64_t before = scrub->passes(); scrub->passes() == before;) REQUIRE(world.step());
    return scrub->finding() ? scrub->finding()->message() : "";
  }

  void post(Event) override {}
  void storage_failed(const port::StorageError& error) override { FAIL(error.message()); }
  void log(const std::vector<LogLine>&) override {}
  void run() override {}

  Limits limits;
  MemoryFiles files;
  EnginesMemory engines;
  sim::World world;
  sim::LoopSim loop{world, Prng(1, "loop")};
  sim::WorkerSim worker{world, Prng(1, "worker"), {}};
  EngineJobs jobs{nullptr, worker, *this};
  std::optional<LogStore> log_store;
  std::optional<Scrub> scrub;
};

TEST_CASE("the scrub finds each flipped bit of the log that a restart would refuse") {
  Scrubbed member;
  const WalExtent extent = member.log_store->extent();
  REQUIRE(extent.segments.size() > 2);
  for (const Segment& segment : extent.segments) {
    std::string& bytes = member.files.contents.at(path_in(wal_directory, file_name(segment)));
    for (std::size_t at = 0; at < bytes.size(); ++at) {
      const auto bit = static_cast<char>(1 << at % 8);
      bytes[at] ^= bit;
      MemoryFiles copy;
      copy.contents = member.files.contents;
      if (!refusal_in(copy).empty()) CHECK_MESSAGE(!member.pass().empty(), file_name(segment) << " at " << at);
      bytes[at] ^= bit;
    }
  }
  CHECK(member.pass().empty());
}

TEST_CASE("the scrub finds segments that are gone, cut or zeroed") {
  Scrubbed member;
  const std::string path = path_in(wal_directory, file_name(member.log_store->extent().segments[1]));
  std::string& bytes = member.files.contents.at(path);
  bytes.resize(bytes.size() - 8);
  CHECK(member.pass().contains(path));
  bytes.assign(bytes.size(), '\0');
  CHECK(member.pass().contains("checksum does not match"));
  member.files.contents.erase(path);
  CHECK(member.pass().contains("the file is gone"));
  CHECK(member.scrub->finding()->kind == port::StorageError::Kind::damage);
}

TEST_CASE("the finding of a backup outlasts the pass that was under way, and no later one") {
  Scrubbed member;
  for (int steps = 0; steps < 3; ++steps) REQUIRE(member.world.step());
  member.scrub->add_finding({"a row is damaged"});
  CHECK(member.pass() == "a row is damaged");
  CHECK(member.pass().empty());
}

}  // namespace
}  // namespace metastore::storage::scrub_test
