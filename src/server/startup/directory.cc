#include "server/startup/directory.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "backup/file_swap.h"
#include "core/host/port/remedy.h"
#include "storage/marks.h"
#include "storage/recovery.h"
#include "storage/whole_files.h"

namespace metastore::server {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;

namespace {

/// Each has the format of member/identity, or is an empty line if the data id is not kept.
constexpr std::string_view founding_path = "founding";
constexpr std::string_view rejoining_path = "rejoining";
/// For the suffix of former files, in the order of DirectoryState::Kind.
constexpr const char* kind_names[] = {"sound", "empty", "damaged", "outdated", "removed", "removed"};
constexpr std::size_t damaged_directories_max = 3;
/// For the first files of a member.
constexpr std::uint64_t first_files_bytes = 1 << 20;

/// Empty if the directory is missing or cannot be read.
std::vector<std::string> names_in(port::Files& files, std::string_view directory) {
  auto names = files.list(directory);
  return names ? std::move(names).value() : std::vector<std::string>();
}

/// 0 if it cannot be read.
std::uint64_t size_of(port::Files& files, std::string_view path) {
  const auto file = files.open(path, port::OpenMode::read);
  const StorageResult<std::uint64_t> size = file ? file.value()->size() : file.error();
  return size ? size.value() : 0;
}

/// From the first segment whose head is whole. Both ids are 0 if there is none.
StorageResult<storage::Metadata> read_metadata(port::Files& files) {
  for (const std::string& name : names_in(files, storage::wal_directory)) {
    if (!storage::parse_segment_name(name)) continue;
    const auto file = TRY(files.open(storage::path_in(storage::wal_directory, name), port::OpenMode::read));
    std::string head(128, '\0');
    TRY(file->read_at(0, head));
    const auto chain = storage::decode_frame(head);
    if (!chain) continue;
    const auto frame = storage::decode_frame(BytesView(head).substr(chain.value().size));
    if (!frame || !storage::follows(frame.value(), chain.value().crc)) continue;
    if (const auto metadata = storage::decode_metadata(frame.value().data)) return *metadata;
  }
  return storage::Metadata();
}

StorageResult<Promise> read_promise(port::Files& files) {
  for (const std::string_view path : {rejoining_path, founding_path}) {
    if (!files.exists(path)) continue;
    const std::string text = TRY(storage::read_file(files, path));
    // Without its data id, the process merely asks for one more replacement.
    return Promise{storage::decode_identity(text).value_or(storage::Identity()).data_id, path == rejoining_path};
  }
  return Promise();
}

/// Fills in `owner`. Errors: the identity or the log is damaged or gone.
StorageResult<bool> find_member(port::Files& files, net::PeerIdentity& owner) {
  const storage::Metadata metadata = TRY(read_metadata(files));
  const auto read = storage::read_identity(files);
  const storage::Identity identity = read ? read.value().value_or(storage::Identity()) : storage::Identity();
  owner = {metadata.member_id, metadata.cluster_id, identity.data_id, identity.incarnation};
  if (!read) return read.error();
  StorageResult<bool> has_log = storage::holds_member(files);
  const bool has_run = identity.incarnation.has_started() || files.exists(storage::engine_directory);
  if (has_log && !has_log.value() && has_run) return storage::lost_log_error();
  return has_log;
}

}  // namespace

std::string DirectoryState::reason() const {
  return fault.kind == StorageError::Kind::damage || kind == Kind::second_cluster ? fault.cause : fault.message();
}

StorageError marked_as_second_cluster() {
  return port::second_cluster_error().followed_by(", and delete the file " + std::string(storage::second_cluster_path));
}

StorageResult<DirectoryState> read_directory(port::Files& files, bool rejoins) {
  using enum DirectoryState::Kind;
  TRY(rejoins ? backup::finish_swap(files) : Done{});
  // An unreadable directory must not pass for an empty one.
  const auto names = TRY(files.exists("member") ? files.list("member") : std::vector<std::string>());
  for (const std::string& name : names) {
    if (!files.exists("member/" + name)) return StorageError{"cannot reach member/" + name + " in the data directory"};
  }
  net::PeerIdentity owner;
  const StorageResult<bool> has_member = find_member(files, owner);
  if (!has_member && has_member.error().kind != StorageError::Kind::damage) return has_member.error();
  if (!has_member) return DirectoryState{damaged, has_member.error(), owner};
  if (!has_member.value()) {
    const Promise promise = TRY(read_promise(files));
    return DirectoryState{.promise = promise};
  }
  if (files.exists(storage::outdated_path)) return DirectoryState{outdated, port::outdated_error(), owner};
  if (files.exists(storage::second_cluster_path))
    return DirectoryState{second_cluster, marked_as_second_cluster(), owner};
  if (rejoins && files.exists(storage::damaged_path)) {
    return DirectoryState{
        damaged, port::damage_error("the last run stopped for damaged data, and left the file member/damaged"), owner};
  }
  if (rejoins && files.exists(storage::removed_path))
    return DirectoryState{removed, {"peers have said that this member is not theirs"}, owner};
  return DirectoryState{sound, {}, owner};
}

std::string outline_of(port::Files& files) {
  const StorageResult<std::string> identity = storage::read_file(files, storage::identity_path);
  std::string outline = identity ? identity.value() : "";
  for (const std::string& name : names_in(files, "member")) outline += name + "\n";
  for (const std::string_view directory : {storage::wal_directory, storage::engine_directory}) {
    for (const std::string& name : names_in(files, directory))
      outline += name + " " + std::to_string(size_of(files, storage::path_in(directory, name))) + "\n";
  }
  return outline;
}

StorageStatus check_room(port::Files& files, DirectoryState::Kind kind) {
  std::set<std::string> suffixes;
  for (const std::string& name : names_in(files, "member")) {
    if (const std::size_t at = name.rfind(".damaged-"); at != std::string::npos) suffixes.insert(name.substr(at));
  }
  if (kind == DirectoryState::Kind::damaged && suffixes.size() >= damaged_directories_max) {
    return StorageError{"--auto-rejoin has put damaged files aside " + std::to_string(suffixes.size()) +
                            " times before, so this disk keeps failing",
                        "Replace it, or remove member/*.damaged-*", StorageError::Kind::damage, '.'};
  }
  const std::uint64_t needed = first_files_bytes + size_of(files, storage::engine_file);
  const std::uint64_t free = TRY(files.free_bytes(""));
  if (free >= needed) return Done{};
  return StorageError{"a replacement member needs " + std::to_string(needed) +
                          " free bytes in the data directory, which has " + std::to_string(free),
                      "make room, or move the former files to another disk"};
}

StorageStatus check_permissions(port::Files& files) {
  for (const std::string_view directory : {std::string_view("member"), storage::wal_directory}) {
    if (!files.exists(directory)) continue;
    const std::string probe = storage::path_in(directory, "probe.tmp");
    TRY(storage::write_file(files, probe, "?"));
    TRY(files.remove(probe));
  }
  return Done{};
}

bool is_promise(std::string_view name) { return name == founding_path || name == rejoining_path; }

StorageStatus write_promise(port::Files& files, const Promise& promise) {
  const std::string text = promise.data_id.is_known() ? storage::encode_identity({promise.data_id, {}}) : "\n";
  const StorageStatus status = storage::write_file(files, promise.has_asked ? rejoining_path : founding_path, text);
  return status ? files.sync_directory("") : status;
}

StorageStatus drop_promise(port::Files& files) {
  for (const std::string_view path : {founding_path, rejoining_path}) {
    TRY(files.exists(path) ? files.remove(path) : Done{});
  }
  return files.sync_directory("");
}

StorageResult<std::string> put_member_aside(port::Files& files, DirectoryState::Kind kind) {
  TRY(storage::make_member_directories(files));
  backup::FileSwap swap(files, kind_names[static_cast<std::size_t>(kind)]);
  TRY(swap.put_log_aside());
  for (const std::string_view path : storage::mark_paths) swap.put_aside(path);
  for (const std::string_view path :
       {storage::identity_path, storage::engine_directory, storage::default_trace_directory})
    swap.put_aside(path);
  return swap.commit();
}

}  // namespace metastore::server
