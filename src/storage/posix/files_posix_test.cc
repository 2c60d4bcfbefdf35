#include "storage/posix/files_posix.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <string>
#include <vector>

#include "core/base/prng.h"
#include "storage/posix/file_posix.h"
#include "storage/posix/temp_directory_posix.h"

namespace metastore::storage::files_posix_test {
namespace {

mode_t permissions_of(const std::string& path) {
  struct stat status{};
  REQUIRE(::stat(path.c_str(), &status) == 0);
  return status.st_mode & 0777;
}

TEST_CASE("the log segments of a whole trace may wait to be freed, unless room or descriptors are scarce") {
  constexpr std::uint64_t gibibyte = 1 << 30;
  CHECK(Shrinker::waiting_files_max(100 * gibibyte, 524'288) >= 128);
  CHECK(Shrinker::waiting_files_max(100 * gibibyte, 1'024) == 16);
  CHECK(Shrinker::waiting_files_max(3 * gibibyte, 524'288) == 16);
  CHECK(Shrinker::waiting_files_max(gibibyte, 524'288) == 0);
}

TEST_CASE("a path with a slip of the shell is not created, but may exist") {
  const TempDirectory top;
  for (const std::string slip : {"\"/volume\"", "'/volume'", "volume\"/", "new/\"name\"/data", "~/volume",
                                 "${STATE}/volume", "$HOME/volume", "a-$(POD)", "volume # on the SSD", "volume\r"}) {
    const std::string path = top.path() + "/" + slip;
    const auto refused = PosixFiles::open_exclusively(path);
    REQUIRE(!refused);
    CHECK(refused.error().cause.starts_with("will not create"));
    CHECK(!refused.error().message().contains('\r'));
    CHECK(PosixFiles::open_existing(top.path()).value()->list("").value().empty());
  }
  REQUIRE(::mkdir((top.path() + "/~ #\"").c_str(), 0700) == 0);
  for (const char* name : {"~ #\"", "~ #\"/data", "ann's data", "a~1", "a#1", "cost$"})
    CHECK(PosixFiles::open_exclusively(top.path() + "/" + name).ok());
}

TEST_CASE("a large file is cut only when it has no name and no other reader") {
  TempDirectory directory;
  const std::string path = directory.path() + "/large";
  const int reader = ::open(path.c_str(), O_RDWR | O_CREAT, 0600);
  CHECK(Shrinker::open(AT_FDCWD, path.c_str()) == -1);
  REQUIRE(::ftruncate(reader, 8 << 20) == 0);
  const int file = Shrinker::open(AT_FDCWD, path.c_str());
  CHECK(Shrinker::cut(file) == Shrinker::Cut::impossible);
  REQUIRE(::unlink(path.c_str()) == 0);
  CHECK(Shrinker::cut(file) == Shrinker::Cut::refused);
  CHECK(::lseek(file, 0, SEEK_END) == 8 << 20);
  ::close(reader);
  CHECK(Shrinker::cut(file) == Shrinker::Cut::made);
  CHECK(::lseek(file, 0, SEEK_END) == 7 << 20);
  ::close(file);
}

TEST_CASE("a data directory is created with its parents, accessible only to its owner and locked by one process") {
  TempDirectory directory;
  const std::string path = directory.path() + "/a/b.metastore";
  auto files = PosixFiles::open_exclusively(path);
  REQUIRE(files.ok());
  CHECK(permissions_of(path) == 0700);
  REQUIRE(files.value()->create_directory("member").ok());
  REQUIRE(files.value()->create_directory("member").ok());
  CHECK(permissions_of(path + "/member") == 0700);

  const auto second = PosixFiles::open_exclusively(path);
  REQUIRE_FALSE(second.ok());
  CHECK(second.error().message().contains("another process is using the data directory " + path));
  CHECK(PosixFiles::open_existing(path).ok());
  files.value().reset();
  CHECK(PosixFiles::open_exclusively(path).ok());
}

TEST_CASE("any number of parts is written together and read back") {
  TempDirectory directory;
  const auto files = PosixFiles::open_existing(directory.path());
  REQUIRE(files.ok());
  auto file = files.value()->open("file", port::OpenMode::create);
  REQUIRE(file.ok());
  CHECK(permissions_of(directory.path() + "/file") == 0600);
  std::vector<std::string> pieces;
  for (std::size_t i = 0; i < 1000; ++i) pieces.push_back(std::string(i % 7, static_cast<char>('a' + i % 26)));
  std::string all;
  std::vector<BytesView> parts;
  for (const std::string& piece : pieces) {
    all += piece;
    parts.push_back(piece);
  }
  REQUIRE(file.value()->write_at(10, parts).ok());
  REQUIRE(file.value()->sync().ok());
  CHECK(file.value()->size().value() == 10 + all.size());
  std::string got(all.size() + 100, '?');
  CHECK(file.value()->read_at(10, got).value() == all.size());
  CHECK(got.substr(0, all.size()) == all);
  REQUIRE(file.value()->truncate(3).ok());
  CHECK(file.value()->size().value() == 3);
}

TEST_CASE("writes of whole blocks leave the same bytes as plain ones, and only zeros behind them") {
  std::size_t block_bytes = 0;
  SUBCASE("4 KiB") { block_bytes = 4 << 10; }
  SUBCASE("16 KiB") { block_bytes = 16 << 10; }
  SUBCASE("64 KiB") { block_bytes = 64 << 10; }
  TempDirectory directory;
  const std::string path = directory.path() + "/log";
  Prng prng(1, "blocks");
  std::string expected;
  for (int start = 0; start < 8; ++start) {
    PosixFile file(path, ::open(path.c_str(), O_RDWR | O_CREAT, 0600), true);
    if (start % 2 == 0) REQUIRE(file.truncate(expected.size()).ok());
    file.write_whole_blocks(block_bytes);
    for (int batch = 0; batch < 20; ++batch) {
      const std::size_t end = expected.size();
      if (prng.chance(1, 4)) REQUIRE(file.write_zeros(end, end + prng.below(3 << 20)).ok());
      // Some end with a block, and some fill the buffer once or twice.
      const std::size_t edge = batch == 5 && start < 3 ? (start + 1) << 21 : block_bytes;
      const std::size_t size = batch % 5 == 0 ? edge - end % block_bytes + start % 2 : 1 + prng.below(6'000);
      for (std::size_t at = end; at < end + size; ++at) expected += static_cast<char>(1 + at % 251);
      const std::size_t cut = end + prng.below(size);
      const BytesView parts[] = {BytesView(expected).substr(end, cut - end), {}, BytesView(expected).substr(cut)};
      REQUIRE(file.write_at(end, parts).ok());
    }
    REQUIRE(file.sync().ok());
    const auto reader = PosixFiles::open_to_read(path);
    std::string found(file.size().value(), '?');
    REQUIRE(reader.value()->read_at(0, found).value() == found.size());
    CHECK(found.size() % block_bytes == 0);
    CHECK(found.starts_with(expected));
    CHECK(found.find_first_not_of('\0', expected.size()) == std::string::npos);
  }
}

TEST_CASE("names are listed in order, renamed and removed") {
  TempDirectory directory;
  const auto files = PosixFiles::open_existing(directory.path());
  REQUIRE(files.ok());
  for (const std::string_view name : {"b", "a", "c"}) REQUIRE(files.value()->open(name, port::OpenMode::create).ok());
  REQUIRE(files.value()->rename("c", "a").ok());
  REQUIRE(files.value()->sync_directory("").ok());
  CHECK(files.value()->list("").value() == std::vector<std::string>{"a", "b"});
  CHECK(files.value()->exists("a"));
  REQUIRE(files.value()->remove("a").ok());
  CHECK_FALSE(files.value()->exists("a"));
}

TEST_CASE("an error names the operation, the path, the system's error and what to do") {
  TempDirectory directory;
  const auto files = PosixFiles::open_existing(directory.path());
  REQUIRE(files.ok());
  const std::string& root = directory.path();
  CHECK(files.value()->open("x", port::OpenMode::read).error().message() ==
        "cannot open " + root + "/x: No such file or directory; fix that, or correct the path");
  REQUIRE(files.value()->open("x", port::OpenMode::create).ok());
  CHECK(files.value()->open("x", port::OpenMode::create).error().message() ==
        "cannot create " + root + "/x: File exists; fix that and start again");
  CHECK(files.value()->list("x").error().message() ==
        "cannot open the directory " + root + "/x: Not a directory; fix that, or correct the path");
  CHECK(files.value()->remove("y").error().message() ==
        "cannot remove " + root + "/y: No such file or directory; fix that, or correct the path");
  const BytesView part = "bytes";
  auto read_only = files.value()->open("x", port::OpenMode::read);
  CHECK(read_only.value()->write_at(5, {&part, 1}).error().message() ==
        "cannot write at offset 5 of " + root + "/x: Bad file descriptor; fix that and start again");
  CHECK(PosixFiles::open_existing(root + "/none").error().message() ==
        "cannot open the directory " + root + "/none: No such file or directory; fix that, or correct the path");
}

}  // namespace
}  // namespace metastore::storage::files_posix_test
