// Transfers of leadership (Ongaro's thesis, 3.10): those that operators request, and the transfer of a leader that
// stops. Raft carries them out. This part picks the target and answers the requests.
#ifndef METASTORE_CORE_REPLICA_MEMBERS_LEADER_TRANSFERS_H_
#define METASTORE_CORE_REPLICA_MEMBERS_LEADER_TRANSFERS_H_

#include <vector>

#include "core/base/fields.h"
#include "core/replica/requests/calls.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

class LeaderTransfers {
 public:
  LeaderTransfers(ReplicaState& state, Calls& calls) : state_(state), calls_(calls) {}

  void begin(Instant now, const kv::MoveLeaderRequest& request, RequestId id, Instant deadline, Effects& effects);
  /// If this member leads, transfers leadership to the reachable voter with the highest match index.
  void begin_to_best_voter(Instant now);
  void answer_finished(Effects& effects);
  /// Never, because Raft wakes the replica when a transfer times out.
  Instant wake_at(Instant) const { return Instant::never(); }

 private:
  struct Transfer {
    Waiting::Key key = 0;
    MemberId target;
    METASTORE_FIELDS(key, target);
  };

  ReplicaState& state_;
  Calls& calls_;
  std::vector<Transfer> transfers_;
  METASTORE_FIELDS(transfers_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MEMBERS_LEADER_TRANSFERS_H_
