#include "archive/shelf.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace metastore::archive {

using port::StorageResult;
using port::StorageStatus;

namespace {

/// What stays free on the disk: four log segments, as for the flight recorder.
constexpr std::uint64_t disk_reserve_bytes = 256 << 20;
/// With the numbers, a file's name must fit into 255 bytes.
constexpr std::size_t member_bytes_max = 128;
constexpr std::int64_t second_nanoseconds = 1'000'000'000;

/// A member's name as a part of a file's name, on every file system and bucket.
std::string harmless(std::string name) {
  const auto is_odd = [](char c) {
    return !(c >= 'a' && c <= 'z') && !(c >= 'A' && c <= 'Z') && !(c >= '0' && c <= '9') && c != '-';
  };
  std::ranges::replace_if(name, is_odd, '_');
  return name.substr(0, member_bytes_max);
}

bool is_before(const FileName& a, const FileName& b) {
  return std::tie(a.series, a.last, a.kind, a.first, a.unix_seconds) <
         std::tie(b.series, b.last, b.kind, b.first, b.unix_seconds);
}

bool is_base(const FileName& name) { return name.kind == FileKind::base; }

}  // namespace

Shelf::Shelf(port::Directory& directory, Owner owner, const Options& options)
    : directory_(directory), owner_(std::move(owner)), member_(harmless(owner_.name)), options_(options) {}

StorageStatus Shelf::tidy(WallTime now) {
  now_ = now;
  // The directory may have been removed, or a mount may hide it.
  const std::optional<Chain> chain = newest_chain();
  if (files_ != nullptr && !base_ && chain && !files_->exists(names_[chain->base].text())) close();
  if (const StorageStatus status = files_ == nullptr ? open() : Done{}; !status) return status;
  return make_room(0);
}

void Shelf::close() {
  base_.reset();
  files_ = nullptr;
}

StorageStatus Shelf::open() {
  const StorageResult<port::Files*> files = directory_.open();
  if (!files) return files.error();
  files_ = files.value();
  const auto listed = files_->list("");
  if (!listed) return listed.error();
  names_.clear();
  bytes_ = 0;
  for (const std::string& text : listed.value()) {
    const bool is_part = text == part_name(FileKind::base) || text == part_name(FileKind::entries);
    if (const StorageStatus status = is_part ? files_->remove(text) : Done{}; !status) return status;
    const std::optional<FileName> name = FileName::parse(text);
    if (name && name->member == member_) bytes_ += names_.emplace_back(*name).bytes;
  }
  // No two files of a member have the same numbers: a total order.
  std::ranges::sort(names_, is_before);
  if (series_ == 0) choose_series();
  return Done{};
}

void Shelf::choose_series() {
  series_ = names_.empty() ? 1 : names_.back().series + 1;
  if (names_.empty() || owner_.is_forced || names_.back().data_id != owner_.data_id) return;
  // A new series is also right if this file is damaged.
  const auto newest = FileReader::open(*files_, names_.back().text(), "");
  if (!newest) return;
  const Stamp& end = newest.value().head().last;
  if (end.index > owner_.last_index || end.term > owner_.last_term) return;
  series_ = names_.back().series;
  found_ = end.index;
}

std::optional<Shelf::Chain> Shelf::newest_chain() const {
  const auto base = std::find_if(names_.rbegin(), names_.rend(), is_base);
  if (base == names_.rend()) return std::nullopt;
  const auto end = static_cast<std::size_t>(names_.rend() - base);
  Chain chain{end - 1, end};
  for (std::size_t i = end; i < names_.size() && names_[i].series == base->series; ++i) {
    if (names_[i].first <= names_[chain.end - 1].last) chain.end = i + 1;
  }
  return chain;
}

Stock Shelf::stock() const {
  Stock stock{.bytes = bytes_, .budget_bytes = budget_bytes_, .found = found_};
  std::optional<LogIndex> from;
  for (auto name = names_.rbegin(); name != names_.rend() && name->series == series_; ++name) {
    if (is_base(*name)) continue;
    if (from && name->last < *from) break;
    from = std::min(from.value_or(name->first), name->first);
  }
  stock.unbroken_from = from.value_or(LogIndex());
  const std::optional<Chain> chain = newest_chain();
  if (!chain || names_[chain->base].series != series_) return stock;
  stock.restorable = names_[chain->end - 1];
  if (chain->end == names_.size()) stock.base = names_[chain->base];
  for (std::size_t i = chain->base + 1; i < chain->end; ++i) stock.bytes_since_base += names_[i].bytes;
  return stock;
}

StorageStatus Shelf::make_room(std::uint64_t bytes) {
  const StorageResult<std::uint64_t> free = files_->free_bytes("");
  if (!free) return free.error();
  const std::uint64_t part_bytes = base_ ? base_->bytes() : 0;
  const std::uint64_t usable = std::min<std::uint64_t>(free.value(), INT64_MAX) + bytes_ + part_bytes;
  const std::uint64_t room = (usable - std::min(usable, disk_reserve_bytes)) / 2;
  budget_bytes_ = std::min(options_.bytes_max, room);
  const auto needed = [&] { return bytes_ + part_bytes + bytes; };

  // A base goes with its entries, once the next base is old enough to take its place.
  const std::int64_t kept_since = (now_.unix_nanoseconds - options_.retention.nanoseconds()) / second_nanoseconds;
  while (!names_.empty()) {
    const auto next = std::find_if(names_.begin() + 1, names_.end(), is_base);
    if (next == names_.end()) break;
    const bool is_old = std::cmp_less(next->unix_seconds, kept_since);
    if (is_base(names_.front()) && !is_old && needed() <= budget_bytes_) break;
    if (const auto status = remove(0, static_cast<std::size_t>(next - names_.begin())); !status) return status;
  }
  // Entries behind a gap have no base.
  const std::size_t loose = newest_chain().value_or(Chain()).end;
  while (needed() > budget_bytes_ && loose + 1 < names_.size()) {
    if (base_ && names_[loose].series == series_ && names_[loose].last >= base_->head().last.index) break;
    if (const StorageStatus status = remove(loose, loose + 1); !status) return status;
  }
  if (bytes == 0 || needed() <= room) return Done{};
  return port::StorageError{"its disk is nearly full: an archive leaves 256 MiB, and takes at most half of the rest"};
}

StorageStatus Shelf::remove(std::size_t begin, std::size_t end) {
  for (std::size_t i = begin; i < end; ++i) {
    const std::string name = names_[i].text();
    if (const StorageStatus status = files_->exists(name) ? files_->remove(name) : Done{}; !status) return status;
    bytes_ -= names_[i].bytes;
  }
  names_.erase(names_.begin() + static_cast<std::ptrdiff_t>(begin), names_.begin() + static_cast<std::ptrdiff_t>(end));
  return Done{};
}

std::string Shelf::part_name(FileKind kind) const {
  return member_ + (kind == FileKind::base ? ".base.part" : ".entries.part");
}

StorageStatus Shelf::publish(FileWriter& file) {
  if (const StorageStatus status = file.finish(); !status) return status;
  const Head& head = file.head();
  const auto seconds = static_cast<std::uint64_t>(head.last.time.unix_nanoseconds / second_nanoseconds);
  FileName name{member_, series_, owner_.data_id, head.first.index, head.last.index, seconds, file.bytes(), head.kind};
  // An attempt that has failed, or a former run, may have written the same file.
  const bool is_new = !files_->exists(name.text());
  StorageStatus status =
      is_new ? files_->rename(part_name(head.kind), name.text()) : files_->remove(part_name(head.kind));
  if (status) status = files_->sync_directory("");
  if (!status || !is_new) return status;
  bytes_ += name.bytes;
  names_.insert(std::ranges::upper_bound(names_, name, is_before), name);
  return Done{};
}

StorageStatus Shelf::put_entries(const Head& head, std::span<const std::string> blocks) {
  std::uint64_t bytes = 1;
  for (const std::string& block : blocks) bytes += block.size();
  if (const StorageStatus status = make_room(bytes); !status) return status;
  auto file = FileWriter::create(*files_, part_name(FileKind::entries), head, options_.compresses);
  if (!file) return file.error();
  for (const std::string& block : blocks) {
    if (const StorageStatus status = file.value().add(block); !status) return status;
  }
  return publish(file.value());
}

StorageStatus Shelf::begin_base(const Head& head) {
  base_.reset();
  auto file = FileWriter::create(*files_, part_name(FileKind::base), head, options_.compresses);
  if (!file) return file.error();
  base_ = std::move(file).value();
  return Done{};
}

StorageStatus Shelf::add_to_base(BytesView rows) {
  const StorageStatus status = make_room(rows.size());
  return status ? base_->add(rows) : status;
}

StorageStatus Shelf::end_base() {
  const StorageStatus status = publish(*base_);
  base_.reset();
  return status ? make_room(0) : status;
}

StorageStatus Shelf::drop_base() {
  if (!base_) return Done{};
  base_.reset();
  return files_->remove(part_name(FileKind::base));
}

}  // namespace metastore::archive
