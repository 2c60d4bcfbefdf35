#include "server/startup/directory.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "backup/file_swap.h"
#include "sim/world/files_sim.h"
#include "storage/marks.h"
#include "storage/recovery.h"
#include "storage/whole_files.h"

namespace metastore::server::directory_test {
namespace {

const std::string paths[] = {"member/identity", "member/db/data.mdb",
                             "member/wal/0000000000000000-0000000000000000.wal"};

void fill(sim::FilesSim& files) {
  REQUIRE(storage::make_member_directories(files).ok());
  REQUIRE(files.create_directory("member/db").ok());
  for (const std::string& path : paths) REQUIRE(storage::write_file(files, path, path).ok());
  for (const char* directory : {"member/db", "member/wal"}) REQUIRE(files.sync_directory(directory).ok());
  REQUIRE(storage::mark(files, storage::damaged_path).ok());
  REQUIRE(write_promise(files, {DataId(77), false}).ok());
}

TEST_CASE("after a power cut at any file operation, the files are put aside once, and the promise holds") {
  for (std::uint64_t operation = 1;; ++operation) {
    sim::FilesSim files(Prng(operation, "disk"));
    fill(files);
    files.power_off_at(files.operations() + operation);
    if (put_member_aside(files, DirectoryState::Kind::damaged).ok() && files.powered()) break;
    files.power_on();
    const DirectoryState::Kind kind = read_directory(files, true).value().kind;
    if (kind != DirectoryState::Kind::empty) CHECK(put_member_aside(files, kind).value() == ".damaged-1");
    const DirectoryState state = read_directory(files, true).value();
    CHECK(state.kind == DirectoryState::Kind::empty);
    CHECK(state.promise.data_id == DataId(77));
    for (const std::string& path : paths)
      CHECK(std::ranges::count_if(files.all_files(), [&](const auto& one) { return files.contents(one) == path; }) ==
            1);
  }
}

}  // namespace
}  // namespace metastore::server::directory_test
