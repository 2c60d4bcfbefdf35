#include "archive/shelf.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <tuple>
#include <utility>

#include "storage/disk_reserve.h"

namespace metastore::archive {

using port::StorageResult;
using port::StorageStatus;

namespace {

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
  return std::tie(a.series, a.data_id, a.last, a.kind, a.first, a.unix_seconds, a.bytes) <
         std::tie(b.series, b.data_id, b.last, b.kind, b.first, b.unix_seconds, b.bytes);
}

std::pair<std::uint64_t, DataId> series_key(const FileName& name) { return {name.series, name.data_id}; }

bool is_base(const FileName& name) { return name.kind == FileKind::base; }

}  // namespace

Shelf::Shelf(port::Directory& directory, Owner owner, const Options& options)
    : directory_(directory), owner_(std::move(owner)), member_(harmless(owner_.name)), options_(options) {}

StorageStatus Shelf::tidy(WallTime now, bool compares) {
  now_ = now;
  compares = compares || files_ == nullptr || (!names_.empty() && !files_->exists(names_.back().text()));
  TRY(compares ? compare() : Done{});
  return make_room(0);
}

void Shelf::close() {
  base_.reset();
  files_ = nullptr;
}

StorageStatus Shelf::compare() {
  // An open directory would stay in use after a mount has hidden it.
  port::Files* const files = TRY(directory_.open());
  files_ = files;
  const bool had_lock = std::exchange(has_lock_, directory_.lock(member_ + ".lock"));
  if (had_lock && !has_lock_) {
    findings_.warnings.push_back({LogLevel::warn,
                                  "another process archives under this name; pruning nothing. Change --archive-dir",
                                  {{"name", member_}}});
  }
  if (part_prefix_.empty()) part_prefix_ = has_lock_ ? member_ : member_ + "-" + std::to_string(owner_.data_id.value());
  const auto listed = TRY(files_->list(""));
  std::deque<FileName> present;
  for (const std::string& text : listed) {
    const bool is_part = (text == part_name(FileKind::base) && !base_) || text == part_name(FileKind::entries);
    TRY(is_part ? files_->remove(text) : Done{});
    const std::optional<FileName> name = FileName::parse(text);
    if (name && name->member == member_) present.push_back(*name);
  }
  // No two files of a member have the same numbers: a total order.
  std::ranges::sort(present, is_before);
  std::vector<FileName> vanished;
  std::ranges::set_difference(names_, present, std::back_inserter(vanished), is_before);
  if (!vanished.empty()) {
    ++findings_.gaps;
    findings_.have_files_vanished = true;
    findings_.warnings.push_back({LogLevel::warn,
                                  "files of the archive have vanished, or a mount hides them",
                                  {{"files", std::uint64_t{vanished.size()}}, {"first", vanished.front().text()}}});
  } else if (series_ == 0 && present.empty() && owner_.has_run) {
    ++findings_.gaps;
    findings_.warnings.push_back(
        {LogLevel::warn, "the archive has no earlier files of this member; unless it is new, check its mount", {}});
  }
  const bool is_known_directory = vanished.size() < names_.size();
  if (!is_known_directory) choose_series(present);
  adopt(std::move(present), is_known_directory);
  return Done{};
}

void Shelf::choose_series(const std::deque<FileName>& present) {
  series_ = std::max(has_written_ ? series_ : 0, present.empty() ? 0 : present.back().series) + 1;
  if (present.empty() || present.back().data_id != owner_.data_id) return;
  if (owner_.is_forced || has_written_ || !has_lock_) return;
  // A new series is also right if this file is damaged.
  const auto newest = FileReader::open(*files_, present.back().text(), "");
  if (!newest) return;
  const Stamp& end = newest.value().head().last;
  if (end.index > owner_.last_index || end.term > owner_.last_term) return;
  series_ = present.back().series;
  found_ = end.index;
}

void Shelf::adopt(std::deque<FileName> present, bool is_known_directory) {
  for (const FileName& name : present) {
    if (is_of_this_series(name)) continue;
    // An operator may have put earlier files of this member back.
    const bool is_new = is_known_directory && (name.data_id != owner_.data_id || name.series > series_) &&
                        !std::ranges::binary_search(names_, name, is_before);
    if ((is_new || !has_lock_) && foreign_.insert(series_key(name)).second && has_lock_) {
      findings_.warnings.push_back({LogLevel::warn,
                                    "files of another member with this name have appeared in the archive; keeping them",
                                    {{"first", name.text()}}});
    }
  }
  std::erase_if(present,
                [&](const FileName& name) { return !is_of_this_series(name) && foreign_.contains(series_key(name)); });
  names_ = std::move(present);
  bytes_ = 0;
  for (const FileName& name : names_) bytes_ += name.bytes;
}

bool Shelf::is_of_this_series(const FileName& name) const {
  return name.series == series_ && name.data_id == owner_.data_id;
}

std::optional<Shelf::Chain> Shelf::newest_chain() const {
  const auto base = std::find_if(names_.rbegin(), names_.rend(), is_base);
  if (base == names_.rend()) return std::nullopt;
  const auto end = static_cast<std::size_t>(names_.rend() - base);
  Chain chain{end - 1, end};
  for (std::size_t i = end; i < names_.size() && series_key(names_[i]) == series_key(*base); ++i) {
    if (names_[i].first <= names_[chain.end - 1].last) chain.end = i + 1;
  }
  return chain;
}

Stock Shelf::stock() const {
  Stock stock{.bytes = bytes_, .budget_bytes = budget_bytes_, .found = found_, .is_name_in_use = !has_lock_};
  std::optional<LogIndex> from;
  for (auto name = names_.rbegin(); name != names_.rend() && is_of_this_series(*name); ++name) {
    if (is_base(*name)) continue;
    if (from && name->last < *from) break;
    from = std::min(from.value_or(name->first), name->first);
  }
  stock.unbroken_from = from.value_or(LogIndex());
  const std::optional<Chain> chain = newest_chain();
  if (!chain) return stock;
  // Names have whole seconds.
  stock.oldest_unix_seconds = std::ranges::find_if(names_, is_base)->unix_seconds + 1;
  std::size_t newest = chain->base;
  for (std::size_t i = chain->base; i < chain->end; ++i) {
    const FileName& name = names_[i];
    if (name.first < name.last) newest = i;
    if (i == newest || name.kind == FileKind::mark) stock.newest_unix_seconds = name.unix_seconds;
    if (i > chain->base) stock.bytes_since_base += name.bytes;
  }
  if (!is_of_this_series(names_[chain->base])) return stock;
  stock.restorable = names_[newest];
  if (chain->end == names_.size()) stock.base = names_[chain->base];
  return stock;
}

std::size_t Shelf::count_expired() const {
  // A running member writes a file every minute. A longer distance is a stop or a step of the clock, and counts as no
  // time. So a wrong clock expires nothing. The names have whole seconds, so each unbroken run of files may seem
  // almost a second too long. Each longer distance therefore lowers the age by one second.
  const std::int64_t distance_max = (options_.mark_interval() * 2 + options_.interval).milliseconds() / 1'000 + 1;
  const std::int64_t retention = (options_.retention.milliseconds() + 999) / 1'000;
  const auto counted = [&](std::uint64_t from, std::uint64_t to) {
    return std::cmp_less_equal(to - from, distance_max) ? static_cast<std::int64_t>(to - from) : -1;
  };
  // A restart archives some entries again, so the files are not in the order of their times. Each second counts once.
  std::set<std::uint64_t> times{static_cast<std::uint64_t>(now_.unix_nanoseconds / second_nanoseconds)};
  std::int64_t age = 0;
  for (std::size_t i = names_.size(); i-- > 0;) {
    const auto [time, is_new] = times.insert(names_[i].unix_seconds);
    if (!is_new) continue;
    const std::uint64_t earlier = time == times.begin() ? *time : *std::prev(time);
    const std::uint64_t later = std::next(time) == times.end() ? *time : *std::next(time);
    age += counted(earlier, *time) + counted(*time, later);
    if (earlier < *time && *time < later) age -= counted(earlier, later);
    if (age > retention) return i + 1;
  }
  return 0;
}

StorageStatus Shelf::make_room(std::uint64_t bytes) {
  const std::uint64_t free = TRY(files_->free_bytes(""));
  const std::uint64_t part_bytes = base_ ? base_->bytes() : 0;
  const std::uint64_t room = storage::disk_share(free, bytes_ + part_bytes);
  // XFS frees removed files late, and btrfs reports no free space at all while it lacks room for metadata. Each pruning
  // would then seem to have failed, and cause the next one. So the room that it has counted on holds for a while.
  if (now_ >= expected_until_ && free > 0) expected_room_ = 0;
  const std::uint64_t expected = std::max(room, expected_room_);
  budget_bytes_ = std::min(options_.bytes_max, expected);
  const std::uint64_t before = bytes_;
  TRY(has_lock_ ? prune(part_bytes + bytes, expected) : Done{});
  if (bytes_ < before && before + part_bytes + bytes > expected) {
    expected_room_ = expected;
    expected_until_ = {now_.unix_nanoseconds + Duration::seconds(30).nanoseconds()};
  }
  if (bytes == 0 || bytes_ + part_bytes + bytes <= room) return Done{};
  return port::StorageError{"its disk is nearly full: an archive leaves 256 MiB, and takes at most half of the rest"};
}

StorageStatus Shelf::prune(std::uint64_t bytes, std::uint64_t room) {
  // A base goes with its entries, once the next base is old enough to take its place.
  std::size_t expired = count_expired();
  bool is_for_disk = false;
  while (!names_.empty()) {
    const auto next =
        static_cast<std::size_t>(std::find_if(names_.begin() + 1, names_.end(), is_base) - names_.begin());
    const bool is_early = is_base(names_.front()) && next >= expired;
    if (next == names_.size() || (is_early && bytes_ + bytes <= budget_bytes_)) break;
    if (is_early && bytes_ + bytes > room && !std::exchange(is_for_disk, true)) {
      ++findings_.gaps;
      findings_.warnings.push_back(
          {LogLevel::warn, "pruning the archive within its retention, because its disk is nearly full", {}});
    } else if (is_early && !is_for_disk && !std::exchange(has_warned_of_size_, true)) {
      findings_.warnings.push_back(
          {LogLevel::warn, "pruning the archive within its retention, for --archive-size", {}});
    }
    TRY(remove(0, next));
    expired -= std::min(expired, next);
  }
  // A quiet store keeps its base, but not its marks. The last expired file shows the age of those before it.
  for (std::size_t i = expired - std::min<std::size_t>(expired, 1); i-- > 0;) {
    TRY(names_[i].kind == FileKind::mark ? remove(i, i + 1) : Done{});
  }
  // Entries after a gap have no base.
  const std::size_t loose = newest_chain().value_or(Chain()).end;
  while (bytes_ + bytes > budget_bytes_ && loose + 1 < names_.size()) {
    if (base_ && is_of_this_series(names_[loose]) && names_[loose].last >= base_->head().last.index) break;
    TRY(remove(loose, loose + 1));
  }
  return Done{};
}

StorageStatus Shelf::remove(std::size_t begin, std::size_t end) {
  StorageStatus status = Done{};
  std::size_t removed = begin;
  for (; removed < end && status; ++removed) {
    const std::string name = names_[removed].text();
    if (files_->exists(name)) status = files_->remove(name);
    if (!status && files_->exists(name)) break;
    // A power cut may bring removed files back. Without their base, the next pruning takes them at once.
    if (status && is_base(names_[removed])) status = files_->sync_directory("");
    bytes_ -= names_[removed].bytes;
  }
  names_.erase(names_.begin() + static_cast<std::ptrdiff_t>(begin),
               names_.begin() + static_cast<std::ptrdiff_t>(removed));
  return status;
}

std::string Shelf::part_name(FileKind kind) const {
  return part_prefix_ + (kind == FileKind::base ? ".base.part" : ".entries.part");
}

StorageStatus Shelf::publish(FileWriter& file) {
  TRY(file.finish());
  const FileHead& head = file.head();
  const auto seconds = static_cast<std::uint64_t>(head.last.time.unix_nanoseconds / second_nanoseconds);
  FileName name{member_, series_, owner_.data_id, head.first.index, head.last.index, seconds, file.bytes(), head.kind};
  // An attempt that has failed, or a former run, may have written the same file. Of two marks, the later one says more.
  const bool is_kept = head.kind != FileKind::mark && files_->exists(name.text());
  StorageStatus status =
      is_kept ? files_->remove(part_name(head.kind)) : files_->rename(part_name(head.kind), name.text());
  if (status) status = files_->sync_directory("");
  TRY(status);
  has_written_ = true;
  if (std::ranges::binary_search(names_, name, is_before)) return Done{};
  bytes_ += name.bytes;
  names_.insert(std::ranges::upper_bound(names_, name, is_before), name);
  return Done{};
}

StorageStatus Shelf::put(const FileHead& head, std::span<const std::string> blocks) {
  std::uint64_t bytes = 1;
  for (const std::string& block : blocks) bytes += block.size();
  TRY(make_room(bytes));
  auto file = TRY(FileWriter::create(*files_, part_name(FileKind::entries), head, options_.compresses));
  for (const std::string& block : blocks) {
    TRY(file.add(block));
  }
  return publish(file);
}

StorageStatus Shelf::begin_base(const FileHead& head) {
  base_.reset();
  base_ = TRY(FileWriter::create(*files_, part_name(FileKind::base), head, options_.compresses));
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
  return files_->exists(part_name(FileKind::base)) ? files_->remove(part_name(FileKind::base)) : Done{};
}

}  // namespace metastore::archive
