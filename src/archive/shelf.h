// The files of one member in the archive's directory: it writes them, knows which of them can be restored, and prunes
// them. All calls block. After a failure, the next call finds the directory anew.
#ifndef METASTORE_ARCHIVE_SHELF_H_
#define METASTORE_ARCHIVE_SHELF_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>

#include "archive/archive_file.h"
#include "archive/options.h"
#include "core/host/port/archive.h"

namespace metastore::archive {

/// What the shelf holds.
struct Stock {
  LogIndex unbroken_from;              ///< From here to the newest entry, none is missing.
  std::optional<FileName> base;        ///< The newest base, if the newest entry can be restored from it.
  std::optional<FileName> restorable;  ///< The file with the newest point that can be restored.
  std::uint64_t bytes_since_base = 0;
  std::uint64_t bytes = 0;
  std::uint64_t budget_bytes = 0;  ///< What the size and the disk allow.
  LogIndex found;                  ///< Where the series ended before this run; 0 if it is new.
};

class Shelf {
 public:
  struct Owner {
    std::string name;
    std::uint64_t data_id = 0;
    /// The end of the log at the start. A series that reaches further is of another history.
    LogIndex last_index;
    Term last_term;
    bool is_forced = false;  ///< --force-new-cluster
  };

  Shelf(port::Directory& directory, Owner owner, const Options& options);

  /// Opens the directory if necessary, and prunes what is old. It must precede the other calls.
  port::StorageStatus tidy(WallTime now);
  port::StorageStatus put_entries(const Head& head, std::span<const std::string> blocks);
  port::StorageStatus begin_base(const Head& head);
  port::StorageStatus add_to_base(BytesView rows);
  port::StorageStatus end_base();
  port::StorageStatus drop_base();
  /// Call it after a failure.
  void close();
  Stock stock() const;

 private:
  /// A base and the entries that continue it, as positions in `names_`.
  struct Chain {
    std::size_t base = 0;
    std::size_t end = 0;
  };

  port::StorageStatus open();
  void choose_series();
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
  std::deque<FileName> names_;  ///< By series, then by last index.
  std::uint64_t bytes_ = 0;     ///< Of these.
  std::uint64_t budget_bytes_ = 0;
  WallTime now_;
  std::optional<FileWriter> base_;
};

}  // namespace metastore::archive

#endif  // METASTORE_ARCHIVE_SHELF_H_
