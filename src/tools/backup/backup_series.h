// The files of `snapshot save --keep`, such as backup-20270102T030405Z-r77.db for backup.db. It removes only the oldest
// of them, and never one that has a mark: an empty file with ".keep" added to its name.
#ifndef METASTORE_TOOLS_BACKUP_BACKUP_SERIES_H_
#define METASTORE_TOOLS_BACKUP_BACKUP_SERIES_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/tagged.h"
#include "core/host/port/files.h"

namespace metastore::tools {

class BackupSeries {
 public:
  /// `files` must outlive this.
  BackupSeries(port::Files& files, const std::string& stem, std::string extension)
      : files_(files), prefix_(stem + "-"), extension_(std::move(extension)) {}

  /// Finds the earlier files. All other calls decide by them.
  port::StorageStatus read();
  /// An empty cluster must not displace the backups of the one that it has replaced. It may reach their revision one
  /// day, so this also marks the last of them.
  port::StorageStatus admit(Revision revision, const std::string& endpoint) const;
  port::StorageStatus mark_last() const;
  /// An empty cluster can also pass that revision between two runs. So this marks the last earlier file if the file
  /// `name` is of another cluster. Returns the name of the file that it has marked, or "".
  port::StorageResult<std::string> mark_last_unless_continued(const std::string& name) const;
  /// Leaves `count` of the earlier files without a mark.
  port::StorageStatus prune_to(std::uint64_t count);
  /// Renames the unfinished file, and returns its name. A doubtful file gets a name outside of the series, so that no
  /// later run counts it as a good one.
  port::StorageResult<std::string> add(const std::string& unfinished, Revision revision, WallTime now,
                                       bool is_doubtful);

 private:
  std::optional<Revision> revision_in(std::string_view name) const;

  port::Files& files_;
  const std::string prefix_;
  const std::string extension_;
  std::set<std::pair<Revision, std::string>> earlier_;  ///< By revision, because the clock may step back.
};

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_BACKUP_BACKUP_SERIES_H_
