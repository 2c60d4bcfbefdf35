// Transfers of leadership (Ongaro's thesis, 3.10): those that operators request, and the transfer of a leader that
// stops. Raft carries them out. This part names the candidates and answers the requests.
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
  /// If this damaged member leads, transfers leadership to the best reachable voter.
  void begin_to_best_voter(Instant now);
  /// The same for a member that stops, once in each term that it leads. It may be elected during its shutdown, for
  /// example by a leader that stops too. It tries each voter only once, so that two such members do not take turns.
  void resign(Instant now);
  /// Whether a member that stops should wait: it may win an election, or resign() waits for an answer of a voter.
  bool is_resigning() const { return is_resigning_; }
  void answer_finished(Effects& effects);
  void on_replaced() {}
  /// Never, because Raft wakes the replica when a transfer times out.
  Instant wake_at(Instant) const { return Instant::never(); }

 private:
  struct Transfer {
    Waiting::Key key = 0;
    MemberId target;
    METASTORE_FIELDS(key, target);
  };

  /// The other voters that were heard within an election timeout. Empty unless this member leads.
  std::vector<raft::PeerStatus> reachable_voters(Instant now) const;

  ReplicaState& state_;
  Calls& calls_;
  std::vector<Transfer> transfers_;
  Term resigned_in_;
  std::vector<MemberId> tried_;  ///< The targets of resign().
  bool is_resigning_ = false;
  METASTORE_FIELDS(transfers_, resigned_in_, tried_, is_resigning_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MEMBERS_LEADER_TRANSFERS_H_
