// The comparison of states before a member serves clients: etcd's gate InitialCorruptCheck. The member marks a point of
// the log and asks its peers for their hashes there. One equal hash lets it serve. If it gets only other hashes, it
// stops, and the cluster goes on without an alarm.
#ifndef METASTORE_CORE_REPLICA_MAINTENANCE_INITIAL_CHECK_H_
#define METASTORE_CORE_REPLICA_MAINTENANCE_INITIAL_CHECK_H_

#include <optional>
#include <set>

#include "core/base/fields.h"
#include "core/replica/boundary/effects.h"
#include "core/replica/boundary/peer_messages.h"
#include "core/replica/requests/calls.h"
#include "core/replica/requests/proposal_router.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

class InitialCheck {
 public:
  InitialCheck(ReplicaState& state, Calls& calls, ProposalRouter& proposals)
      : state_(state),
        calls_(calls),
        proposals_(proposals),
        recovered_(state.raft.commit_index()),
        is_pending_(state.config.corruption_checks.at_start) {}

  bool is_pending() const { return is_pending_; }
  /// `own` and `theirs` are hashes at one point.
  void on_answer(MemberId from, const StateHash& own, const StateHash& theirs);
  /// `own`: the hash at the last point. It needs no timer, since heartbeats wake a member that has peers and a leader.
  void run(Instant now, const std::optional<StateHash>& own, Effects& effects);

 private:
  ReplicaState& state_;
  Calls& calls_;
  ProposalRouter& proposals_;
  LogIndex recovered_;  ///< Points up to here do not cover all that this member had.
  bool is_pending_;
  Waiting::Key proposed_{};
  Instant asks_at_ = Instant::from_nanoseconds(0);
  Instant ends_at_ = Instant::never();
  bool is_confirmed_ = false;
  std::set<MemberId> differing_;
  METASTORE_FIELDS(recovered_, is_pending_, proposed_, asks_at_, ends_at_, is_confirmed_, differing_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MAINTENANCE_INITIAL_CHECK_H_
