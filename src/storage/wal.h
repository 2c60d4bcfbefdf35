// Writes the log: appends batches to the last segment, starts new segments, keeps zeros ahead so that a small batch
// overwrites blocks that the file already has, and removes segments that a mark covers (decisions: Own log). A batch is
// one gathered write and one fdatasync, and ends with a hard state. All calls block, and only one thread at a time may
// call. After a failed call no other call is allowed (law 4).
#ifndef METASTORE_STORAGE_WAL_H_
#define METASTORE_STORAGE_WAL_H_

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/limits.h"
#include "core/host/port/files.h"
#include "core/raft/types.h"
#include "storage/disk_costs.h"
#include "storage/wal_reader.h"
#include "storage/wal_record.h"

namespace metastore::storage {

/// The part of a log that stays as it is while the log is written.
struct WalExtent {
  std::vector<Segment> segments;
  std::uint64_t end = 0;  ///< Of the last batch in the last segment.
};

class Wal {
 public:
  /// Creates a log of one segment with one batch, which follows `after`. The segment gets its name only when it is
  /// durable.
  static port::StorageStatus create(port::Files& files, std::string directory, const Metadata& metadata,
                                    const raft::LogWrite& first, const raft::Mark& after = {});

  /// What a reader found out about a log.
  struct Position {
    WalTail tail;
    Metadata metadata;
    raft::HardState hard_state;
    LogIndex last_index;
    std::vector<Segment> segments;
  };
  /// Continues a log. It overwrites a torn end with zeros and makes everything that was read durable, before it
  /// appends.
  static port::StorageResult<std::unique_ptr<Wal>> resume(port::Files& files, std::string directory,
                                                          const Limits& limits, const Position& position);

  /// Writes `writes` as one batch, which is durable when it returns.
  port::StorageStatus append(std::span<const raft::LogWrite> writes);

  /// Whether there are too few zeros ahead, or a segment can be removed.
  bool wants_upkeep() const { return may_release() || wants_fill(); }
  /// Removes one segment, or adds some zeros in this segment or in the next one.
  port::StorageStatus upkeep() { return may_release() ? release() : fill(); }

  const WalCosts& costs() const { return costs_; }
  /// Leaves out the segment that upkeep() would remove.
  void get_extent(WalExtent& extent) const {
    extent.segments.assign(segments_.begin() + (may_release() ? 1 : 0), segments_.end());
    extent.end = end_;
  }

 private:
  Wal(port::Files& files, std::string directory, const Limits& limits, const Metadata& metadata, std::uint32_t crc);

  std::string path(const Segment& segment) const { return path_in(directory_, file_name(segment)); }
  std::string next_path() const { return path_in(directory_, "next.tmp"); }
  port::StorageStatus sync(port::File& file);
  port::StorageStatus remove_next();
  port::StorageStatus open_next();
  port::StorageStatus publish_next(const Segment& segment);
  port::StorageStatus cut();
  void take(const raft::LogWrite& write);
  bool wants_fill() const;
  port::StorageStatus fill();
  bool may_release() const;
  port::StorageStatus release();

  port::Files& files_;
  const std::string directory_;
  const std::uint64_t segment_size_;
  const std::uint64_t segments_kept_;  ///< 0: all.
  const std::uint64_t zeroed_entries_min_;
  const Metadata metadata_;

  std::vector<Segment> segments_;  ///< The last one is written to.
  std::uint64_t marked_in_ = 0;    ///< The segment with the newest mark of this writer; it is not removed.
  LogIndex release_to_;            ///< The replica no longer needs entries up to this index.
  std::unique_ptr<port::File> file_;
  std::uint64_t end_ = 0;             ///< Where the next batch goes.
  bool only_head_ = false;            ///< This segment has no batch yet.
  std::uint64_t filled_ = 0;          ///< The file's size; it contains zeros from end_ on.
  std::unique_ptr<port::File> next_;  ///< The next segment, under a temporary name.
  std::uint64_t next_filled_ = 0;
  std::uint64_t mean_batch_bytes_ = 0;
  std::uint64_t recent_entries_ = 0;  ///< In the batches over which that mean is taken.

  raft::HardState hard_state_;
  LogIndex last_index_;
  FrameBuffer frames_;
  WalCosts costs_;
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_WAL_H_
