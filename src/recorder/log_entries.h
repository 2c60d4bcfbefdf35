// The data of all entries that a member's log has held, replaced ones too. A ring may refer to gigabytes of them. So
// this knows only where they are, and reads a stretch of a segment when an entry of it is wanted.
#ifndef METASTORE_RECORDER_LOG_ENTRIES_H_
#define METASTORE_RECORDER_LOG_ENTRIES_H_

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "core/base/tagged.h"
#include "core/host/port/files.h"
#include "storage/wal_record.h"

namespace metastore::recorder {

/// The segments of a trace, rising: the recorder's links, and the log's own files after the last link. It leaves out
/// those before the one that has `first`.
port::StorageResult<std::vector<std::string>> segment_files(port::Files& files, LogIndex first = {});

class LogEntries {
 public:
  LogEntries() = default;
  /// No entry before `first` will be wanted. `files` must outlive this. A member may be writing them.
  LogEntries(port::Files& files, LogIndex first) : files_(&files), first_(first) {}

  /// Errors: part of a sentence that names the entry, and the damage of the log.
  Result<Bytes, std::string> find(LogIndex index, Term term);

 private:
  using Key = std::pair<Term, LogIndex>;
  /// Frames with consecutive entries of one term.
  struct Stretch {
    std::uint64_t sequence = 0;  ///< Of its segment.
    std::uint64_t offset = 0;
    std::uint32_t crc_before = 0;
    std::uint64_t size = 0;
    LogIndex last = {};
  };
  /// How far the log is indexed.
  struct Position {
    std::uint64_t sequence = 0;
    std::uint64_t offset = 0;
    std::optional<std::uint32_t> crc = {};
    std::optional<Key> stretch = {};  ///< It can still grow.
  };
  struct Loaded {
    const Stretch* stretch = nullptr;
    std::map<Key, Bytes> entries = {};
  };

  /// Reads on until a segment has the entry. Returns the damage at the end of the log, which may be a write under way.
  std::string index_up_to(LogIndex index, Term term);
  port::StorageStatus index_segment();
  void add(const storage::Frame& frame);
  std::string name_of(std::uint64_t sequence) const;
  /// Null if none has the entry.
  const Stretch* stretch_of(LogIndex index, Term term) const;
  port::StorageResult<Loaded> load(const Stretch& stretch) const;

  port::Files* files_ = nullptr;
  LogIndex first_;
  std::map<std::uint64_t, std::string> segments_;  ///< By their sequence.
  Position position_;
  std::string previous_end_;  ///< Of the segment before the position, for errors.
  std::string damage_;
  std::map<Key, Stretch> stretches_;  ///< By their first entries. No entry is in two of them.
  std::deque<Loaded> loaded_;
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_LOG_ENTRIES_H_
