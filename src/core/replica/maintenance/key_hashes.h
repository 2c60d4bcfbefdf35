// HashKV: a hash of all keys up to a revision. It is computed in slices over several steps, while the store changes.
// The last results are kept, because a compaction removes records from which the hash of its revision was computed
// (etcd: Maintenance).
#ifndef METASTORE_CORE_REPLICA_MAINTENANCE_KEY_HASHES_H_
#define METASTORE_CORE_REPLICA_MAINTENANCE_KEY_HASHES_H_

#include <deque>

#include "core/base/fields.h"
#include "core/mvcc/hash_scan.h"
#include "core/replica/requests/calls.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

class KeyHashes {
 public:
  KeyHashes(ReplicaState& state, Calls& calls) : state_(state), calls_(calls) {}

  void begin(Instant now, const ClientRequest& client, const kv::HashKvRequest& request, Effects& effects);
  void run(Instant now);
  /// Continues the first request, for one grant.
  void produce(Effects& effects);
  /// Ends all requests, because a snapshot has replaced the state that they hash.
  void end_all(ErrorCode error, Effects& effects);
  bool is_idle() const { return pending_.empty(); }
  void on_replaced() {}
  Instant wake_at(Instant now) const;

 private:
  struct Pending {
    Waiting::Key key;
    mvcc::HashScan scan;
    Revision current;  ///< The store's revision when the request arrived.
  };

  ReplicaState& state_;
  Calls& calls_;
  Cursor cursor_;  ///< All requests share it.
  std::deque<Pending> pending_;
  std::deque<mvcc::HashOfKeys> results_;
  // Empty whenever a replica can be saved: pending_.
  METASTORE_FIELDS(cursor_, results_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MAINTENANCE_KEY_HASHES_H_
