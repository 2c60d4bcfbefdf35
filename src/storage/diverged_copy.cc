#include "storage/diverged_copy.h"

#include <string>
#include <vector>

#include "storage/disk_reserve.h"
#include "storage/marks.h"
#include "storage/wal_segment.h"
#include "storage/whole_files.h"

namespace metastore::storage {

using port::StorageResult;
using port::StorageStatus;

namespace {

/// The copy has this name until it is complete.
constexpr std::string_view unfinished_copy = "member/diverged.part";

StorageStatus copy_member_file(port::Files& files, const std::string& path) {
  // Unsynced pages count toward the memory limit of a cgroup.
  constexpr std::uint64_t unsynced_bytes_max = 8 << 20;
  const auto from = TRY(files.open(path, port::OpenMode::read));
  from->drop_cached_pages();
  const auto to = TRY(files.open(path_in(unfinished_copy, path), port::OpenMode::create));
  std::string buffer(256 << 10, '\0');
  for (std::uint64_t offset = 0;;) {
    const std::size_t size = TRY(from->read_at(offset, buffer));
    if (size == 0) return to->sync();
    const BytesView part(buffer.data(), size);
    TRY(to->write_at(offset, {&part, 1}));
    offset += part.size();
    TRY(offset % unsynced_bytes_max == 0 ? to->sync() : Done{});
  }
}

StorageStatus clear_unfinished_copy(port::Files& files) {
  const StorageStatus status = clear_directory(files, path_in(unfinished_copy, wal_directory));
  return status ? clear_directory(files, path_in(unfinished_copy, engine_directory)) : status;
}

/// The segments of the log and the engine's file. Errors: a copy of them would take the reserve of the disk.
StorageResult<std::vector<std::string>> paths_to_copy(port::Files& files) {
  const std::vector<Segment> segments = TRY(list_segments(files, wal_directory));
  std::vector<std::string> paths;
  for (const Segment& segment : segments) paths.push_back(path_in(wal_directory, file_name(segment)));
  if (files.exists(engine_file)) paths.emplace_back(engine_file);
  std::uint64_t bytes = 0;
  for (const std::string& path : paths) {
    const auto file = files.open(path, port::OpenMode::read);
    const std::uint64_t size = TRY(file ? file.value()->size() : file.error());
    bytes += size;
  }
  const std::uint64_t free = TRY(files.free_bytes(member_directory));
  if (bytes <= spare_bytes(free)) return paths;
  return port::StorageError{"it needs " + std::to_string(bytes + disk_reserve_bytes) +
                            " free bytes in the data directory, which has " + std::to_string(free)};
}

StorageStatus copy_member(port::Files& files, const std::string& name, port::Logger& logger) {
  TRY(clear_unfinished_copy(files));
  const std::vector<std::string> paths = TRY(paths_to_copy(files));
  const std::string identity = TRY(read_file(files, identity_path));
  const std::string directories[] = {std::string(unfinished_copy), path_in(unfinished_copy, member_directory),
                                     path_in(unfinished_copy, wal_directory),
                                     path_in(unfinished_copy, engine_directory)};
  for (const std::string& directory : directories) {
    TRY(files.create_directory(directory));
  }
  for (const std::string& path : paths) {
    logger.log({{LogLevel::info, "copying a file before the leader can replace it", {{"path", path}}}});
    TRY(copy_member_file(files, path));
  }
  StorageStatus status = write_file(files, path_in(unfinished_copy, identity_path), identity);
  // The member goes on voting, so it must never start on the copy.
  if (status) status = write_parts(files, path_in(unfinished_copy, outdated_path), {});
  for (const std::string& directory : directories) {
    if (status) status = files.sync_directory(directory);
  }
  return status ? files.rename(unfinished_copy, name) : status;
}

}  // namespace

StorageStatus copy_if_diverged(port::Files& files, const raft::Recovered& log, port::Logger& logger) {
  if (!files.exists(diverged_path)) return Done{};
  const Term term = log.entries.empty() ? log.compacted.term : log.entries.back().term;
  const std::string name = std::string(engine_directory) + ".diverged-" + std::to_string(term.value()) + "-" +
                           std::to_string(log.compacted.index.plus(log.entries.size()).value());
  if (const StorageStatus copied = files.exists(name) ? Done{} : copy_member(files, name, logger); !copied) {
    const port::StorageError error{
        "only this member may still have some acknowledged writes, and it does not start without a copy of them: " +
            copied.error().cause,
        "make room, or save them to another disk with 'metastore snapshot save' and then replace this member"};
    const StorageStatus cleared = clear_unfinished_copy(files);
    return cleared ? error : error.followed_by(". Then: " + cleared.error().message());
  }
  TRY(files.sync_directory(member_directory));
  logger.log({{LogLevel::warn,
               "kept a copy of writes that the leader lacks",
               {{"path", name},
                {"advice", "save them with 'metastore snapshot save FILE --data-dir DATA_DIR/" + name + "'"}}}});
  return clear_mark(files, diverged_path);
}

}  // namespace metastore::storage
