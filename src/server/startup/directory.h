// What a start reads and changes in the data directory before a member boots: the directory's state, the data id that
// the process has told others, and the former member's files. It puts those aside, and never deletes them.
#ifndef METASTORE_SERVER_STARTUP_DIRECTORY_H_
#define METASTORE_SERVER_STARTUP_DIRECTORY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/host/port/files.h"
#include "net/peer/peer_codec.h"

namespace metastore::server {

/// What a process without a member has told other members, or heard from them.
struct Promise {
  DataId data_id = {};
  /// It has asked its cluster for a place, or has exited for that cluster's call. From then on it never answers as
  /// empty and never bootstraps alone, so no empty store can begin.
  bool has_asked = false;
};

struct DirectoryState {
  enum class Kind : std::uint8_t {
    sound,  ///< As far as a look can tell. Only a boot finds damage within the files.
    empty,
    damaged,
    outdated,
    removed,  ///< Sound, but peers have said that the member is not theirs.
    second_cluster,
  };
  Kind kind = Kind::empty;
  /// Unless it is sound: why no member runs on it, as the error of a start without --auto-rejoin.
  port::StorageError fault = {"the data directory is empty"};
  /// The member that has run on it. Fields that cannot be read are 0.
  net::PeerIdentity owner = {};
  Promise promise = {};

  /// The fault, without the remedy for damage or a second cluster: --auto-rejoin does that work.
  std::string reason() const;
};

/// The fault of a directory with the mark of a second cluster.
port::StorageError marked_as_second_cluster();

/// `rejoins`: --auto-rejoin. Without it, its marks are ignored. Errors: those of the system, and newer formats.
port::StorageResult<DirectoryState> read_directory(port::Files& files, bool rejoins);
/// A text that changes when files of a member appear, vanish or change their size. It is cheap.
std::string outline_of(port::Files& files);

/// Errors: the disk keeps failing (kind `damage`), or has no room for a replacement member. It writes nothing.
port::StorageStatus check_room(port::Files& files, DirectoryState::Kind kind);
/// Errors: put_member_aside() would lack a permission.
port::StorageStatus check_permissions(port::Files& files);

/// Whether a file of the data directory holds a promise, and no data.
bool is_promise(std::string_view name);
/// Both are durable when they return. A member must drop the promise before it votes, or a wipe of `member` alone would
/// let it come back with the same data id.
port::StorageStatus write_promise(port::Files& files, const Promise& promise);
port::StorageStatus drop_promise(port::Files& files);

/// Returns the suffix of the files' new names, such as ".damaged-1". After a crash, the next start finishes it.
port::StorageResult<std::string> put_member_aside(port::Files& files, DirectoryState::Kind kind);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_STARTUP_DIRECTORY_H_
