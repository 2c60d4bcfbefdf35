// How much compacted history readers may keep (docs/internals/backpressure.md). Freed records leave gaps that only the
// store can use, and the engine's file never shrinks. So a pin must end before it takes the room that others will need.
#ifndef METASTORE_CORE_REPLICA_SHARED_PIN_BOUNDS_H_
#define METASTORE_CORE_REPLICA_SHARED_PIN_BOUNDS_H_

#include <cstdint>
#include <optional>

#include "core/base/fields.h"
#include "core/base/log_line.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

/// A snapshot for a voter and a backup that moves yield last.
enum class Yields : std::uint8_t { first, last };

class PinBounds {
 public:
  /// What bounds a reader.
  struct Cause {
    Limit limit = nullptr;
    bool is_disk = false;

    LogLine line() const;
  };
  /// Pins before `oldest` keep too much.
  struct Bound {
    Revision oldest;
    Cause cause;
  };

  /// What the store's records take, with the compacted ones.
  struct Footprint {
    std::uint64_t memory_bytes = 0;
    std::uint64_t disk_bytes = 0;
    METASTORE_FIELDS(memory_bytes, disk_bytes);
  };

  explicit PinBounds(const ReplicaState& state) : state_(state) {}

  Footprint footprint() const;
  /// For readers of the store. A reader yields last until the store has grown by its share, from `before`.
  Bound of_store(Yields yields, Limit limit, Footprint before) const;
  /// For a reader of the engine, which keeps records of this size from being erased. None if it may go on.
  std::optional<Cause> exceeded_in_engine(Yields yields, std::uint64_t kept_bytes) const;

 private:
  std::uint64_t disk_bytes(Yields yields, std::uint64_t kept_bytes) const;

  const ReplicaState& state_;
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_SHARED_PIN_BOUNDS_H_
