#include "recorder/ring.h"

#include <algorithm>

namespace metastore::recorder {
namespace {

constexpr std::string_view new_base_name = "base.partial";
/// An empty file, whose number is the last entry of the latest purge.
constexpr std::string_view purge_suffix = ".purged";

std::string segment_path(const storage::Segment& segment) {
  return storage::path_in(storage::wal_directory, storage::file_name(segment));
}

std::string link_path(const storage::Segment& segment) { return segment_path(segment).append(log_link_suffix); }

/// Sets `bytes` to the size of the file, and corrects `total`.
port::StorageStatus measure(port::Files& files, std::string_view path, std::uint64_t& bytes, std::uint64_t& total) {
  const auto file = TRY(files.open(path, port::OpenMode::read));
  const auto size = TRY(file->size());
  total += size - std::exchange(bytes, size);
  return Done{};
}

}  // namespace

port::StorageStatus Ring::open(DataId data_id) {
  const auto names = TRY(files_.list(""));
  for (const std::string& name : names) {
    const auto number = number_in(name, turns_suffix);
    if (!number) continue;
    const port::StorageResult<TraceHead> head = read_head(files_, *number);
    const bool is_useful = bytes_max_ > 0 && head && head.value().data_id == data_id;
    if (is_useful) held_.push_back({*number, head.value()});
    TRY(is_useful ? measure(files_, name, held_.back().bytes, bytes_) : files_.remove(name));
  }
  TRY(find_bases(names));
  TRY(find_purge(names));
  TRY(find_links());
  return remove_links();
}

port::StorageStatus Ring::find_purge(const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    const auto last = number_in(name, purge_suffix);
    if (last && !held_.empty()) purged_ = LogIndex(*last);
    TRY(last && held_.empty() ? files_.remove(name) : Done{});
  }
  return Done{};
}

port::StorageStatus Ring::mark_purge(LogIndex last) {
  const std::string former = numbered_name(std::exchange(purged_, last).value(), purge_suffix);
  const std::string name = numbered_name(last.value(), purge_suffix);
  if (last == LogIndex() || files_.exists(name)) return Done{};
  if (files_.exists(former)) return files_.rename(former, name);
  const auto file = files_.open(name, port::OpenMode::create);
  return file ? port::StorageStatus(Done{}) : file.error();
}

port::StorageStatus Ring::purge(LogIndex last, Wanted wanted) {
  // The files must go even if the disk has no room for the mark.
  for (const port::StorageStatus& status :
       {mark_purge(last), keep_up(false, wanted), files_.sync_directory(""),
        data_.sync_directory(storage::wal_directory), data_.sync_directory(storage::engine_directory)}) {
    TRY(status);
  }
  return Done{};
}

LogIndex Ring::purged_until() const {
  LogIndex until;
  for (auto link = links_.begin(); link != links_.end() && link->first < first_live_segment_;) {
    if (link->second.segment.first_index > purged_ || ++link == links_.end()) break;
    until = link->second.segment.first_index;
  }
  return purged_ == LogIndex() ? LogIndex() : until;
}

port::StorageStatus Ring::find_bases(const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    const auto files = files_of_base(name);
    if (!files && name != new_base_name) continue;
    const bool is_useful = files && std::ranges::contains(held_, files->last, &Held::number);
    TRY(is_useful ? measure(files_, name, bases_[*files], bytes_) : files_.remove(name));
  }
  return Done{};
}

port::StorageStatus Ring::find_links() {
  const auto names = TRY(data_.list(storage::wal_directory));
  for (const std::string_view name : names) {
    if (!name.ends_with(log_link_suffix)) continue;
    const auto segment = storage::parse_segment_name(name.substr(0, name.size() - log_link_suffix.size()));
    if (!segment) continue;
    Link& link = links_[segment->sequence] = {*segment};
    TRY(measure(data_, link_path(*segment), link.bytes, bytes_));
  }
  return Done{};
}

port::StorageStatus Ring::begin_file(std::uint64_t number, const TraceHead& head) {
  writer_.reset();
  writer_ = TRY(FileWriter::create(files_, numbered_name(number, turns_suffix)));
  held_.push_back({number, head});
  return append(head_block(head));
}

/// A block may borrow from the reserve, because keep_up() follows it.
port::StorageStatus Ring::check_room(const Block& block) {
  const std::uint64_t free = TRY(files_.free_bytes(""));
  if (!storage::can_borrow(free, block.size())) return port::StorageError{"the disk is nearly full"};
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

port::StorageStatus Ring::append_to_base(FileRange files, const Block& rows, bool is_last) {
  const port::StorageStatus status = write_base(files, rows, is_last);
  const port::StorageStatus removed = status ? Done{} : discard_base();
  return removed ? status : removed;
}

port::StorageStatus Ring::write_base(FileRange files, const Block& rows, bool is_last) {
  if (held_.empty() || held_.front().number > files.last) return port::StorageError{"the ring has wrapped meanwhile"};
  if (!new_base_) {
    new_base_ = TRY(FileWriter::create(files_, new_base_name));
  }
  const std::uint64_t before = new_base_->size();
  port::StorageStatus status = fit_to_disk();
  if (status && before + rows.size() > base_bytes_max(bytes_max_))
    return port::StorageError{std::string(base_too_large)};
  if (status) status = check_room(rows);
  if (status) status = new_base_->append(rows);
  if (status && is_last) status = new_base_->append({BlockKind::note});
  bytes_ += new_base_->size() - before;
  if (!status || !is_last) return status;
  // The erases that follow are durable, so the base must be.
  status = new_base_->sync();
  if (status) status = files_.rename(new_base_name, base_name(files));
  TRY(status);
  bases_[files] = std::exchange(new_base_, std::nullopt)->size();
  return files_.sync_directory("");
}

port::StorageStatus Ring::discard_base() {
  if (new_base_) bytes_ -= std::exchange(new_base_, std::nullopt)->size();
  return files_.exists(new_base_name) ? files_.remove(new_base_name) : Done{};
}

port::StorageStatus Ring::remove_oldest() {
  const std::uint64_t number = held_.front().number;
  bytes_ -= held_.front().bytes;
  held_.pop_front();
  if (held_.empty()) writer_.reset();
  TRY(files_.remove(numbered_name(number, turns_suffix)));
  while (!bases_.empty() && bases_.begin()->first.last <= number) {
    const auto base = bases_.extract(bases_.begin());
    bytes_ -= base.mapped();
    TRY(files_.remove(base_name(base.key())));
  }
  const port::StorageStatus status = remove_links();
  return status ? measure_engine_links() : status;
}

port::StorageStatus Ring::keep_up(bool has_log_grown, Wanted wanted) {
  // The log removes a segment some time after its last write.
  const bool has_purged_link =
      purged_ != LogIndex() && !links_.empty() && links_.begin()->second.segment.first_index <= purged_;
  port::StorageStatus first = has_log_grown || has_purged_link ? link_segments() : Done{};
  // Whatever fails here, the ring must still shrink.
  for (const port::StorageStatus& status : {measure_engine_links(), fit_to_disk()}) {
    if (first) first = status;
  }
  while (!held_.empty()) {
    const std::uint64_t oldest = held_.front().number;
    // The newest anchor is usable only once its checkpoint is durable, so the one before it stays if it can.
    const bool stays = needs_anchor() ? held_.size() == 1 : held_.size() <= 2 || oldest == wanted.last_loadable;
    const bool is_excess = bytes_max_ == 0 || ((bytes_ > bytes_max_ || oldest < wanted.first_loadable) && !stays);
    const bool is_purged = held_.size() > 1 && purged_until() != LogIndex();
    if (!is_excess && !is_purged && oldest >= wanted.first_retained) return first;
    TRY(remove_oldest());
  }
  next_segment_ = 0;
  return first ? remove_links() : first;
}

port::StorageStatus Ring::measure_engine_links() {
  const auto names = TRY(data_.list(storage::engine_directory));
  std::uint64_t total = 0;
  for (const std::string& name : names) {
    if (!number_in(name, engine_link_suffix)) continue;
    std::uint64_t bytes = 0;
    TRY(measure(data_, storage::path_in(storage::engine_directory, name), bytes, total));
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
  const auto names = TRY(data_.list(storage::wal_directory));
  const std::uint64_t first_new = next_segment_;
  first_live_segment_ = UINT64_MAX;
  for (const std::string& name : names) {
    const auto segment = storage::parse_segment_name(name);
    if (segment) first_live_segment_ = std::min(first_live_segment_, segment->sequence);
    if (!segment || segment->sequence < first_new) continue;
    next_segment_ = segment->sequence + 1;
    // In a copied directory, the link of an earlier run is a file of its own.
    const std::string path = link_path(*segment);
    TRY(data_.exists(path) ? data_.remove(path) : Done{});
    TRY(data_.link(segment_path(*segment), path));
    links_[segment->sequence].segment = *segment;
  }
  for (auto& [sequence, link] : links_) {
    if (sequence + 1 < first_new) continue;
    TRY(measure(data_, link_path(link.segment), link.bytes, bytes_));
  }
  return next_segment_ == first_new ? Done{} : remove_links();
}

port::StorageStatus Ring::remove_links() {
  const auto is_first_needed = [this] {
    return std::ranges::any_of(held_, [this](const Held& file) {
      return links_.size() == 1 || file.head.first_entry <= std::next(links_.begin())->second.segment.first_index;
    });
  };
  while (!links_.empty() && !is_first_needed()) {
    const Link link = links_.extract(links_.begin()).mapped();
    bytes_ -= link.bytes;
    TRY(data_.remove(link_path(link.segment)));
  }
  const auto names = TRY(data_.list(storage::engine_directory));
  for (const std::string& name : names) {
    const auto number = number_in(name, engine_link_suffix);
    const bool is_needed = number && !held_.empty() && *number >= held_.front().number;
    if (is_needed) last_engine_link_ = *number;
    if (!number || is_needed) continue;
    TRY(data_.remove(storage::path_in(storage::engine_directory, name)));
  }
  return Done{};
}

}  // namespace metastore::recorder
