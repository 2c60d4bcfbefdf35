// Reads a segment of the log through a small window, because a whole segment may not fit beside the store. The window
// grows only for a frame that is larger than it. It shows the segment as far as that was written when it was opened,
// and zeros after that. So a writer that appends meanwhile does not make the segment look damaged.
#ifndef METASTORE_STORAGE_SEGMENT_WINDOW_H_
#define METASTORE_STORAGE_SEGMENT_WINDOW_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "core/host/port/files.h"
#include "storage/wal_record.h"

namespace metastore::storage {

/// A view or a frame is valid until the next call. After a failed read, the bytes are zeros and status() has the error.
class SegmentWindow {
 public:
  static constexpr std::size_t window_bytes = 256 << 10;

  /// If it `salvages`, bytes that the disk cannot read become ones, which are no record and no unwritten end.
  /// The file counts as ending at `size_max`.
  static port::StorageResult<SegmentWindow> open(port::Files& files, std::string_view path, bool salvages = false,
                                                 std::uint64_t size_max = UINT64_MAX);
  /// For a reader that follows a writer. It does not search for the written end, so its last frame may look damaged.
  static port::StorageResult<SegmentWindow> open_growing(port::Files& files, std::string_view path);

  const port::StorageStatus& status() const { return status_; }
  std::uint64_t size() const { return size_; }
  /// Only zeros lie from here on.
  std::uint64_t written_end() const { return written_end_; }

  /// It is shorter at the end of the file.
  BytesView view(std::uint64_t offset, std::uint64_t bytes);
  /// decode_frame() and stated_record_size() of the bytes from `offset` on.
  Result<Frame, Damage> frame_at(std::uint64_t offset);
  std::optional<std::size_t> stated_size_at(std::uint64_t offset, std::uint32_t crc_before);
  /// Later views show these bytes. The file stays as it is.
  void mend(std::uint64_t offset, BytesView bytes);

 private:
  /// Reads begin at its multiples, so that a bad sector spoils no other one.
  static constexpr std::size_t sector_bytes = 512;

  SegmentWindow(std::unique_ptr<port::File> file, std::uint64_t size, bool salvages)
      : file_(std::move(file)), size_(size), written_end_(size), salvages_(salvages) {}

  void read(std::uint64_t offset, std::span<char> out);
  void show_mended();

  std::unique_ptr<port::File> file_;
  std::uint64_t size_;
  std::uint64_t written_end_;
  bool salvages_;
  port::StorageStatus status_ = Done{};
  std::uint64_t begin_ = 0;  ///< The offset of `bytes_`.
  std::string bytes_;
  std::map<std::uint64_t, char> mended_;
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_SEGMENT_WINDOW_H_
