// What the directories of one or more archives hold: their files by history, and the spans that can be restored. It
// reads the heads of the files. Members may write and prune meanwhile.
#ifndef METASTORE_ARCHIVE_CATALOG_H_
#define METASTORE_ARCHIVE_CATALOG_H_

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "archive/archive_file.h"
#include "core/host/port/executors.h"

namespace metastore::archive {

struct Source {
  port::Files* files = nullptr;
  std::string path;
};

struct Filed {
  const Source* source = nullptr;
  FileName name;
  FileHead head;
  bool is_damaged = false;  ///< If even its head cannot be read, `head` has only the kind and the indexes.

  std::string path() const { return source->path + "/" + name.text(); }
  port::StorageResult<FileReader> open() const { return FileReader::open(*source->files, name.text(), path()); }
};

inline LogIndex last_index(const Filed& file) { return file.head.last.index; }

/// Points without a gap. Each can be restored from `restorable` on.
struct Span {
  Stamp first;
  std::optional<Stamp> restorable;  ///< Its oldest base.
  Stamp last;                       ///< With the time of its newest mark.
  std::string gap;                  ///< Why the entries before it are missing, if that is known.
  bool lacks_a_file = false;        ///< The member has written those entries.
  bool lacks_a_base = false;        ///< The member has written a base before `restorable`.
};

/// The files of one cluster between two restores or forced starts.
class History {
 public:
  /// Takes the files of one series, or of one member.
  void add(std::vector<Filed> series);
  /// False if both have an entry that differs, true if they have an equal one.
  std::optional<bool> agrees_with(const History& other) const;

  /// By their last index, the damaged ones too.
  const std::vector<Filed>& files() const { return files_; }
  /// The later calls do without this file.
  void exclude(const Filed& file, const port::StorageError& damage);
  const std::vector<std::string>& damages() const { return damages_; }

  std::vector<Span> spans() const;
  /// The file with the entry after `index`. Of several, it takes the one that ends earliest by the clock, because a
  /// member that catches up has late times.
  const Filed* file_after(LogIndex index) const;
  /// None if no readable file has the point.
  std::optional<Stamp> stamp_at(LogIndex index) const;

 private:
  /// Calls `visit` for each sound file of entries that has the point.
  template <typename Visit>
  void files_with(LogIndex index, Visit&& visit) const;

  std::vector<Filed> files_;
  std::vector<LogIndex> earliest_;  ///< The lowest first index of the files from each position on.
  std::vector<std::string> damages_;
};

struct Catalog {
  /// The history that continues all others: it begins after their ends, both by the clock and by revision. Null if
  /// there is none. Requires: there is a history.
  History* newest();

  std::vector<History> histories;    ///< In the order of their starts, which no write changes.
  std::vector<std::string> damages;  ///< Of files whose head cannot be read.
  bool has_unknown_series = false;   ///< No head of some series can be read.
};

/// The sources must outlive the catalog. Errors: a directory cannot be listed.
port::StorageResult<Catalog> read_catalog(std::span<const Source> sources, port::Logger* progress);

}  // namespace metastore::archive

#endif  // METASTORE_ARCHIVE_CATALOG_H_
