#include "storage/diverged_copy.h"

#include <doctest/doctest.h>

#include "sim/world/files_sim.h"
#include "storage/disk_reserve.h"
#include "storage/marks.h"
#include "storage/whole_files.h"
#include "storage/written_log_test.h"

namespace metastore::storage::diverged_copy_test {
namespace {

struct Diverged : port::Logger {
  explicit Diverged(port::Files& files_) : files(files_) {
    EnginesMemory engines;
    recovered = recover(files, engines, {}, new_member()).value().recovered.log;
    REQUIRE(files.create_directory(engine_directory).ok());
    REQUIRE(write_atomically(files, engine_file, "rows").ok());
    REQUIRE(mark(files, diverged_path).ok());
  }
  void log(const std::vector<LogLine>&) override {}
  port::StorageStatus start() { return copy_if_diverged(files, recovered, *this); }

  port::Files& files;
  raft::Recovered recovered;
};

TEST_CASE("a diverged member has a durable copy before it runs, wherever a kill or a power loss has stopped it") {
  for (std::uint64_t seed = 0; seed < 8; ++seed) {
    bool is_complete = false;
    for (std::uint64_t step = 1; !is_complete; ++step) {
      sim::FilesSim files(Prng(seed * 1'000 + step, "disk"));
      Diverged member(files);
      seed % 2 == 0 ? files.power_off_at(files.operations() + step) : files.kill_at(files.operations() + step);
      is_complete = member.start().ok() && files.powered();
      files.power_off_at(0);
      if (!files.powered()) files.power_on();
      REQUIRE(member.start().ok());
      files.power_off();
      files.power_on();
      for (const std::string_view path : {identity_path, engine_file, std::string_view(first_segment)})
        CHECK(files.contents(path_in("member/db.diverged-1-1", path)) == files.contents(path));
      CHECK(files.exists(path_in("member/db.diverged-1-1", outdated_path)));
    }
  }
}

TEST_CASE("a diverged member without room for a copy stays down, and changes nothing") {
  MemoryFiles files;
  Diverged member(files);
  files.disk_bytes = disk_reserve_bytes;
  const auto before = files.contents;
  const port::StorageStatus status = member.start();
  REQUIRE_FALSE(status.ok());
  CHECK(status.error().remedy.starts_with("make room"));
  CHECK(files.contents == before);
}

}  // namespace
}  // namespace metastore::storage::diverged_copy_test
