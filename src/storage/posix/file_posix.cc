#include "storage/posix/file_posix.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <optional>
#include <system_error>

#include "core/base/assert.h"
#include "storage/posix/remedy_posix.h"
#include "storage/posix/stopwatch_posix.h"

namespace metastore::storage {

using port::StorageResult;
using port::StorageStatus;

namespace {

constexpr std::size_t block_bytes_min = 4'096;
/// One huge page, which the device gets as one segment.
constexpr std::size_t buffer_bytes = 2 << 20;

/// The unit of direct writes on ext4 and XFS: their block, which can be as large as a page of 64 KiB. Other file
/// systems refuse O_DIRECT, ignore it, or give it another meaning.
std::optional<std::size_t> direct_block_bytes(int descriptor) {
  struct statfs system{};
  if (::fstatfs(descriptor, &system) != 0) return std::nullopt;
  if (system.f_type != EXT4_SUPER_MAGIC && system.f_type != XFS_SUPER_MAGIC) return std::nullopt;
  return std::max(block_bytes_min, static_cast<std::size_t>(system.f_bsize));
}

}  // namespace

port::StorageError failed(std::string_view operation, std::string_view path) {
  const int error = errno;
  return {"cannot " + std::string(operation) + " " + std::string(path) + ": " + std::generic_category().message(error),
          remedy_for(error)};
}

PosixFile::~PosixFile() { ::close(descriptor_); }

template <typename Call>
auto PosixFile::transfer(Call call) {
  const auto result = uninterrupted(call);
  // The device may have larger sectors, or a limit on the file's size may have shortened the write.
  if (result >= 0 || errno != EINVAL || !std::exchange(is_direct_, false)) return result;
  return ::fcntl(descriptor_, F_SETFL, 0) == 0 ? uninterrupted(call) : result;
}

StorageResult<std::uint64_t> PosixFile::size() {
  struct stat status{};
  if (::fstat(descriptor_, &status) != 0) return failed("get the size of", path_);
  return static_cast<std::uint64_t>(status.st_size);
}

StorageResult<std::size_t> PosixFile::read_at(std::uint64_t offset, std::span<char> out) {
  std::size_t done = 0;
  while (done < out.size()) {
    const ssize_t got = transfer(
        [&] { return ::pread(descriptor_, out.data() + done, out.size() - done, static_cast<off_t>(offset + done)); });
    if (got < 0) return failed("read at offset " + std::to_string(offset + done) + " of", path_);
    done += static_cast<std::size_t>(got);
    // A direct read ends within a block only at the end of the file.
    if (got == 0 || (is_direct_ && done % block_bytes_ != 0)) break;
  }
  return done;
}

StorageStatus PosixFile::write_at(std::uint64_t offset, std::span<const BytesView> parts) {
  const Stopwatch stopwatch(write_took);
  return buffer_ == nullptr ? write_parts(offset, parts) : write_blocks(offset, parts);
}

StorageStatus PosixFile::write_parts(std::uint64_t offset, std::span<const BytesView> parts) {
  std::size_t done_of_first = 0;  // The bytes of parts.front() that are already written.
  while (!parts.empty()) {
    std::array<iovec, 256> vectors;
    const std::size_t count = std::min(vectors.size(), parts.size());
    for (std::size_t i = 0; i < count; ++i) {
      vectors[i] = {const_cast<char*>(parts[i].data()), parts[i].size()};
    }
    vectors[0] = {const_cast<char*>(parts[0].data()) + done_of_first, parts[0].size() - done_of_first};
    const ssize_t got = transfer(
        [&] { return ::pwritev(descriptor_, vectors.data(), static_cast<int>(count), static_cast<off_t>(offset)); });
    if (got < 0) return failed("write at offset " + std::to_string(offset) + " of", path_);
    offset += static_cast<std::uint64_t>(got);
    done_of_first += static_cast<std::size_t>(got);
    while (!parts.empty() && done_of_first >= parts.front().size()) {
      done_of_first -= parts.front().size();
      parts = parts.subspan(1);
    }
  }
  return Done{};
}

StorageStatus PosixFile::write_blocks(std::uint64_t offset, std::span<const BytesView> parts) {
  char* const buffer = buffer_.get();
  std::size_t filled = offset % block_bytes_;
  std::uint64_t begin = offset - filled;
  if (offset == tail_end_) {
    tail_.copy(buffer, filled);
  } else if (filled > 0) {
    const std::size_t got = TRY(read_at(begin, {buffer, block_bytes_}));
    std::fill(buffer + got, buffer + block_bytes_, '\0');
  }
  for (BytesView part : parts) {
    while (!part.empty()) {
      if (filled == buffer_bytes) {
        TRY(write_buffer(begin, filled));
        begin += std::exchange(filled, 0);
      }
      const std::size_t taken = part.copy(buffer + filled, buffer_bytes - filled);
      part.remove_prefix(taken);
      filled += taken;
    }
  }
  tail_end_ = begin + filled;
  tail_.assign(buffer + filled - filled % block_bytes_, filled % block_bytes_);
  return write_buffer(begin, filled);
}

StorageStatus PosixFile::write_buffer(std::uint64_t offset, std::size_t size) {
  const BytesView blocks(buffer_.get(), block_end(size));
  std::fill(buffer_.get() + size, buffer_.get() + blocks.size(), '\0');
  const Stopwatch stopwatch(unsynced_took_, unsynced_took_);
  return write_parts(offset, {&blocks, 1});
}

StorageStatus PosixFile::write_zeros(std::uint64_t begin, std::uint64_t end) {
  if (buffer_ == nullptr) return File::write_zeros(begin, end);
  // The rest of the file's last block becomes zeros when the file grows.
  for (begin = block_end(begin); begin < end; begin += buffer_bytes) {
    const std::size_t count = std::min<std::uint64_t>(buffer_bytes, end - begin);
    std::fill_n(buffer_.get(), count, '\0');
    TRY(write_buffer(begin, count));
  }
  return Done{};
}

StorageStatus PosixFile::sync() {
  // Alerts about a slow disk read this time, and a direct write does most of the waiting.
  const Stopwatch stopwatch(sync_took, std::exchange(unsynced_took_, {}));
  if (syncs_ && ::fdatasync(descriptor_) != 0) return failed("sync", path_);
  return Done{};
}

StorageStatus PosixFile::truncate(std::uint64_t size) {
  if (uninterrupted([&] { return ::ftruncate(descriptor_, static_cast<off_t>(size)); }) != 0) {
    return failed("truncate", path_);
  }
  return Done{};
}

StorageStatus PosixFile::allocate(std::uint64_t begin, std::uint64_t end) {
  const auto call = [&] {
    return ::fallocate(descriptor_, 0, static_cast<off_t>(begin), static_cast<off_t>(end - begin));
  };
  if (uninterrupted(call) == 0) return Done{};
  return errno == EOPNOTSUPP ? truncate(end) : failed("write at offset " + std::to_string(begin) + " of", path_);
}

void PosixFile::write_directly() {
  // Without syncs, no write should wait for the disk.
  if (!syncs_) return;
  if (const auto block_bytes = direct_block_bytes(descriptor_)) write_whole_blocks(*block_bytes);
}

void PosixFile::write_whole_blocks(std::size_t block_bytes) {
  ASSERT(buffer_bytes % block_bytes == 0);
  block_bytes_ = block_bytes;
  // Each of these calls may be refused. Writes then cost more, and have the same result.
  buffer_.reset(static_cast<char*>(std::aligned_alloc(buffer_bytes, buffer_bytes)));
  if (buffer_ == nullptr) return;
  ::madvise(buffer_.get(), buffer_bytes, MADV_HUGEPAGE);
  is_direct_ = ::fcntl(descriptor_, F_SETFL, O_DIRECT) == 0;
}

void PosixFile::drop_cached_pages() {
  // It fails only for a pipe or for invalid arguments.
  if (direct_block_bytes(descriptor_)) ::posix_fadvise(descriptor_, 0, 0, POSIX_FADV_DONTNEED);
}

}  // namespace metastore::storage
