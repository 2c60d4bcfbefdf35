// Replaces the files of one program in a data directory by those of the other (docs/internals/disk_format.md). New
// files are staged under names that neither program reads. A journal then lists the renames, so the next start can
// finish them. Former files are only renamed. etcd always either opens a whole member or refuses to start.
#ifndef METASTORE_BACKUP_FILE_SWAP_H_
#define METASTORE_BACKUP_FILE_SWAP_H_

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/host/port/files.h"
#include "core/raft/types.h"
#include "storage/wal_record.h"

namespace metastore::backup {

/// In etcd's data directory, this is the directory of its database. In ours it is the guard: a file, at which etcd
/// stops before it changes anything.
inline constexpr std::string_view snap_path = "member/snap";

/// Whether snap_path is a directory.
bool has_snap_directory(port::Files& files);

class FileSwap {
 public:
  /// `former`: the program whose files are put aside, as it stands in their new names.
  FileSwap(port::Files& files, std::string former) : files_(files), former_(std::move(former)) {}

  /// Keeps the file or directory under another name, if it exists.
  void put_aside(std::string_view path);
  /// The same for the files of the log.
  port::StorageStatus put_log_aside();
  /// Returns where the caller must write what will get the name `path`.
  std::string stage(std::string_view path);
  port::StorageStatus stage_file(std::string_view path, BytesView contents);
  /// A log of one segment, which both programs can read.
  port::StorageStatus stage_log(const storage::Metadata& metadata, const raft::Mark& mark,
                                const std::vector<raft::Entry>& entries, const raft::HardState& hard_state);
  /// `etcd_version`: such as "3.5", if the member was converted from that release.
  port::StorageStatus stage_guard(std::string_view etcd_version);

  /// Renames all files. Returns the suffix of those that were put aside, such as ".etcd-1".
  port::StorageResult<std::string> commit();
  /// After `error` in any step: removes the staged files and those in `directory`, because the former program may need
  /// the space. They stay if the journal needs them. Returns the error to report.
  port::StorageError abandon(const port::StorageError& error, std::string_view directory);

 private:
  struct Staged {
    std::string from;
    std::string to;
  };

  port::Files& files_;
  const std::string former_;
  std::vector<std::string> aside_;
  std::vector<Staged> staged_;
  bool may_be_complete_ = false;  ///< commit() has got as far as the journal.
};

bool is_swap_unfinished(port::Files& files);
/// Completes a commit() that was interrupted. Does nothing if there was none. If a file cannot be renamed, such as a
/// mount point, the earlier renames are undone, and the former program opens its member again.
port::StorageStatus finish_swap(port::Files& files);

/// Gives a directory of ours its guard, unless it has one. Returns the suffix under which the files of an etcd that
/// was started here are kept; empty if there are none.
port::StorageResult<std::string> place_guard(port::Files& files);
/// What stage_guard() was given. Empty if it is not known.
port::StorageResult<std::string> converted_from(port::Files& files);

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_FILE_SWAP_H_
