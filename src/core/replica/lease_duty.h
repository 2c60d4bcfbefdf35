// What a member does for leases. The leader counts them down, notes their remaining times in the log, and revokes the
// expired ones. It answers keep-alives of each stream in their order. A follower forwards keep-alives to its leader.
#ifndef METASTORE_CORE_REPLICA_LEASE_DUTY_H_
#define METASTORE_CORE_REPLICA_LEASE_DUTY_H_

#include <set>

#include "core/base/fields.h"
#include "core/base/prng.h"
#include "core/replica/requests/calls.h"
#include "core/replica/requests/leader_calls.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

class LeaseDuty {
 public:
  LeaseDuty(ReplicaState& state, Calls& calls, LeaderCalls& leader_calls)
      : state_(state), calls_(calls), leader_calls_(leader_calls), ids_(state.config.seed, "lease ids") {}

  /// Called when an entry of this leader's own term is applied. All notes of earlier leaders are applied by then.
  void begin_to_count_down(Instant now);
  void stop_if_deposed();
  /// Proposes the revocations and notes that are due.
  void count_down(Instant now);

  /// Fills in what the client left open: the lease's id, and a time to live below the minimum. The proposing member
  /// decides both, so that members with other settings apply the same.
  ClientRequest complete(const ClientRequest& client, const kv::LeaseGrantRequest& grant);
  void keep_alive(Instant now, const StreamRequest& message, Effects& effects);
  void answer_keep_alives(Instant now, Effects& effects);

  void on_replaced() {}
  Instant wake_at(Instant now) const;

 private:
  /// Whether revocations or notes are in the log and not applied yet. The next ones wait until these are applied. So
  /// they never fill a slow log, and a client's proposal waits for at most one step's worth of them.
  bool is_proposing() const { return state_.applied_index < last_proposed_; }
  /// Returns the leases whose revocation is in the log and not applied yet. Their notes are decided after that.
  std::set<LeaseId> await_revocations();
  LeaseId draw_id();
  /// Answers the first keep-alive of the stream. False if it must wait.
  bool answer_first(Instant now, RequestId stream, Effects& effects);

  ReplicaState& state_;
  Calls& calls_;
  LeaderCalls& leader_calls_;
  Term term_;               ///< The term in which the countdown began.
  LogIndex last_proposed_;  ///< The last revocation or note of this leader's term.
  Prng ids_;                ///< Of leases whose clients leave the choice to this member.
  METASTORE_FIELDS(term_, last_proposed_, ids_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_LEASE_DUTY_H_
