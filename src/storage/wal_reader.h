// Reads a log record by record, from its first segment to its end, and distinguishes torn writes from corruption
// (decisions: Torn or corrupt). A batch ends with a hard state and is written only when the previous batch is durable.
// Damage is corruption if a later batch follows it, if it is not in the last segment, or if a torn write cannot look
// like that. Corruption is refused with file and offset. A torn write is the tail, which the writer cuts off.
// The reader changes nothing.
#ifndef METASTORE_STORAGE_WAL_READER_H_
#define METASTORE_STORAGE_WAL_READER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/variant.h"
#include "core/host/port/files.h"
#include "core/raft/types.h"
#include "storage/segment_window.h"
#include "storage/wal_record.h"
#include "storage/wal_segment.h"

namespace metastore::storage {

/// The first record of each segment.
struct ChainValue {
  std::uint32_t crc = 0;
  bool operator==(const ChainValue&) const = default;
};

using Record = Variant<ChainValue, Metadata, raft::Entry, raft::HardState, raft::Mark>;

/// None if the data does not fit the type.
std::optional<Record> decode_body(const Frame& frame);

/// Whether the type fits the data, and the number of records before it in its segment. No checksum covers a type.
bool has_right_type(const Frame& frame, std::size_t records_before);

/// WalTail::torn if only whole records follow. That is normal in etcd's logs, whose batches need no hard state.
inline constexpr std::string_view unfinished_batch = "a batch without its hard state";

/// Where the log can be continued; known when everything was read.
struct WalTail {
  Segment segment;
  std::uint64_t batch_begin = 0;  ///< The beginning of the last complete batch, or of the segment's head.
  std::uint64_t end = 0;          ///< The end of that batch. Everything after it is ignored.
  std::uint64_t file_size = 0;
  std::uint32_t crc = 0;   ///< The chain's checksum at `end`.
  std::string torn;        ///< What follows `end`, as part of a sentence; empty if nothing does.
  std::string last_batch;  ///< The bytes of that batch, as they are in the file.
};

class WalReader {
 public:
  struct Place {
    Segment segment;
    std::uint64_t offset = 0;
  };

  /// Requires: `segments` is not empty, and `files` outlives the reader.
  WalReader(port::Files& files, std::string directory, std::vector<Segment> segments);
  /// etcd writes no first batch until a new member has heard of a leader.
  void allow_empty() { may_be_empty_ = true; }

  /// The next record, or none at the end. Records after the last hard state belong to an incomplete batch.
  port::StorageResult<std::optional<Record>> next();

  /// The position of the last record that next() returned.
  Place place() const { return {segment(), record_offset_}; }
  /// Such as "member/wal/0000000000000000-0000000000000000.wal at offset 96".
  std::string describe(const Place& place) const;
  /// Whether that record belongs to the segment's head, which is complete before the segment gets its name.
  bool in_head() const { return ordinal_ <= head_records; }
  const Segment& segment() const { return segments_[current_]; }
  std::uint64_t offset() const { return record_offset_; }

  /// Requires: next() has returned none.
  WalTail tail() const;

 private:
  static constexpr std::size_t head_records = 3;

  port::StorageStatus load();
  port::StorageResult<std::optional<Record>> read_next();
  port::StorageResult<std::optional<Record>> finish();
  port::StorageError damaged(std::uint64_t offset, std::string_view reason, std::string_view why) const;
  port::StorageResult<std::optional<Record>> judge(std::string_view reason);
  bool restore_last_byte();
  bool is_unwritten(std::size_t offset);
  bool has_unwritten_part(std::size_t record_end);
  /// The log's first batch. It is durable before the first segment gets its name.
  bool is_in_first_batch() const { return segment().sequence == 0 && batch_begin_ == 0; }

  port::Files* files_;
  std::string directory_;
  std::vector<Segment> segments_;
  std::size_t current_ = 0;  ///< The segment that is being read.
  bool may_be_empty_ = false;
  bool finished_ = false;
  std::optional<SegmentWindow> window_;  ///< None until that segment is opened.
  std::uint64_t offset_ = 0;
  std::uint64_t record_offset_ = 0;
  std::size_t ordinal_ = 0;  ///< The number of records read from this segment.
  std::uint32_t crc_ = 0;
  std::optional<Metadata> metadata_;
  std::uint64_t batch_begin_ = 0;
  std::uint64_t batch_end_ = 0;
  std::uint32_t batch_crc_ = 0;
  std::string torn_;
  std::string last_batch_;
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_WAL_READER_H_
