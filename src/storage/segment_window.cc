#include "storage/segment_window.h"

#include <algorithm>
#include <utility>

namespace metastore::storage {

port::StorageResult<SegmentWindow> SegmentWindow::open_growing(port::Files& files, std::string_view path) {
  std::unique_ptr<port::File> file = TRY(files.open(path, port::OpenMode::read));
  file->drop_cached_pages();
  const std::uint64_t size = TRY(file->size());
  return SegmentWindow(std::move(file), size, false);
}

port::StorageResult<SegmentWindow> SegmentWindow::open(port::Files& files, std::string_view path, bool salvages,
                                                       std::uint64_t size_max) {
  SegmentWindow whole = TRY(open_growing(files, path));
  SegmentWindow window(std::move(whole.file_), std::min(whole.size_, size_max), salvages);
  for (std::size_t last = BytesView::npos; last == BytesView::npos && window.written_end_ > 0 && window.status_;) {
    const std::uint64_t begin = (window.written_end_ - 1) / window_bytes * window_bytes;
    last = window.view(begin, window_bytes).find_last_not_of('\0');
    window.written_end_ = last == BytesView::npos ? begin : begin + last + 1;
  }
  if (!window.status_) return window.status_.error();
  return window;
}

void SegmentWindow::read(std::uint64_t offset, std::span<char> out) {
  const port::StorageResult<std::size_t> got = file_->read_at(offset, out);
  if (got) return;
  if (!salvages_ || out.size() <= sector_bytes) {
    if (!salvages_) status_ = got.error();
    return std::fill(out.begin(), out.end(), salvages_ ? '\xff' : '\0');
  }
  const std::size_t half = (out.size() / sector_bytes + 1) / 2 * sector_bytes;
  read(offset, out.first(half));
  read(offset + half, out.subspan(half));
}

BytesView SegmentWindow::view(std::uint64_t offset, std::uint64_t bytes) {
  if (offset >= size_) return {};
  bytes = std::min(bytes, size_ - offset);
  if (offset < begin_ || offset + bytes > begin_ + bytes_.size()) {
    begin_ = offset - offset % sector_bytes;
    bytes_.assign(std::min(std::max<std::uint64_t>(offset + bytes, begin_ + window_bytes), size_) - begin_, '\0');
    if (begin_ < written_end_ && status_)
      read(begin_, {bytes_.data(), std::min<std::uint64_t>(bytes_.size(), written_end_ - begin_)});
    show_mended();
  }
  return BytesView(bytes_).substr(offset - begin_, bytes);
}

Result<Frame, Damage> SegmentWindow::frame_at(std::uint64_t offset) {
  const BytesView head = view(offset, frame_head_bytes_max);
  const std::size_t announced = decode_length_word(head).value_or(0);
  // A damaged length word must not make the window grow.
  if (announced > window_bytes && offset + announced < size_ && record_size_in_head(head) != announced)
    return Damage{"a record's length word does not match its head"};
  return decode_frame(view(offset, offset + announced < size_ ? announced + 2 * sizeof(LengthWord) : head.size()));
}

std::optional<std::size_t> SegmentWindow::stated_size_at(std::uint64_t offset, std::uint32_t crc_before) {
  const std::uint64_t stated = record_size_in_head(view(offset, frame_head_bytes_max));
  return stated_record_size(view(offset, frame_head_bytes_max + (stated < size_ ? stated : 0)), crc_before);
}

void SegmentWindow::mend(std::uint64_t offset, BytesView bytes) {
  for (const char byte : bytes) {
    mended_[offset++] = byte;
    if (byte != '\0') written_end_ = std::max(written_end_, offset);
  }
  show_mended();
}

void SegmentWindow::show_mended() {
  for (const auto& [offset, byte] : mended_) {
    if (offset >= begin_ && offset < begin_ + bytes_.size()) bytes_[offset - begin_] = byte;
  }
}

}  // namespace metastore::storage
