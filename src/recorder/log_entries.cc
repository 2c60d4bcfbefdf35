#include "recorder/log_entries.h"

#include <algorithm>
#include <optional>

#include "recorder/format.h"
#include "storage/segment_window.h"
#include "storage/wal_segment.h"

namespace metastore::recorder {
namespace {

/// An evicted value costs the read of one stretch.
constexpr std::uint64_t stretch_bytes_max = 64 << 10;
/// Turns refer to entries mostly in their order, so a few stretches are enough.
constexpr std::size_t loaded_stretches_max = 8;

std::optional<storage::Segment> segment_of(std::string_view name) {
  if (name.ends_with(log_link_suffix)) name.remove_suffix(log_link_suffix.size());
  return storage::parse_segment_name(name);
}

}  // namespace

port::StorageResult<std::vector<std::string>> segment_files(port::Files& files, LogIndex first) {
  auto names = TRY(files.list(""));
  std::vector<std::string> found;
  // Segments after the last link count too: the member may have died first, or its file system has no links.
  for (const bool is_link : {true, false}) {
    for (const std::string& name : names) {
      if (segment_of(name) && name.ends_with(log_link_suffix) == is_link && (found.empty() || name > found.back()))
        found.push_back(name);
    }
  }
  const auto later =
      std::ranges::find_if(found, [&](const auto& name) { return segment_of(name)->first_index >= first; });
  if (later != found.begin()) found.erase(found.begin(), later - 1);
  return found;
}

std::string LogEntries::index_up_to(LogIndex index, Term term) {
  // The list comes first. A segment with a successor is then complete when it is read.
  const auto names = segment_files(*files_, first_);
  if (!names) return "; " + names.error().message();
  const auto former = std::exchange(segments_, {});
  for (const std::string& name : names.value()) segments_[segment_of(name)->sequence] = name;
  loaded_.clear();
  if (!former.empty() && !segments_.contains(former.begin()->first))
    std::erase_if(stretches_, [this](const auto& one) { return !segments_.contains(one.second.sequence); });
  for (auto next = segments_.lower_bound(position_.sequence);
       next != segments_.end() && stretch_of(index, term) == nullptr;) {
    const auto& [sequence, name] = *next++;
    if (sequence != position_.sequence) position_ = {sequence, 0, position_.crc};
    const port::StorageStatus status = index_segment();
    if (next == segments_.end()) return status ? "" : "; " + status.error().message();
    if (!status) damage_ += "; " + status.error().message();
    previous_end_ = name + " at offset " + std::to_string(position_.offset);
    position_ = {next->first, 0, status ? position_.crc : std::nullopt};
  }
  return "";
}

port::StorageStatus LogEntries::index_segment() {
  const std::string name = name_of(position_.sequence);
  storage::SegmentWindow window = TRY(storage::SegmentWindow::open_growing(*files_, name));
  while (window.view(position_.offset, sizeof(storage::LengthWord)).find_first_not_of('\0') != BytesView::npos) {
    const auto frame = window.frame_at(position_.offset);
    if (!window.status()) break;
    if (!frame || (position_.offset > 0 && !storage::follows(frame.value(), *position_.crc)))
      return port::StorageError{name + " is damaged at offset " + std::to_string(position_.offset)};
    // A cut between two records shows only in the chain of checksums.
    if (position_.offset == 0 && position_.crc.value_or(frame.value().crc) != frame.value().crc)
      damage_ += "; records are missing in " + previous_end_;
    if (frame.value().type == storage::RecordType::entry) add(frame.value());
    position_.crc = frame.value().crc;
    position_.offset += frame.value().size;
  }
  return window.status();
}

void LogEntries::add(const storage::Frame& frame) {
  const auto entry = storage::decode_entry(frame.data);
  if (!entry || stretch_of(entry->index, entry->term) != nullptr) return;
  auto open = position_.stretch ? stretches_.find(*position_.stretch) : stretches_.end();
  if (open == stretches_.end() || open->first.first != entry->term || open->second.last.next() != entry->index ||
      open->second.size >= stretch_bytes_max) {
    position_.stretch = {entry->term, entry->index};
    open = stretches_.insert({*position_.stretch, {position_.sequence, position_.offset, position_.crc.value_or(0)}})
               .first;
  }
  open->second.last = entry->index;
  open->second.size = position_.offset + frame.size - open->second.offset;
}

std::string LogEntries::name_of(std::uint64_t sequence) const {
  const auto found = segments_.find(sequence);
  if (found == segments_.end()) return "the segment " + std::to_string(sequence);
  // A running member may have linked the segment since, and removed its first name.
  const std::string link = found->second + std::string(log_link_suffix);
  return !files_->exists(found->second) && files_->exists(link) ? link : found->second;
}

const LogEntries::Stretch* LogEntries::stretch_of(LogIndex index, Term term) const {
  auto found = stretches_.upper_bound({term, index});
  if (found == stretches_.begin()) return nullptr;
  --found;
  return found->first.first == term && found->second.last >= index ? &found->second : nullptr;
}

port::StorageResult<LogEntries::Loaded> LogEntries::load(const Stretch& stretch) const {
  const std::string name = name_of(stretch.sequence);
  const auto file = TRY(files_->open(name, port::OpenMode::read));
  std::string bytes(stretch.size, '\0');
  TRY(file->read_at(stretch.offset, bytes));
  Loaded loaded{&stretch};
  std::uint32_t crc = stretch.crc_before;
  for (BytesView rest = bytes; !rest.empty();) {
    const auto frame = storage::decode_frame(rest);
    if (!frame || !storage::follows(frame.value(), crc)) return port::StorageError{name + " has changed"};
    crc = frame.value().crc;
    rest.remove_prefix(frame.value().size);
    if (frame.value().type != storage::RecordType::entry) continue;
    if (auto entry = storage::decode_entry(frame.value().data))
      loaded.entries[{entry->term, entry->index}] = entry->data;
  }
  return loaded;
}

Result<Bytes, std::string> LogEntries::find(LogIndex index, Term term) {
  const auto lack = [&] {
    return "the log lacks entry " + std::to_string(index.value()) + " of term " + std::to_string(term.value());
  };
  const std::string at_end = files_ != nullptr && stretch_of(index, term) == nullptr ? index_up_to(index, term) : "";
  const Stretch* const stretch = stretch_of(index, term);
  if (stretch == nullptr) return lack() + damage_ + at_end;
  auto found = std::ranges::find(loaded_, stretch, &Loaded::stretch);
  if (found == loaded_.end()) {
    port::StorageResult<Loaded> loaded = load(*stretch);
    if (!loaded) return lack() + ": " + loaded.error().message();
    if (loaded_.size() == loaded_stretches_max) loaded_.pop_back();
    loaded_.push_front(std::move(loaded).value());
    found = loaded_.begin();
  }
  const auto entry = found->entries.find({term, index});
  if (entry == found->entries.end()) return lack();
  return entry->second;
}

}  // namespace metastore::recorder
