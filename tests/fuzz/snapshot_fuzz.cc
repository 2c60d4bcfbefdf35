// Fuzzes a snapshot file without its hash, which a fuzzer cannot guess. A file is refused with one sentence, or gives a
// data directory from which a member starts, and whose own snapshot holds the same state.
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "backup/memory_test.h"
#include "tests/fuzz/property.h"

namespace metastore::backup {
namespace {

void check(BytesView bytes, std::uint64_t bump) {
  const port::StorageResult<Database> database = load_bytes(bytes, HashCheck::skipped, bump);
  MemoryDisk direct;
  const port::StorageResult<std::uint64_t> keys = direct.restore_file(bytes, HashCheck::skipped, bump);
  if (!database) {
    PROPERTY(!keys && keys.error() == database.error());
    PROPERTY(!database.error().message().contains('\n'));
    return;
  }
  kv::Applier& state = *database.value().state.applier;
  MemoryDisk disk;
  if (const port::StorageStatus status = disk.restore(database.value().state); !status) {
    PROPERTY(status.error().message().starts_with("a user or role has a name"));
    return;
  }
  PROPERTY(keys && keys.value() == state.store().live_keys() && direct.engines.tables == disk.engines.tables);
  const auto recovery = storage::recover(disk.files, disk.engines, {}, {});
  PROPERTY(recovery.ok());
  const kv::Applier& recovered = *recovery.value().recovered.image->applier;
  recovered.store().check_invariants();
  PROPERTY(recovered.hash() == state.hash());
  // A snapshot has no remaining times.
  for (const LeaseId id : state.lessor().list()) state.lessor().note({id, 0}, Instant());
  const port::StorageResult<Database> again = load_bytes(disk.snapshot(1'000));
  PROPERTY(again.ok() && again.value().state.applier->hash() == state.hash());
}

void check_status(BytesView bytes) {
  storage::MemoryFiles files;
  files.contents.emplace("file", bytes);
  const auto file = files.open("file", port::OpenMode::read);
  auto reader = open_snapshot(*file.value(), "file", HashCheck::skipped, nullptr);
  if (!reader) return;
  const auto status = status_of(std::move(reader).value());
  PROPERTY(status ? status.value().size_bytes <= bytes.size() : status.error().message().starts_with("file "));
}

}  // namespace
}  // namespace metastore::backup

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const metastore::BytesView bytes = metastore::fuzz::view(data, size);
  metastore::backup::check_status(bytes);
  metastore::backup::check(bytes, 0);
  metastore::backup::check(bytes, 1'000);
  return 0;
}
