// Executes the replica's log reads, while the log is being written. A leader sends these entries to a peer that has
// received a snapshot. It never returns an entry without checking its checksum. A failed read does not stop the member,
// because the checkpoint has these entries, and the peer can get another snapshot.
#ifndef METASTORE_STORAGE_ENTRY_READER_H_
#define METASTORE_STORAGE_ENTRY_READER_H_

#include <cstdint>
#include <deque>
#include <map>

#include "core/host/port/executors.h"
#include "core/host/port/loop.h"
#include "storage/wal.h"

namespace metastore::storage {

/// Must outlive the worker's last job.
class EntryReader final : public port::LogReadExecutor, private port::Job {
 public:
  /// `extent` follows the writer, on the loop thread.
  EntryReader(port::Files& files, const WalExtent& extent, port::Worker& worker, port::Inbox& inbox)
      : files_(files), current_extent_(extent), worker_(worker), inbox_(inbox) {}

  void read(const raft::LogRead& read) override;

 private:
  /// The beginning of a frame.
  struct Place {
    std::uint64_t sequence = 0;  ///< Of its segment.
    std::uint64_t offset = 0;
    std::uint32_t crc = 0;  ///< Of the previous frame, unless the offset is 0.
  };

  void submit();
  void done() override;

  // On the worker.
  void run() override;
  /// The latest known place that is not after this entry.
  Place place_before(LogIndex index);
  /// Advances `place` to the end of the read or of the segment.
  port::StorageStatus read_segment(const Segment& segment, Place& place);
  LogIndex next_index() const { return result_.read.first.plus(result_.entries.size()); }

  port::Files& files_;
  const WalExtent& current_extent_;
  port::Worker& worker_;
  port::Inbox& inbox_;
  std::deque<raft::LogRead> reads_;  ///< The first one is under way.

  // The worker has these while a read is under way.
  WalExtent extent_;
  EntriesRead result_;
  std::map<LogIndex, Place> places_;  ///< Where reads have ended, by the next index. So a segment is searched once.
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_ENTRY_READER_H_
