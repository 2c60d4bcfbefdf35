// The size of the state, and its limit. The size that counts is computed from applied data, never read from a file. So
// all members see the same size, whatever their engine (decisions: State in memory).
#ifndef METASTORE_CORE_REPLICA_MAINTENANCE_QUOTA_H_
#define METASTORE_CORE_REPLICA_MAINTENANCE_QUOTA_H_

#include <algorithm>
#include <cstdint>

#include "core/base/fields.h"

namespace metastore {

class Quota {
 public:
  /// Negative: no quota. If it `heals`, freed space counts as free without a Defragment.
  Quota(std::int64_t bytes, bool heals) : bytes_(bytes), heals_(heals) {}

  void on_size(std::uint64_t in_use_bytes) { size_bytes_ = std::max(heals_ ? 0 : size_bytes_, in_use_bytes); }
  /// Defragment would free `unused_bytes` of the engine's file.
  void on_file(std::uint64_t in_use_bytes, std::uint64_t unused_bytes) {
    on_size(in_use_bytes);
    file_bytes_ = heals_ ? 0 : in_use_bytes + unused_bytes;
  }
  void on_defragmented(std::uint64_t in_use_bytes) {
    size_bytes_ = 0;
    on_file(in_use_bytes, 0);
  }

  std::int64_t bytes() const { return bytes_; }
  /// The largest size in use since this member's start or last Defragment. If the quota heals, the size in use.
  std::uint64_t counted_bytes() const { return size_bytes_; }
  /// dbSize. It also has the space that earlier runs have left unused, on which no verdict depends.
  std::uint64_t size_bytes() const { return std::max(size_bytes_, file_bytes_); }

  /// Whether a state of `size_bytes` has room for a write of this cost, by etcd's rule.
  bool has_room(std::uint64_t size_bytes, std::uint64_t cost) const {
    return cost == 0 || bytes_ < 0 || size_bytes + cost < static_cast<std::uint64_t>(bytes_);
  }
  /// Whether the quota heals, and less than 90% of it is used. The margin keeps the alarm from coming back at once.
  bool has_healed() const {
    return heals_ && (bytes_ < 0 || size_bytes_ < static_cast<std::uint64_t>(bytes_ / 10 * 9));
  }

 private:
  const std::int64_t bytes_;
  const bool heals_;
  std::uint64_t size_bytes_ = 0;
  std::uint64_t file_bytes_ = 0;
  METASTORE_FIELDS(size_bytes_, file_bytes_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MAINTENANCE_QUOTA_H_
