#include "recorder/reach.h"

#include <algorithm>

namespace metastore::recorder {
namespace {

/// The log grows by about so many stores between two bases. That bounds the cost of the copies.
constexpr std::uint64_t stores_between_bases = 4;
/// But the ring and the retention have about so many bases, because all files up to the next base leave together.
constexpr int bases_min = 3;

}  // namespace

void Reach::add(File file) {
  files_.push_back(std::move(file));
  recount();
}

void Reach::on_turn(std::uint64_t number, std::uint64_t file_bytes, Duration passed) {
  if (!contains(number)) return;
  files_.back().bytes = file_bytes;
  files_.back().length = files_.back().length + passed;
  replayable_ = replayable_ + passed;
}

void Reach::on_cut(std::uint64_t number, bool has_anchor) {
  if (const auto next = std::ranges::find(files_, number + 1, &File::number); next != files_.end())
    next->head.continues = false;
  if (!has_anchor) std::erase_if(files_, [number](const File& file) { return file.number == number; });
  recount();
}

void Reach::on_removed_before(std::uint64_t number) {
  if (std::erase_if(files_, [number](const File& file) { return file.number < number; }) > 0) recount();
}

void Reach::on_saved(FileRange files) {
  for (File& file : files_) {
    if (file.records == Records::in_engine && files.contains(file.number)) file.records = Records::saved;
  }
}

void Reach::on_erased(Revision compacted) {
  for (File& file : files_) {
    if (file.records == Records::in_engine && file.head.compacted < compacted) file.records = Records::erased;
  }
  recount();
}

void Reach::recount() {
  replayable_ = Duration();
  last_reached_.reset();
  for (const File& file : files_) {
    if (file.records == Records::erased && !(file.head.continues && contains(file.number - 1))) continue;
    replayable_ = replayable_ + file.length;
    last_reached_ = file.number;
  }
}

std::optional<Reach::Due> Reach::due(Revision compacted, std::uint64_t ring_bytes) const {
  std::optional<Due> due;
  const File* start = nullptr;  // The last file with a base from which a replay gets here.
  std::uint64_t bytes = 0;      // Since its anchor.
  for (const File& file : files_) {
    if (!file.head.continues) start = nullptr;
    bytes += file.bytes;
    const bool is_far = start == nullptr || file.is_due ||
                        bytes > std::min(stores_between_bases * file.head.store_bytes, ring_bytes / bases_min) ||
                        file.began + file.length - start->began > retention_ / bases_min;
    const bool gets_base = is_far && file.records == Records::in_engine && file.head.compacted < compacted;
    if (gets_base) due = {due ? due->first : &file, &file};
    if (!gets_base && file.records != Records::saved) continue;
    start = &file;
    bytes = file.bytes;
  }
  return due;
}

std::uint64_t Reach::first_loadable() const {
  const auto found = std::ranges::find_if(files_, [](const File& file) { return file.records != Records::erased; });
  return found == files_.end() ? UINT64_MAX : found->number;
}

std::uint64_t Reach::last_loadable() const {
  for (std::size_t i = files_.size(); i > 1; --i) {
    if (files_[i - 2].records != Records::erased) return files_[i - 2].number;
  }
  return 0;
}

std::uint64_t Reach::last_before(Revision compacted) const {
  std::uint64_t last = 0;
  for (const File& file : files_) {
    if (file.head.compacted < compacted) last = file.number;
  }
  return last;
}

std::uint64_t Reach::first_retained(Instant now) const {
  const auto found = std::ranges::find_if(files_, [&](const File& file) { return now < file.began + retention_; });
  return found == files_.end() ? UINT64_MAX : found->number;
}

}  // namespace metastore::recorder
