#include "recorder/ring.h"

#include <algorithm>

namespace metastore::recorder {
namespace {

std::string segment_path(const storage::Segment& segment) {
  return storage::path_in(storage::wal_directory, storage::file_name(segment));
}

std::string link_path(const storage::Segment& segment) { return segment_path(segment).append(log_link_suffix); }

/// Sets `bytes` to the size of the file, and corrects `total`.
port::StorageStatus measure(port::Files& files, std::string_view path, std::uint64_t& bytes, std::uint64_t& total) {
  const auto file = files.open(path, port::OpenMode::read);
  if (!file) return file.error();
  const auto size = file.value()->size();
  if (!size) return size.error();
  total += size.value() - std::exchange(bytes, size.value());
  return Done{};
}

}  // namespace

port::StorageStatus Ring::open(DataId data_id) {
  const auto names = files_.list("");
  if (!names) return names.error();
  for (const std::string& name : names.value()) {
    const auto number = number_in(name, turns_suffix);
    if (!number) continue;
    auto reader = FileReader::open(files_, name);
    const port::StorageResult<TraceHead> head = reader ? reader.value().next_head() : reader.error();
    const bool is_useful = bytes_max_ > 0 && head && head.value().data_id == data_id;
    if (is_useful) held_.push_back({*number, head.value().first_entry, head.value().compacted});
    const auto status = is_useful ? measure(files_, name, held_.back().bytes, bytes_) : files_.remove(name);
    if (!status) return status;
  }
  if (const auto status = find_links(); !status) return status;
  return remove_links();
}

port::StorageStatus Ring::find_links() {
  const auto names = data_.list(storage::wal_directory);
  if (!names) return names.error();
  for (const std::string_view name : names.value()) {
    if (!name.ends_with(log_link_suffix)) continue;
    const auto segment = storage::parse_segment_name(name.substr(0, name.size() - log_link_suffix.size()));
    if (!segment) continue;
    Link& link = links_[segment->sequence] = {*segment};
    if (const auto status = measure(data_, link_path(*segment), link.bytes, bytes_); !status) return status;
  }
  return Done{};
}

port::StorageStatus Ring::begin_file(std::uint64_t number, const TraceHead& head) {
  writer_.reset();
  auto writer = FileWriter::create(files_, numbered_name(number, turns_suffix));
  if (!writer) return writer.error();
  writer_ = std::move(writer).value();
  held_.push_back({number, head.first_entry, head.compacted});
  return append(head_block(head));
}

/// A block may borrow from the reserve, because keep_up() follows it.
port::StorageStatus Ring::check_room(const Block& block) {
  const port::StorageResult<std::uint64_t> free = files_.free_bytes("");
  if (!free) return free.error();
  if (!storage::can_borrow(free.value(), block.size())) return port::StorageError{"the disk is nearly full"};
  return Done{};
}

port::StorageStatus Ring::append(const Block& block) {
  if (!writer_) return Done{};
  port::StorageStatus status = check_room(block);
  if (status) status = writer_->append(block);
  bytes_ += writer_->size() - std::exchange(held_.back().bytes, writer_->size());
  if (status) return status;
  writer_.reset();
  if (block.kind != BlockKind::head && block.kind != BlockKind::anchor) return status;
  // A file without its anchor is of no use.
  const auto removed = files_.remove(numbered_name(held_.back().number, turns_suffix));
  bytes_ -= held_.back().bytes;
  held_.pop_back();
  return removed ? status : removed;
}

port::StorageStatus Ring::keep_up(bool has_log_grown, std::uint64_t erases_bytes) {
  port::StorageStatus first = has_log_grown ? link_segments() : Done{};
  // Whatever fails here, the ring must still shrink.
  for (const port::StorageStatus& status : {measure_engine_links(), fit_to_disk()}) {
    if (first) first = status;
  }
  // The newest anchor is usable only once its checkpoint is durable, so the one before it stays if it can.
  const auto files_kept = [this]() -> std::size_t { return bytes_max_ == 0 ? 0 : needs_anchor() ? 1 : 2; };
  while (bytes_ + erases_bytes > bytes_max_ && held_.size() > files_kept()) {
    const std::string name = numbered_name(held_.front().number, turns_suffix);
    bytes_ -= held_.front().bytes;
    held_.pop_front();
    if (held_.empty()) writer_.reset();
    if (const auto status = files_.remove(name); !status) return status;
    if (const auto status = remove_links(); !status) return status;
    if (const auto status = measure_engine_links(); !status) return status;
  }
  if (bytes_max_ > 0) return first;
  next_segment_ = 0;
  return first ? remove_links() : first;
}

port::StorageStatus Ring::measure_engine_links() {
  const auto names = data_.list(storage::engine_directory);
  if (!names) return names.error();
  std::uint64_t total = 0;
  for (const std::string& name : names.value()) {
    if (!number_in(name, engine_link_suffix)) continue;
    std::uint64_t bytes = 0;
    if (const auto status = measure(data_, storage::path_in(storage::engine_directory, name), bytes, total); !status)
      return status;
  }
  bytes_ += total - std::exchange(engine_bytes_, total);
  return Done{};
}

std::uint64_t Ring::own_bytes() const {
  std::uint64_t bytes = bytes_;
  for (auto link = links_.lower_bound(first_live_segment_); link != links_.end(); ++link) bytes -= link->second.bytes;
  return bytes;
}

port::StorageStatus Ring::fit_to_disk() {
  // The three directories may be on different file systems. The fullest one decides.
  std::uint64_t free_bytes = UINT64_MAX;
  for (const auto& free :
       {files_.free_bytes(""), data_.free_bytes(storage::wal_directory), data_.free_bytes(storage::engine_directory)}) {
    if (!free) return free.error();
    free_bytes = std::min(free_bytes, free.value());
  }
  const std::uint64_t share = storage::disk_share(free_bytes, own_bytes(), spared_bytes_);
  // A much smaller ring would consist of anchors.
  bytes_max_ = share < std::min(wanted_bytes_, spared_bytes_ / 16) ? 0 : std::min(wanted_bytes_, share);
  return Done{};
}

port::StorageStatus Ring::link_segments() {
  const auto names = data_.list(storage::wal_directory);
  if (!names) return names.error();
  const std::uint64_t first_new = next_segment_;
  first_live_segment_ = UINT64_MAX;
  for (const std::string& name : names.value()) {
    const auto segment = storage::parse_segment_name(name);
    if (segment) first_live_segment_ = std::min(first_live_segment_, segment->sequence);
    if (!segment || segment->sequence < first_new) continue;
    next_segment_ = segment->sequence + 1;
    // In a copied directory, the link of an earlier run is a file of its own.
    const std::string path = link_path(*segment);
    if (const auto status = data_.exists(path) ? data_.remove(path) : Done{}; !status) return status;
    if (const auto status = data_.link(segment_path(*segment), path); !status) return status;
    links_[segment->sequence].segment = *segment;
  }
  for (auto& [sequence, link] : links_) {
    if (sequence + 1 < first_new) continue;
    if (const auto status = measure(data_, link_path(link.segment), link.bytes, bytes_); !status) return status;
  }
  return next_segment_ == first_new ? Done{} : remove_links();
}

port::StorageStatus Ring::remove_links() {
  const auto is_first_needed = [this] {
    return std::ranges::any_of(held_, [this](const Held& file) {
      return links_.size() == 1 || file.first_entry <= std::next(links_.begin())->second.segment.first_index;
    });
  };
  while (!links_.empty() && !is_first_needed()) {
    const Link link = links_.extract(links_.begin()).mapped();
    bytes_ -= link.bytes;
    if (const auto status = data_.remove(link_path(link.segment)); !status) return status;
  }
  const auto names = data_.list(storage::engine_directory);
  if (!names) return names.error();
  for (const std::string& name : names.value()) {
    const auto number = number_in(name, engine_link_suffix);
    if (!number || (!held_.empty() && *number >= held_.front().number)) continue;
    if (const auto status = data_.remove(storage::path_in(storage::engine_directory, name)); !status) return status;
  }
  return Done{};
}

}  // namespace metastore::recorder
