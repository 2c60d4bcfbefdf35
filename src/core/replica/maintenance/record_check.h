// Finds keys that have changed in memory without a write, for example by a flipped bit. The store's hash follows each
// change and never reads a record again, so the comparison with the peers misses them. With --corrupt-check-time, the
// member therefore hashes all keys of one revision anew, in slices, and stops if the sum is not the store's.
#ifndef METASTORE_CORE_REPLICA_MAINTENANCE_RECORD_CHECK_H_
#define METASTORE_CORE_REPLICA_MAINTENANCE_RECORD_CHECK_H_

#include <cstdint>
#include <optional>
#include <string>

#include "core/base/fields.h"
#include "core/replica/boundary/effects.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

struct RecordPass {
  Revision revision;
  std::uint64_t rest = 0;  ///< The store's sum at that revision, minus the hashes of the keys before `key`.
  std::string key;
  METASTORE_FIELDS(revision, rest, key);
};

class RecordCheck {
 public:
  RecordCheck(ReplicaState& state, Instant now) : state_(state), runs_at_(next_pass(now)) {}

  void run(Instant now, Effects& effects);
  /// A snapshot has replaced the store.
  void on_replaced() { pass_.reset(); }
  Instant wake_at(Instant) const { return state_.has_store ? runs_at_ : Instant::never(); }

 private:
  Instant next_pass(Instant now) const;

  ReplicaState& state_;
  std::optional<RecordPass> pass_;
  Instant runs_at_;
  METASTORE_FIELDS(pass_, runs_at_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MAINTENANCE_RECORD_CHECK_H_
