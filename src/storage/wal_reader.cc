#include "storage/wal_reader.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/host/port/remedy.h"

namespace metastore::storage {

namespace {

/// A disk writes a sector completely or not at all.
constexpr std::size_t sector_size = 512;

bool is_zero(BytesView bytes) { return bytes.find_first_not_of('\0') == BytesView::npos; }

/// Whether a record that reads as a configuration change is really a hard state. A hard state of the first terms looks
/// like such an entry, without data, if a bit of its type has flipped. Members never write a configuration change
/// without data.
bool is_disguised_hard_state(const Frame& frame) {
  const std::optional<raft::Entry> entry = frame.type == RecordType::entry ? decode_entry(frame.data) : std::nullopt;
  return entry && entry->type != raft::EntryType::normal && entry->data.empty();
}

bool is_in_its_place(RecordType type, std::size_t records_before) {
  return (type == RecordType::crc) == (records_before == 0) && (type == RecordType::metadata) == (records_before == 1);
}

/// What can still be read after a damaged place.
struct AfterDamage {
  std::optional<std::size_t> whole_frame;
  std::optional<std::size_t> later_batch;  ///< A frame whose checksum follows from a hard state, so it begins a batch.
};

AfterDamage look_after_damage(SegmentWindow& window, std::size_t damaged) {
  AfterDamage after;
  for (std::size_t at = damaged; at < window.written_end(); at += 8) {
    const Result<Frame, Damage> frame = window.frame_at(at);
    if (!frame || !decode_body(frame.value())) continue;
    if (at != damaged && !after.whole_frame) after.whole_frame = at;
    if (frame.value().type != RecordType::hard_state) continue;
    const std::size_t next_at = at + frame.value().size;
    const Result<Frame, Damage> next = window.frame_at(next_at);
    if (next && next.value().type != RecordType::crc && follows(next.value(), frame.value().crc)) {
      after.later_batch = next_at;
      break;
    }
  }
  return after;
}

}  // namespace

std::optional<Record> decode_body(const Frame& frame) {
  const auto widened = [](auto body) { return body ? std::optional<Record>(std::move(*body)) : std::nullopt; };
  switch (frame.type) {
    case RecordType::metadata:
      return widened(decode_metadata(frame.data));
    case RecordType::entry:
      return widened(decode_entry(frame.data));
    case RecordType::hard_state:
      return widened(decode_hard_state(frame.data));
    case RecordType::crc:
      return Record(ChainValue{frame.crc});
    case RecordType::snapshot:
      return widened(decode_mark(frame.data));
  }
  UNREACHABLE();
}

bool has_right_type(const Frame& frame, std::size_t records_before) {
  return is_in_its_place(frame.type, records_before) && decode_body(frame) && !is_disguised_hard_state(frame);
}

WalReader::WalReader(port::Files& files, std::string directory, std::vector<Segment> segments)
    : files_(&files), directory_(std::move(directory)), segments_(std::move(segments)) {
  ASSERT(!segments_.empty());
}

port::StorageStatus WalReader::load() {
  window_ = TRY(SegmentWindow::open(*files_, path_in(directory_, file_name(segment()))));
  offset_ = 0;
  ordinal_ = 0;
  batch_begin_ = 0;
  batch_end_ = 0;
  return Done{};
}

port::StorageResult<std::optional<Record>> WalReader::next() {
  if (finished_) return std::optional<Record>();
  port::StorageResult<std::optional<Record>> record = read_next();
  // After a failed read, any verdict is about zeros that the file does not have.
  if (window_ && !window_->status()) return window_->status().error();
  return record;
}

port::StorageResult<std::optional<Record>> WalReader::finish() {
  finished_ = true;
  last_batch_ = window_->view(batch_begin_, batch_end_ - batch_begin_);
  return std::optional<Record>();
}

port::StorageResult<std::optional<Record>> WalReader::read_next() {
  if (!window_) {
    TRY(load());
  }
  if (is_zero(window_->view(offset_, sizeof(LengthWord)))) {
    if (ordinal_ < head_records) return judge("the segment's head is incomplete");
    if (offset_ < window_->written_end()) return judge("there are bytes after the end that are not zero");
    if (is_in_first_batch() && !may_be_empty_) return judge("it has lost its first entries");
    if (current_ + 1 == segments_.size()) {
      if (batch_end_ < offset_) {
        const Result<Frame, Damage> last = window_->frame_at(record_offset_);
        if (last && is_disguised_hard_state(last.value())) {
          return damaged(record_offset_, "a configuration change has no data", "no member writes that");
        }
        torn_ = unfinished_batch;
      }
      return finish();
    }
    ++current_;
    window_.reset();
    return next();
  }

  const Result<Frame, Damage> decoded = window_->frame_at(offset_);
  if (!decoded) return judge(decoded.error().reason);
  const Frame& frame = decoded.value();
  const bool starts_chain = current_ == 0 && ordinal_ == 0 && segment().sequence > 0;
  if (!starts_chain && !follows(frame, crc_)) {
    if (ordinal_ > 0 || current_ == 0) return judge("a record's checksum does not match");
    // A segment that has lost whole batches at its end looks intact, so either file may be the damaged one.
    return judge("it does not continue " + path_in(directory_, file_name(segments_[current_ - 1])) +
                 ", which may be the damaged file");
  }
  if (!is_in_its_place(frame.type, ordinal_)) return judge("a record of this type cannot be here");
  std::optional<Record> record = decode_body(frame);
  if (!record) return judge("a record's data does not fit its type");
  if (const Metadata* metadata = get_if<Metadata>(&*record)) {
    if (metadata_ && *metadata_ != *metadata) return judge("the metadata differ from those of the previous segment");
    metadata_ = *metadata;
  }

  record_offset_ = offset_;
  offset_ += frame.size;
  crc_ = frame.crc;
  ++ordinal_;
  if (ordinal_ <= head_records || frame.type == RecordType::hard_state) {
    batch_begin_ = ordinal_ <= head_records ? 0 : batch_end_;
    batch_end_ = offset_;
    batch_crc_ = crc_;
  }
  return record;
}

port::StorageError WalReader::damaged(std::uint64_t offset, std::string_view reason, std::string_view why) const {
  return port::damage_error("the log is damaged in " + describe({segment(), offset}) + ": " + std::string(reason) +
                            ", and " + std::string(why) + ": this is not a torn write");
}

port::StorageResult<std::optional<Record>> WalReader::judge(std::string_view reason) {
  const auto corrupt = [&](std::string_view why) { return damaged(offset_, reason, why); };
  if (ordinal_ < head_records) return corrupt("a segment's head was durable before it got its name");
  if (current_ + 1 < segments_.size()) return corrupt("a later segment follows");
  if (is_in_first_batch()) return corrupt("the log's first batch was durable before it got its name");
  const AfterDamage after = look_after_damage(*window_, offset_);
  if (after.later_batch) return corrupt("a later batch follows at offset " + std::to_string(*after.later_batch));

  const std::optional<std::size_t> announced = decode_length_word(window_->view(offset_, sizeof(LengthWord)));
  const std::optional<std::size_t> stated = window_->stated_size_at(offset_, crc_);
  if (stated && announced != stated) {
    if (!is_unwritten(offset_)) return corrupt("the record after its length word is complete");
    // Either the length word is alone in its sector and that sector was lost, or it had only one bit set, which was
    // flipped.
    const LengthWord length_word = encode_length_word(*stated);
    window_->mend(offset_, {length_word.data(), length_word.size()});
    return next();
  }
  if (restore_last_byte()) return next();
  // A length that contains a complete later record is wrong. It would make the zeros after the log look like a lost
  // write.
  const std::size_t record_end = offset_ + 8 + announced.value_or(0);
  const bool misstated = after.whole_frame && *after.whole_frame < record_end;
  if (misstated || !has_unwritten_part(record_end)) return corrupt("unwritten bytes would be zero");
  torn_ = describe({segment(), offset_}) + ": " + std::string(reason);
  return finish();
}

/// If a write ended one byte too early, the record looks the same as after a bit flip that made this byte zero. The
/// checksum gives the byte.
bool WalReader::restore_last_byte() {
  const Result<Frame, Damage> frame = window_->frame_at(offset_);
  if (!frame || frame.value().data.size() < 2) return false;
  const BytesView before = frame.value().data.substr(0, frame.value().data.size() - 1);
  // The frame is in the window, so this view leaves `before` valid.
  const BytesView length_word = window_->view(offset_, sizeof(LengthWord));
  const std::size_t last = offset_ + length_word.size() + *decode_length_word(length_word) - 1;
  if (before.back() == '\0' || last < window_->written_end()) return false;
  const std::uint32_t crc_before = crc32c_extend(crc_, before);
  for (int value = 1; value < 256; ++value) {
    const char byte = static_cast<char>(value);
    if (crc32c_extend(crc_before, {&byte, 1}) != frame.value().crc) continue;
    window_->mend(last, {&byte, 1});
    return true;
  }
  return false;
}

/// Whether the sector with the byte at `offset` may be as it was before the batch was written.
bool WalReader::is_unwritten(std::size_t offset) {
  const std::size_t sector = offset - offset % sector_size;
  const std::size_t begin = std::max<std::size_t>(sector, batch_end_);
  return is_zero(window_->view(begin, sector + sector_size - begin));
}

/// Whether the record has a part that a lost write would leave: the file ends within the record, the record is zero
/// from some byte on, or a sector that it shares with the batch is zero. A single missing last byte was already
/// restored.
bool WalReader::has_unwritten_part(std::size_t record_end) {
  if ((record_end + 7) / 8 * 8 > window_->size()) return true;
  if (window_->written_end() + 1 < record_end) return true;
  for (std::size_t at = offset_; at < record_end; at += sector_size - at % sector_size) {
    if (is_unwritten(at)) return true;
  }
  return false;
}

WalTail WalReader::tail() const {
  ASSERT(finished_);
  return WalTail{segment(), batch_begin_, batch_end_, window_->size(), batch_crc_, torn_, last_batch_};
}

std::string WalReader::describe(const Place& place) const {
  return path_in(directory_, file_name(place.segment)) + " at offset " + std::to_string(place.offset);
}

}  // namespace metastore::storage
