#include "storage/wal.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "storage/disk_reserve.h"

namespace metastore::storage {

using port::StorageResult;
using port::StorageStatus;

namespace {

/// The zeros ahead are this fraction of a segment: enough for some batches, and little for an idle member.
constexpr std::uint64_t parts_ahead = 8;
/// One fill writes this fraction of a segment. It takes about as long as a batch, because batches wait for it.
constexpr std::uint64_t parts_a_fill = 64;
constexpr std::uint64_t fill_bytes_min = 4096;
/// One member in a mark: a tag and a varint.
constexpr std::size_t member_bytes_max = 11;

/// Zeros save the sync of a file's size, which takes about as long as writing this many bytes twice. So a log whose
/// batches are larger gets none.
constexpr std::uint64_t zeroed_batch_bytes_max = 32'768;
/// The mean size of a batch, and its mean number of entries, cover about so many batches.
constexpr std::uint64_t batches_averaged = 16;

/// An upper bound of the size of `write` in a batch, without the hard state.
std::size_t size_bound(const raft::LogWrite& write) {
  std::size_t bound = 0;
  for (const raft::Entry& entry : write.append) bound += FrameBuffer::frame_size_bound(entry.data.size());
  if (!write.mark) return bound;
  const raft::ConfState& members = write.mark->conf_state;
  const std::size_t count = members.voters.size() + members.learners.size();
  return bound + FrameBuffer::frame_size_bound(count * member_bytes_max);
}

}  // namespace

Wal::Wal(port::Files& files, std::string directory, const Limits& limits, const Metadata& metadata, std::uint32_t crc)
    : files_(files),
      directory_(std::move(directory)),
      segment_size_(limits.wal_segment_bytes),
      segments_kept_(limits.wal_files_kept),
      zeroed_entries_min_(limits.wal_zeroed_entries_min),
      metadata_(metadata),
      frames_(crc) {}

StorageStatus Wal::create(port::Files& files, std::string directory, const Metadata& metadata,
                          const raft::LogWrite& first, const raft::Mark& after) {
  Wal wal(files, std::move(directory), Limits{}, metadata, 0);
  TRY(wal.remove_next());
  TRY(wal.open_next());
  wal.frames_.add_crc();
  wal.frames_.add(metadata);
  wal.frames_.add(after);
  wal.take(first);
  wal.frames_.add(wal.hard_state_);
  return wal.publish_next(Segment{});
}

StorageResult<std::unique_ptr<Wal>> Wal::resume(port::Files& files, std::string directory, const Limits& limits,
                                                const Position& position) {
  const WalTail& tail = position.tail;
  std::unique_ptr<Wal> wal(new Wal(files, std::move(directory), limits, position.metadata, tail.crc));
  ASSERT(!position.segments.empty() && position.segments.back() == tail.segment);
  wal->segments_ = position.segments;
  wal->end_ = tail.end;
  wal->only_head_ = tail.batch_begin == 0;
  wal->filled_ = tail.file_size;
  wal->hard_state_ = position.hard_state;
  wal->last_index_ = position.last_index;
  TRY(wal->remove_next());
  wal->file_ = TRY(files.open(wal->path(tail.segment), port::OpenMode::read_write));

  // Only the last batch and the last segment's name may not be durable, because the process may have been killed before
  // its sync. Writing the batch again is cheap. It also covers a failed sync, after which Linux marks pages as clean
  // although they never reached the disk.
  const BytesView last_batch = tail.last_batch;
  TRY(wal->file_->write_at(tail.batch_begin, {&last_batch, 1}));
  // If the disk fails while zeros overwrite the torn bytes, a record can be half zeroed, which would look damaged.
  if (!tail.torn.empty()) {
    TRY(wal->file_->truncate(tail.end));
    wal->filled_ = tail.end;
  }
  TRY(wal->sync(*wal->file_));
  TRY(files.sync_directory(wal->directory_));
  wal->file_->write_directly();
  return wal;
}

StorageStatus Wal::sync(port::File& file) {
  const StorageStatus status = file.sync();
  costs_.sync_nanoseconds.record(static_cast<std::uint64_t>(file.sync_took.nanoseconds()));
  if (file.sync_took > slow_sync) {
    ++costs_.slow_syncs;
    costs_.last_slow_sync = file.sync_took;
  }
  return status;
}

void Wal::take(const raft::LogWrite& write) {
  for (const raft::Entry& entry : write.append) {
    frames_.add(entry);
    last_index_ = entry.index;
  }
  if (write.mark) {
    frames_.add(*write.mark);
    // The mark of a snapshot covers entries that were never in this log.
    last_index_ = std::max(last_index_, write.mark->index);
    marked_in_ = segments_.empty() ? 0 : segments_.back().sequence;
  }
  if (write.hard_state) hard_state_ = *write.hard_state;
}

StorageStatus Wal::append(std::span<const raft::LogWrite> writes) {
  std::size_t bound = FrameBuffer::frame_size_bound(0);
  for (const raft::LogWrite& write : writes) bound += size_bound(write);
  // A batch lies within one segment. A batch larger than a segment gets its own.
  if (end_ + bound > segment_size_ && !only_head_) {
    TRY(cut());
  }
  for (const raft::LogWrite& write : writes) take(write);
  frames_.add(hard_state_);
  TRY(file_->write_at(end_, frames_.parts()));
  TRY(sync(*file_));
  costs_.write_nanoseconds.record(static_cast<std::uint64_t>(file_->write_took.nanoseconds()));
  end_ += frames_.size();
  costs_.written_bytes += frames_.size();
  only_head_ = false;
  mean_batch_bytes_ += frames_.size() / batches_averaged - mean_batch_bytes_ / batches_averaged;
  recent_entries_ -= recent_entries_ / batches_averaged;
  filled_ = std::max(filled_, end_);
  frames_.clear();
  for (const raft::LogWrite& write : writes) {
    recent_entries_ += write.append.size();
    release_to_ = std::max(release_to_, write.release_to);
    if (!write.mark || write.release_to == LogIndex() || write.release_to >= write.mark->index) continue;
    // Only a peer needs the entries up to the mark, and it can get another snapshot.
    const std::uint64_t free = TRY(files_.free_bytes(directory_));
    // The next mark comes about a segment later.
    const std::uint64_t reserve = reserve_while_borrowing(segments_.size() * segment_size_, 2 * segment_size_);
    if (free < reserve) release_to_ = write.mark->index;
  }
  return Done{};
}

StorageStatus Wal::cut() {
  TRY(file_->truncate(end_));
  TRY(sync(*file_));
  if (next_ == nullptr) {
    TRY(open_next());
  }
  frames_.add_crc();
  frames_.add(metadata_);
  frames_.add(hard_state_);
  only_head_ = true;
  return publish_next(Segment{segments_.back().sequence + 1, last_index_.next()});
}

/// Removes a next segment that a killed process had prepared.
StorageStatus Wal::remove_next() {
  if (!files_.exists(next_path())) return Done{};
  return files_.remove(next_path());
}

StorageStatus Wal::open_next() {
  next_ = TRY(files_.open(next_path(), port::OpenMode::create));
  next_->write_directly();
  next_filled_ = 0;
  return Done{};
}

/// Makes the prepared segment the last one. The collected frames become its head.
StorageStatus Wal::publish_next(const Segment& segment) {
  TRY(next_->write_at(0, frames_.parts()));
  TRY(sync(*next_));
  TRY(files_.rename(next_path(), path(segment)));
  TRY(files_.sync_directory(directory_));
  segments_.push_back(segment);
  file_ = std::move(next_);
  end_ = frames_.size();
  costs_.written_bytes += frames_.size();
  filled_ = std::max(next_filled_, end_);
  frames_.clear();
  return Done{};
}

bool Wal::wants_fill() const {
  const std::uint64_t ahead = filled_ - end_ + (next_ == nullptr ? 0 : next_filled_);
  return ahead < segment_size_ / parts_ahead && mean_batch_bytes_ <= zeroed_batch_bytes_max;
}

StorageStatus Wal::fill() {
  const std::uint64_t size = std::max(segment_size_ / parts_a_fill, fill_bytes_min);
  const bool in_this_segment = filled_ < segment_size_;
  if (!in_this_segment && next_ == nullptr) {
    TRY(open_next());
  }
  port::File& file = in_this_segment ? *file_ : *next_;
  std::uint64_t& filled = in_this_segment ? filled_ : next_filled_;
  const std::uint64_t end = std::min(filled + size, segment_size_);
  // Written zeros make a sync faster, but double the bytes. That pays only if requests queue for the disk.
  const bool is_busy = recent_entries_ / batches_averaged >= zeroed_entries_min_;
  const StorageResult<std::uint64_t> free = files_.free_bytes(directory_);
  // If the disk may be nearly full, the zeros are a hole. Checkpoints need the last blocks as much as the log does.
  const bool is_tight = !free || free.value() < size + reserve_while_borrowing(segment_size_);
  TRY(is_tight ? file.truncate(end) : is_busy ? file.write_zeros(filled, end) : file.allocate(filled, end));
  TRY(sync(file));
  filled = end;
  return Done{};
}

/// Whether a later, durable mark covers the whole first segment.
bool Wal::may_release() const {
  return segments_kept_ > 0 && segments_.size() > segments_kept_ && segments_.front().sequence < marked_in_ &&
         segments_[1].first_index <= release_to_.next();
}

/// Removes one segment at a time, and makes each removal durable before the next, so that a crash cannot leave a gap.
StorageStatus Wal::release() {
  TRY(files_.remove(path(segments_.front())));
  TRY(files_.sync_directory(directory_));
  segments_.erase(segments_.begin());
  return Done{};
}

}  // namespace metastore::storage
