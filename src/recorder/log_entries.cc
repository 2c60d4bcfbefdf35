#include "recorder/log_entries.h"

#include <algorithm>
#include <optional>

#include "recorder/format.h"
#include "storage/segment_window.h"
#include "storage/wal_record.h"

namespace metastore::recorder {
namespace {

constexpr std::uint64_t stretch_bytes_max = 1 << 20;
/// Turns refer to entries mostly in their order, so a few stretches are enough.
constexpr std::size_t loaded_stretches_max = 4;

}  // namespace

std::vector<std::string> LogEntries::index(port::Files& files, const std::vector<std::string>& segments) {
  files_ = &files;
  std::vector<std::string> damage;
  std::optional<Segment> previous;
  for (const std::string& name : segments) {
    const auto segment = index_segment(name);
    if (!segment) damage.push_back(segment.error().message());
    // A cut between two records shows only in the chain of checksums.
    if (segment && previous && previous->last_crc != segment.value().first_crc) {
      damage.push_back("records are missing in " + previous->name + " at offset " + std::to_string(previous->end));
    }
    previous = segment ? std::optional(segment.value()) : std::nullopt;
  }
  return damage;
}

port::StorageResult<LogEntries::Segment> LogEntries::index_segment(const std::string& name) {
  auto opened = storage::SegmentWindow::open(*files_, name);
  if (!opened) return opened.error();
  storage::SegmentWindow& window = opened.value();
  Segment segment{name};
  Stretches::value_type* open = nullptr;
  while (segment.end < window.written_end()) {
    const auto frame = window.frame_at(segment.end);
    if (!window.status()) return window.status().error();
    if (!frame || (segment.end > 0 && !storage::follows(frame.value(), segment.last_crc))) {
      return port::StorageError{name + " is damaged at offset " + std::to_string(segment.end)};
    }
    if (segment.end == 0) segment.first_crc = frame.value().crc;
    const bool is_entry = frame.value().type == storage::RecordType::entry;
    const auto entry = is_entry ? storage::decode_entry(frame.value().data) : std::nullopt;
    if (entry && stretch_of(entry->index, entry->term) == nullptr) {
      const bool continues = open != nullptr && open->first.first == entry->term &&
                             open->second.last.next() == entry->index && open->second.size < stretch_bytes_max;
      if (!continues)
        open = &*stretches_.insert({{entry->term, entry->index}, {name, segment.end, segment.last_crc}}).first;
      open->second.last = entry->index;
      open->second.size = segment.end + frame.value().size - open->second.offset;
    }
    segment.last_crc = frame.value().crc;
    segment.end += frame.value().size;
  }
  return segment;
}

const LogEntries::Stretch* LogEntries::stretch_of(LogIndex index, Term term) const {
  auto found = stretches_.upper_bound({term, index});
  if (found == stretches_.begin()) return nullptr;
  --found;
  return found->first.first == term && found->second.last >= index ? &found->second : nullptr;
}

port::StorageResult<LogEntries::Loaded> LogEntries::load(const Stretch& stretch) const {
  // A running member may have linked the segment since, and removed its first name.
  const std::string link = stretch.segment + std::string(log_link_suffix);
  const auto file = files_->open(!files_->exists(stretch.segment) && files_->exists(link) ? link : stretch.segment,
                                 port::OpenMode::read);
  if (!file) return file.error();
  std::string bytes(stretch.size, '\0');
  if (const auto got = file.value()->read_at(stretch.offset, bytes); !got) return got.error();
  Loaded loaded{&stretch};
  std::uint32_t crc = stretch.crc_before;
  for (BytesView rest = bytes; !rest.empty();) {
    const auto frame = storage::decode_frame(rest);
    if (!frame || !storage::follows(frame.value(), crc)) return port::StorageError{stretch.segment + " has changed"};
    crc = frame.value().crc;
    rest.remove_prefix(frame.value().size);
    if (frame.value().type != storage::RecordType::entry) continue;
    if (auto entry = storage::decode_entry(frame.value().data))
      loaded.entries[{entry->term, entry->index}] = entry->data;
  }
  return loaded;
}

Result<Bytes, std::string> LogEntries::find(LogIndex index, Term term) const {
  const auto lack = [&] {
    return "the log lacks entry " + std::to_string(index.value()) + " of term " + std::to_string(term.value());
  };
  const Stretch* const stretch = stretch_of(index, term);
  if (stretch == nullptr) return lack();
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
