// The trace on disk: files of turns that each begin with an anchor, and hard links to the log segments that they refer
// to. The oldest file is removed when all together are too large; the last two always stay. Calls block. Nothing is
// synced.
#ifndef METASTORE_RECORDER_RING_H_
#define METASTORE_RECORDER_RING_H_

#include <deque>
#include <map>

#include "core/mvcc/revision.h"
#include "recorder/format.h"
#include "storage/wal_segment.h"

namespace metastore::recorder {

class Ring {
 public:
  /// `data` is the member's data directory.
  Ring(port::Files& files, port::Files& data, std::uint64_t bytes_max)
      : files_(files), data_(data), bytes_max_(bytes_max) {}

  /// Finds the files of earlier runs. Removes those of other data, and all if the size is 0.
  port::StorageStatus open(std::uint64_t data_id);
  port::StorageStatus begin_file(std::uint64_t number, const Head& head);
  /// After an error, blocks are dropped until the next file begins.
  port::StorageStatus append(const Block& block);
  /// Links new segments if the log may have some, and removes what exceeds the size.
  port::StorageStatus keep_up(bool has_log_grown);

  std::uint64_t last_number() const { return held_.empty() ? 0 : held_.back().number; }
  /// No anchor needs what compactions up to this revision have freed.
  Revision oldest_compaction() const { return held_.empty() ? mvcc::never_compacted : held_.front().compacted; }

 private:
  struct Held {
    std::uint64_t number = 0;
    LogIndex first_entry;
    Revision compacted;
    std::uint64_t bytes = 0;
  };
  struct Link {
    storage::Segment segment;
    std::uint64_t bytes = 0;
  };
  port::StorageStatus find_links();
  port::StorageStatus link_segments();
  /// Removes the links that no file needs.
  port::StorageStatus remove_links();

  port::Files& files_;
  port::Files& data_;
  const std::uint64_t bytes_max_;
  std::deque<Held> held_;
  std::optional<FileWriter> writer_;
  std::map<std::uint64_t, Link> links_;  ///< By the sequence of their segments.
  std::uint64_t next_segment_ = 0;
  std::uint64_t bytes_ = 0;
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_RING_H_
