// The part of a process's file descriptors that sockets leave to storage, beyond its usual few.
#ifndef METASTORE_CORE_BASE_DESCRIPTORS_H_
#define METASTORE_CORE_BASE_DESCRIPTORS_H_

#include <algorithm>
#include <cstdint>

namespace metastore {

/// For removed files whose blocks are being freed. A trace of 8 GiB can release 128 log segments at once. Under a low
/// limit, clients need the descriptors more.
constexpr std::uint64_t descriptors_for_removed_files(std::uint64_t limit) {
  return std::min<std::uint64_t>(limit / 4'096 * 32, 128);
}

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_DESCRIPTORS_H_
