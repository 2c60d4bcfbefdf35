// The trace on disk: files of turns that each begin with an anchor, and hard links to the log segments that they refer
// to. The oldest file is removed when all together are too large; the last two stay. The ring takes at most half of
// the disk that the member can spare, and at last nothing. Calls block. A crash can lose the end.
#ifndef METASTORE_RECORDER_RING_H_
#define METASTORE_RECORDER_RING_H_

#include <algorithm>
#include <deque>
#include <map>

#include "core/mvcc/revision.h"
#include "recorder/format.h"
#include "storage/disk_reserve.h"
#include "storage/wal_segment.h"

namespace metastore::recorder {

/// A full ring has about so many files.
inline constexpr std::uint64_t ring_files = 8;

/// The default of --trace-size. A twentieth of 100 GB holds more than two compactions of a large Kubernetes cluster.
/// Beyond 8 GiB, a start, a replay and the copy after a crash would take minutes.
constexpr std::uint64_t default_ring_bytes(std::uint64_t disk_bytes) {
  return std::clamp(disk_bytes / 20, std::uint64_t{512} << 20, std::uint64_t{8} << 30);
}

class Ring {
 public:
  /// `data` is the member's data directory. Only tests change `spared_bytes`, which stay free on the disk.
  Ring(port::Files& files, port::Files& data, std::uint64_t bytes_max,
       std::uint64_t spared_bytes = storage::disk_reserve_bytes)
      : files_(files), data_(data), wanted_bytes_(bytes_max), spared_bytes_(spared_bytes), bytes_max_(bytes_max) {}

  /// Finds the files of earlier runs. Removes those of other data, and all if the size is 0.
  port::StorageStatus open(DataId data_id);
  port::StorageStatus begin_file(std::uint64_t number, const TraceHead& head);
  /// After an error, blocks are dropped until the next file begins.
  port::StorageStatus append(const Block& block);
  /// Links new segments if the log may have some, fits the size to the disk, and removes what exceeds it.
  /// `erases_bytes` of the size are taken by records that stay in the engine's file.
  port::StorageStatus keep_up(bool has_log_grown, std::uint64_t erases_bytes);

  /// The size that the disk allows. 0: the ring is empty.
  std::uint64_t bytes_max() const { return bytes_max_; }
  /// The disk space that an empty ring would free. The log keeps its own segments.
  std::uint64_t own_bytes() const;
  /// Whether the ring is too large because of a replaced engine's file. The next anchor lets it go.
  bool needs_anchor() const { return engine_bytes_ > 0 && bytes_ > bytes_max_; }
  std::uint64_t last_number() const { return held_.empty() ? 0 : held_.back().number; }
  std::optional<std::uint64_t> oldest_number() const {
    return held_.empty() ? std::nullopt : std::optional(held_.front().number);
  }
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
  port::StorageStatus check_room(const Block& block);
  port::StorageStatus find_links();
  port::StorageStatus link_segments();
  port::StorageStatus measure_engine_links();
  port::StorageStatus fit_to_disk();
  /// Removes the links that no file needs.
  port::StorageStatus remove_links();

  port::Files& files_;
  port::Files& data_;
  const std::uint64_t wanted_bytes_;
  const std::uint64_t spared_bytes_;
  std::uint64_t bytes_max_;
  std::deque<Held> held_;
  std::optional<FileWriter> writer_;
  std::map<std::uint64_t, Link> links_;  ///< By the sequence of their segments.
  std::uint64_t next_segment_ = 0;
  std::uint64_t first_live_segment_ = 0;  ///< The log itself has removed those before it.
  std::uint64_t engine_bytes_ = 0;        ///< Of the links to files of the engine.
  std::uint64_t bytes_ = 0;               ///< Of all files and links.
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_RING_H_
