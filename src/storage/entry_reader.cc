#include "storage/entry_reader.h"

#include <iterator>
#include <string>
#include <utility>

#include "storage/segment_window.h"

namespace metastore::storage {

void EntryReader::read(const raft::LogRead& read) {
  reads_.push_back(read);
  if (reads_.size() == 1) submit();
}

void EntryReader::submit() {
  extent_ = current_extent_;
  result_ = {reads_.front(), {}, {}};
  worker_.submit(*this);
}

void EntryReader::done() {
  inbox_.post(std::move(result_));
  reads_.pop_front();
  if (!reads_.empty()) submit();
}

EntryReader::Place EntryReader::place_before(LogIndex index) {
  Place place{extent_.segments.front().sequence};
  while (!places_.empty() && places_.begin()->second.sequence < place.sequence) places_.erase(places_.begin());
  // An entry that has replaced another one may lie in a later segment than the names suggest, but in no earlier one.
  for (const Segment& segment : extent_.segments) {
    if (segment.first_index <= index) place.sequence = segment.sequence;
  }
  const auto later = places_.upper_bound(index);
  const bool is_known = later != places_.begin() && std::prev(later)->second.sequence >= place.sequence;
  return is_known ? std::prev(later)->second : place;
}

void EntryReader::run() {
  Place place = place_before(result_.read.first);
  port::StorageStatus status = Done{};
  for (const Segment& segment : extent_.segments) {
    if (segment.sequence < place.sequence) continue;
    status = read_segment(segment, place);
    if (!status) break;
    if (next_index() > result_.read.last) {
      places_[next_index()] = place;
      return;
    }
    place = {segment.sequence + 1};
  }
  result_.entries.clear();
  result_.failure = status ? "their segment was removed, because the disk is nearly full" : status.error().message();
}

port::StorageStatus EntryReader::read_segment(const Segment& segment, Place& place) {
  const std::string path = path_in(wal_directory, file_name(segment));
  SegmentWindow window =
      TRY(SegmentWindow::open(files_, path, false, segment == extent_.segments.back() ? extent_.end : UINT64_MAX));
  while (place.offset < window.written_end() && next_index() <= result_.read.last) {
    const Result<Frame, Damage> frame = window.frame_at(place.offset);
    if (!window.status()) return window.status();
    if (!frame || (place.offset > 0 && !follows(frame.value(), place.crc)))
      return port::StorageError{path + " is damaged at offset " + std::to_string(place.offset)};
    place.offset += frame.value().size;
    place.crc = frame.value().crc;
    auto entry = frame.value().type == RecordType::entry ? decode_entry(frame.value().data) : std::nullopt;
    if (entry && entry->index == next_index() && entry->term == result_.read.term)
      result_.entries.push_back(*std::move(entry));
  }
  return Done{};
}

}  // namespace metastore::storage
