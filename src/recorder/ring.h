// The trace on disk: files of turns that each begin with an anchor, their bases, and hard links to the log segments
// that they refer to. The oldest file is removed when all together are too large; the last two stay. The ring takes at
// most half of the disk that the member can spare, and at last nothing. Calls block. A crash can lose the end.
//
// A segment has entries from before and after a compaction, and even the newest anchor may refer to it. So after a
// purge, such a segment stays linked while the log has it too. Then it leaves, with the files that need it.
#ifndef METASTORE_RECORDER_RING_H_
#define METASTORE_RECORDER_RING_H_

#include <algorithm>
#include <deque>
#include <map>

#include "recorder/format.h"
#include "storage/disk_reserve.h"
#include "storage/wal_segment.h"

namespace metastore::recorder {

/// A full ring has at least so many files.
inline constexpr std::uint64_t ring_files = 8;

/// The default of --trace-size. A twentieth of 100 GB holds more than two compactions of a large Kubernetes cluster.
/// Beyond 8 GiB, a replay and the copy after a crash would take minutes.
constexpr std::uint64_t default_ring_bytes(std::uint64_t disk_bytes) {
  return std::clamp(disk_bytes / 20, std::uint64_t{512} << 20, std::uint64_t{8} << 30);
}

constexpr std::uint64_t base_bytes_max(std::uint64_t ring_bytes) { return ring_bytes / 2; }
inline constexpr std::string_view base_too_large = "the store is larger than half of the trace; raise --trace-size";

class Ring {
 public:
  struct Held {
    std::uint64_t number = 0;
    TraceHead head;
    std::uint64_t bytes = 0;
  };
  struct Wanted {
    std::uint64_t first_loadable = 0;          ///< Earlier files are removed even if there is room.
    std::uint64_t first_retained = 0;          ///< The same, even for the last two files.
    std::uint64_t last_loadable = UINT64_MAX;  ///< It stays like the last two, which are of no use without it.
  };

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
  port::StorageStatus keep_up(bool has_log_grown, Wanted wanted);
  /// Like keep_up(), and durable. From now on, no link outlasts a segment of the log that has entries up to `last`.
  port::StorageStatus purge(LogIndex last, Wanted wanted);
  /// A base gets its name with its last rows. An error discards it.
  port::StorageStatus append_to_base(FileRange files, const Block& rows, bool is_last);
  port::StorageStatus discard_base();

  /// The size that the disk allows. 0: the ring is empty.
  std::uint64_t bytes_max() const { return bytes_max_; }
  /// The disk space that an empty ring would free. The log keeps its own segments.
  std::uint64_t own_bytes() const;
  /// Whether the ring is too large because of a replaced engine's file. The next anchor lets it go.
  bool needs_anchor() const { return engine_bytes_ > 0 && bytes_ > bytes_max_; }
  /// Files whose first entry is at most this one hold a purged segment that the log has removed. 0 if there is none.
  LogIndex purged_until() const;
  const std::deque<Held>& files() const { return held_; }
  /// The newest file that has a base, or 0.
  std::uint64_t last_with_base() const { return bases_.empty() ? 0 : bases_.rbegin()->first.last; }
  /// The newest file that a replaced engine's file serves, or 0.
  std::uint64_t last_engine_link() const { return last_engine_link_; }
  /// Whether a base or a replaced engine's file serves this anchor.
  bool has_base(std::uint64_t number) const {
    return number <= last_engine_link_ ||
           std::ranges::any_of(bases_, [number](const auto& base) { return base.first.contains(number); });
  }

 private:
  struct Link {
    storage::Segment segment;
    std::uint64_t bytes = 0;
  };
  port::StorageStatus check_room(const Block& block);
  port::StorageStatus write_base(FileRange files, const Block& rows, bool is_last);
  port::StorageStatus find_bases(const std::vector<std::string>& names);
  port::StorageStatus find_purge(const std::vector<std::string>& names);
  port::StorageStatus mark_purge(LogIndex last);
  port::StorageStatus remove_oldest();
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
  std::map<FileRange, std::uint64_t> bases_;  ///< With their sizes.
  std::optional<FileWriter> new_base_;
  std::map<std::uint64_t, Link> links_;  ///< By the sequence of their segments.
  std::uint64_t next_segment_ = 0;
  std::uint64_t first_live_segment_ = 0;  ///< The log itself has removed those before it.
  LogIndex purged_;                       ///< Segments with entries up to this one leave with the log's.
  std::uint64_t last_engine_link_ = 0;
  std::uint64_t engine_bytes_ = 0;  ///< Of the links to files of the engine.
  std::uint64_t bytes_ = 0;         ///< Of all files and links.
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_RING_H_
