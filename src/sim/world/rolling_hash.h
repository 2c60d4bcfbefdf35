// A 128-bit hash of everything that crossed the boundary of the replicas, in order. Two runs are the same if and only
// if their hashes are equal. Inputs and effects are hashed in their canonical encoding; traces are not hashed.
#ifndef METASTORE_SIM_WORLD_ROLLING_HASH_H_
#define METASTORE_SIM_WORLD_ROLLING_HASH_H_

#include <cstdint>
#include <string>

#include "core/base/bytes.h"

namespace metastore::sim {

class RollingHash {
 public:
  /// `kind` separates records of different kinds.
  void add(std::uint8_t kind, std::uint64_t member, BytesView bytes);
  /// 32 hexadecimal digits.
  std::string text() const;
  std::uint64_t bytes() const { return bytes_; }

 private:
  std::uint64_t high_ = 0;
  std::uint64_t low_ = 0;
  std::uint64_t bytes_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_WORLD_ROLLING_HASH_H_
