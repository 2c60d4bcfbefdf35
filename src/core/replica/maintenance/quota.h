// The size of the state, and its limit. Sizes are computed from applied data, never read from a file. So all members
// see the same size, whatever their engine (decisions: State in memory).
#ifndef METASTORE_CORE_REPLICA_MAINTENANCE_QUOTA_H_
#define METASTORE_CORE_REPLICA_MAINTENANCE_QUOTA_H_

#include <algorithm>
#include <cstdint>

#include "core/base/fields.h"

namespace metastore {

class Quota {
 public:
  /// Negative: no quota.
  explicit Quota(std::int64_t bytes) : bytes_(bytes) {}

  void on_size(std::uint64_t in_use_bytes) { size_bytes_ = std::max(size_bytes_, in_use_bytes); }
  void on_defragmented(std::uint64_t in_use_bytes) { size_bytes_ = in_use_bytes; }

  std::int64_t bytes() const { return bytes_; }
  /// dbSize: the largest size in use since this member's start or last Defragment.
  std::uint64_t size_bytes() const { return size_bytes_; }

  /// Whether a state of `size_bytes` has room for a write of this cost, by etcd's rule.
  bool has_room(std::uint64_t size_bytes, std::uint64_t cost) const {
    return cost == 0 || bytes_ < 0 || size_bytes + cost < static_cast<std::uint64_t>(bytes_);
  }

 private:
  const std::int64_t bytes_;
  std::uint64_t size_bytes_ = 0;
  METASTORE_FIELDS(size_bytes_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MAINTENANCE_QUOTA_H_
