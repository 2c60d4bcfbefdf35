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

namespace metastore::recorder {

class LogEntries {
 public:
  /// Reads each segment up to its first damage, and returns the damage that it found. `files` must outlive this.
  std::vector<std::string> index(port::Files& files, const std::vector<std::string>& segments);
  /// Errors: part of a sentence that names the entry.
  Result<Bytes, std::string> find(LogIndex index, Term term) const;

 private:
  /// Frames with consecutive entries of one term.
  struct Stretch {
    std::string segment;
    std::uint64_t offset = 0;
    std::uint32_t crc_before = 0;
    std::uint64_t size = 0;
    LogIndex last = {};
  };
  using Stretches = std::map<std::pair<Term, LogIndex>, Stretch>;
  struct Segment {
    std::string name;
    std::uint32_t first_crc = 0;
    std::uint32_t last_crc = 0;
    std::size_t end = 0;
  };
  struct Loaded {
    const Stretch* stretch = nullptr;
    std::map<std::pair<Term, LogIndex>, Bytes> entries = {};
  };

  port::StorageResult<Segment> index_segment(const std::string& name);
  /// Null if none has the entry.
  const Stretch* stretch_of(LogIndex index, Term term) const;
  port::StorageResult<Loaded> load(const Stretch& stretch) const;

  port::Files* files_ = nullptr;
  Stretches stretches_;  ///< By their first entries. No entry is in two of them.
  mutable std::deque<Loaded> loaded_;
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_LOG_ENTRIES_H_
