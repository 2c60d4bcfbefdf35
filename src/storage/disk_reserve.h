// Optional work never takes the disk space that the write-ahead log needs, because a member exits on a full disk
// (law 4). The log, checkpoints and a snapshot from the leader may use all space. Other writers apply one of these
// rules to port::Files::free_bytes() before they write, on their own thread.
#ifndef METASTORE_STORAGE_DISK_RESERVE_H_
#define METASTORE_STORAGE_DISK_RESERVE_H_

#include <algorithm>
#include <cstdint>

namespace metastore::storage {

/// Four log segments. A busy member may write them before an optional writer measures the disk again.
inline constexpr std::uint64_t disk_reserve_bytes = 256 << 20;

/// The room for optional files that stay, such as a kept trace.
constexpr std::uint64_t spare_bytes(std::uint64_t free_bytes, std::uint64_t reserve_bytes = disk_reserve_bytes) {
  return free_bytes - std::min(free_bytes, reserve_bytes);
}

/// The size that a writer may have if it grows and prunes itself, such as the archive. It has `held_bytes` now.
constexpr std::uint64_t disk_share(std::uint64_t free_bytes, std::uint64_t held_bytes,
                                   std::uint64_t reserve_bytes = disk_reserve_bytes) {
  return spare_bytes(std::min<std::uint64_t>(free_bytes, INT64_MAX) + held_bytes, reserve_bytes) / 2;
}

/// Work that returns its `bytes` when it ends, such as a defragmentation, may borrow from the reserve. Otherwise a
/// tight disk would refuse its own remedy. The result is the part that must stay free for the log meanwhile. It grows
/// with the work, and with the `taken_bytes` that other writers have used since the work began.
constexpr std::uint64_t reserve_while_borrowing(std::uint64_t bytes, std::uint64_t taken_bytes = 0) {
  constexpr std::uint64_t log_batch_bytes = 8 << 20;
  return std::min(disk_reserve_bytes, std::max(std::min(bytes, log_batch_bytes), bytes / 16) + taken_bytes);
}

constexpr bool can_borrow(std::uint64_t free_bytes, std::uint64_t bytes) {
  return bytes <= spare_bytes(free_bytes, reserve_while_borrowing(bytes));
}

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_DISK_RESERVE_H_
