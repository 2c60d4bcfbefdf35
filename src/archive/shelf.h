// The files of one member in the archive's directory: it writes them, knows which of them can be restored, notices if
// they vanish, and prunes them. All calls block. After a failure, the next call finds the directory anew.
#ifndef METASTORE_ARCHIVE_SHELF_H_
#define METASTORE_ARCHIVE_SHELF_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "archive/archive_file.h"
#include "archive/options.h"
#include "core/base/log_line.h"
#include "core/host/port/archive.h"

namespace metastore::archive {

/// What the shelf holds.
struct Stock {
  LogIndex unbroken_from;              ///< From here to the newest entry, none is missing.
  std::optional<FileName> base;        ///< The newest base, if the newest entry can be restored from it.
  std::optional<FileName> restorable;  ///< The file with the newest entry that can be restored.
  std::uint64_t oldest_unix_seconds = 0;
  std::uint64_t newest_unix_seconds = 0;
  std::uint64_t bytes_since_base = 0;
  std::uint64_t bytes = 0;
  std::uint64_t budget_bytes = 0;  ///< What the size and the disk allow.
  LogIndex found;                  ///< Where the series ended before this run; 0 if it is new.
  bool is_name_in_use = false;     ///< Another process holds the lock.
};

/// What the shelf has found wrong with its directory.
struct Findings {
  std::vector<LogLine> warnings;
  std::uint64_t gaps = 0;
  bool have_files_vanished = false;
};

class Shelf {
 public:
  struct Owner {
    std::string name;
    DataId data_id;
    /// The end of the log at the start. A series that reaches further is of another history.
    LogIndex last_index;
    Term last_term;
    bool is_forced = false;  ///< --force-new-cluster
    bool has_run = false;    ///< This is not the first start on its data directory.
  };

  Shelf(port::Directory& directory, Owner owner, const Options& options);

  /// Prunes what is old. It must precede the other calls. On request, or if anything seems wrong, it first finds the
  /// directory anew and compares it with the files that should be there.
  port::StorageStatus tidy(WallTime now, bool compares);
  /// Writes entries or a note.
  port::StorageStatus put(const FileHead& head, std::span<const std::string> blocks);
  port::StorageStatus begin_base(const FileHead& head);
  port::StorageStatus add_to_base(BytesView rows);
  port::StorageStatus end_base();
  port::StorageStatus drop_base();
  /// Call it after a failure.
  void close();
  Stock stock() const;
  Findings take_findings() { return std::exchange(findings_, {}); }

 private:
  /// A base and the entries that continue it, as positions in `names_`.
  struct Chain {
    std::size_t base = 0;
    std::size_t end = 0;
  };

  port::StorageStatus compare();
  void choose_series(const std::deque<FileName>& present);
  /// Takes over the files that are present, except those of another running member.
  void adopt(std::deque<FileName> present, bool is_known_directory);
  bool is_of_this_series(const FileName& name) const;
  /// How many of the first files are older than the retention.
  std::size_t count_expired() const;
  port::StorageStatus prune(std::uint64_t bytes, std::uint64_t room);
  std::optional<Chain> newest_chain() const;
  /// Prunes until so many bytes fit. Errors: they would fill the disk.
  port::StorageStatus make_room(std::uint64_t bytes);
  port::StorageStatus remove(std::size_t begin, std::size_t end);
  port::StorageStatus publish(FileWriter& file);
  std::string part_name(FileKind kind) const;

  port::Directory& directory_;
  const Owner owner_;
  const std::string member_;
  const Options options_;
  port::Files* files_ = nullptr;
  std::uint64_t series_ = 0;  ///< 0 until the directory was listed.
  LogIndex found_;
  std::string part_prefix_;
  bool has_lock_ = true;
  bool has_written_ = false;
  bool has_warned_of_size_ = false;
  std::set<std::pair<std::uint64_t, DataId>> foreign_;  ///< Series and data ids of other running members.
  Findings findings_;
  std::deque<FileName> names_;  ///< By series, then by last index.
  std::uint64_t bytes_ = 0;     ///< Of these.
  std::uint64_t budget_bytes_ = 0;
  WallTime now_;
  std::uint64_t expected_room_ = 0;  ///< By the last pruning for the disk.
  WallTime expected_until_;
  std::optional<FileWriter> base_;
};

}  // namespace metastore::archive

#endif  // METASTORE_ARCHIVE_SHELF_H_
