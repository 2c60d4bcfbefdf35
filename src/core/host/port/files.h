// Files under one data directory, with the operations that a crash-safe log needs. Calls block; they are made at boot
// or on a Worker. Two implementations: POSIX (storage/posix/), and a disk that loses unsynced writes in a crash
// (sim/files_sim). A failed call is never retried: the caller reports it and the member stops (law 4).
#ifndef METASTORE_CORE_HOST_PORT_FILES_H_
#define METASTORE_CORE_HOST_PORT_FILES_H_

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/result.h"
#include "core/base/time.h"

namespace metastore::port {

/// A failure of storage, or of a command on files. Code decides only by the kind; the texts are for the operator.
struct StorageError {
  enum class Kind : std::uint8_t {
    other,
    too_early,  ///< The files are whole, but the member must run for longer first.
    damage,     ///< The files are not what the member has written. Errors of the system and newer formats are not.
    possible_damage,  ///< The engine's file is either damaged, or written by a newer version of its library.
    outdated,         ///< The files are whole, but an older copy.
    foreign,          ///< The files are whole, but the cluster has registered another directory at the member's URL.
    diverged,         ///< The files are whole, and have committed entries that the leader lacks.
  };

  std::string cause;        ///< What has failed, such as the operation, the path and the system's error text.
  std::string remedy = {};  ///< What the operator can do. May be empty.
  Kind kind = Kind::other;
  char punctuation = ';';  ///< Between the cause and the remedy.

  /// For printing.
  std::string message() const { return remedy.empty() ? cause : cause + punctuation + ' ' + remedy; }
  /// The same error, with `context` before its cause.
  StorageError prefixed(const std::string& context) const { return {context + cause, remedy, kind, punctuation}; }
  /// The same error, with `more` at the end of its message.
  StorageError followed_by(const std::string& more) const {
    StorageError longer = *this;
    (remedy.empty() ? longer.cause : longer.remedy) += more;
    return longer;
  }

  bool operator==(const StorageError&) const = default;
};

template <typename T>
using StorageResult = Result<T, StorageError>;
using StorageStatus = Status<StorageError>;

class File {
 public:
  virtual ~File() = default;

  virtual StorageResult<std::uint64_t> size() = 0;
  /// Reads up to `out.size()` bytes at `offset` and returns how many it read: fewer only at the end of the file.
  virtual StorageResult<std::size_t> read_at(std::uint64_t offset, std::span<char> out) = 0;
  /// Writes all parts one after another at `offset`. The file grows if necessary.
  virtual StorageStatus write_at(std::uint64_t offset, std::span<const BytesView> parts) = 0;
  /// Returns when data and size are durable (fdatasync). The file's name becomes durable only by Files::sync_directory.
  virtual StorageStatus sync() = 0;
  virtual StorageStatus truncate(std::uint64_t size) = 0;
  /// Grows the file from `begin`, its size, to `end`. The new bytes are zeros. They get blocks, but are not written.
  virtual StorageStatus allocate(std::uint64_t /*begin*/, std::uint64_t end) { return truncate(end); }
  /// The same, but the zeros are written.
  virtual StorageStatus write_zeros(std::uint64_t begin, std::uint64_t end) {
    // One page for each write. Linux keeps the pages of a larger write as one folio. It then counts the whole folio as
    // written for each small change, and a cgroup or a monitor sees up to 16 times the bytes.
    static constexpr std::array<char, 4096> zeros{};
    for (; begin < end; begin += zeros.size()) {
      const BytesView part(zeros.data(), std::min<std::uint64_t>(zeros.size(), end - begin));
      TRY(write_at(begin, {&part, 1}));
    }
    return Done{};
  }

  /// Lets later writes bypass the page cache. Each may then be padded with zeros to the end of its last block.
  /// Requires: only zeros lie behind each later write. No read follows, and no write after a truncate().
  virtual void write_directly() {}
  /// Call it before reading a file that was written directly. The page cache may have an outdated page of such a file,
  /// if another process has read it during a write.
  virtual void drop_cached_pages() {}

  /// How long the last sync() took, with the direct writes before it; for metrics, never for decisions.
  Duration sync_took;
  /// How long the last write_at() took.
  Duration write_took;
};

enum class OpenMode : std::uint8_t {
  read,        ///< Must exist.
  read_write,  ///< Must exist.
  create,      ///< Must not exist; read and write.
};

/// Paths are relative to the data directory, with '/' between names: "member/wal/0.wal".
class Files {
 public:
  virtual ~Files() = default;

  virtual StorageResult<std::unique_ptr<File>> open(std::string_view path, OpenMode mode) = 0;
  virtual bool exists(std::string_view path) = 0;
  /// Names in the directory, sorted, without "." and "..". A missing directory is an error.
  virtual StorageResult<std::vector<std::string>> list(std::string_view directory) = 0;
  /// Creates the directory with mode 0700; succeeds if it already exists. Its parent must exist.
  virtual StorageStatus create_directory(std::string_view path) = 0;
  /// Atomic; replaces `to` if it exists. Durable only after sync_directory.
  virtual StorageStatus rename(std::string_view from, std::string_view to) = 0;
  virtual StorageStatus remove(std::string_view path) = 0;
  /// Gives the file a second name, which must not exist. Not every file system can.
  virtual StorageStatus link(std::string_view, std::string_view) { return StorageError{"there are no hard links"}; }
  /// What may still be written to the file system of `directory`.
  virtual StorageResult<std::uint64_t> free_bytes(std::string_view) { return UINT64_MAX; }
  /// Whether the directory's path now leads to another directory or to none, as after a mount.
  virtual bool is_displaced() { return false; }
  /// Makes all earlier creations, renames and removals in `directory` durable. "" is the data directory itself.
  virtual StorageStatus sync_directory(std::string_view directory) = 0;
};

}  // namespace metastore::port

#endif  // METASTORE_CORE_HOST_PORT_FILES_H_
