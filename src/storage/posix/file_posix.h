// One open file of PosixFiles. On ext4 and XFS it can write with O_DIRECT (decisions: Own log). Such a write covers
// whole blocks: it repeats the bytes before it in its first block, and pads its last one with zeros. The disk gets the
// same sectors as from the page cache, and only fdatasync makes them durable. Source: the notes on O_DIRECT in open(2).
#ifndef METASTORE_STORAGE_POSIX_FILE_POSIX_H_
#define METASTORE_STORAGE_POSIX_FILE_POSIX_H_

#include <cerrno>
#include <cstdlib>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "core/host/port/files.h"

namespace metastore::storage {

/// Describes errno.
port::StorageError failed(std::string_view operation, std::string_view path);

/// Repeats `call` while a signal interrupts it.
template <typename Call>
auto uninterrupted(Call call) {
  while (true) {
    const auto result = call();
    if (result >= 0 || errno != EINTR) return result;
  }
}

class PosixFile final : public port::File {
 public:
  PosixFile(std::string path, int descriptor, bool syncs)
      : path_(std::move(path)), descriptor_(descriptor), syncs_(syncs) {}
  ~PosixFile() override;
  PosixFile(const PosixFile&) = delete;
  PosixFile& operator=(const PosixFile&) = delete;

  port::StorageResult<std::uint64_t> size() override;
  port::StorageResult<std::size_t> read_at(std::uint64_t offset, std::span<char> out) override;
  port::StorageStatus write_at(std::uint64_t offset, std::span<const BytesView> parts) override;
  port::StorageStatus sync() override;
  port::StorageStatus truncate(std::uint64_t size) override;
  port::StorageStatus allocate(std::uint64_t begin, std::uint64_t end) override;
  port::StorageStatus write_zeros(std::uint64_t begin, std::uint64_t end) override;
  void write_directly() override;
  void drop_cached_pages() override;

  /// What write_directly() does on ext4 and XFS. Tests call it on any file system.
  void write_whole_blocks(std::size_t block_bytes);

 private:
  std::uint64_t block_end(std::uint64_t offset) const {
    return (offset + block_bytes_ - 1) / block_bytes_ * block_bytes_;
  }
  /// Calls `call`. If the kernel refuses its alignment, this and all later calls use the page cache.
  template <typename Call>
  auto transfer(Call call);
  port::StorageStatus write_parts(std::uint64_t offset, std::span<const BytesView> parts);
  port::StorageStatus write_blocks(std::uint64_t offset, std::span<const BytesView> parts);
  /// Pads the first `size` bytes of the buffer to whole blocks, and writes them.
  port::StorageStatus write_buffer(std::uint64_t offset, std::size_t size);

  const std::string path_;
  const int descriptor_;
  const bool syncs_;
  bool is_direct_ = false;
  std::size_t block_bytes_ = 0;
  Duration unsynced_took_;  ///< The time of the direct writes since the last sync.
  std::unique_ptr<char, void (*)(void*)> buffer_{nullptr, std::free};  ///< Null unless whole blocks are written.
  std::uint64_t tail_end_ = 0;                                         ///< Where the last such write has ended.
  std::string tail_;                                                   ///< The bytes before tail_end_ in its block.
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_POSIX_FILE_POSIX_H_
