// Membership changes. The member that receives the request refuses a change that could cost the quorum. The leader
// refuses a change that the member table forbids. Every member updates its table when the entry is applied (etcd:
// Cluster).
#ifndef METASTORE_CORE_REPLICA_REQUESTS_RECONFIGURATION_H_
#define METASTORE_CORE_REPLICA_REQUESTS_RECONFIGURATION_H_

#include <optional>

#include "core/base/fields.h"
#include "core/replica/requests/calls.h"
#include "core/replica/shared/replica_state.h"
#include "core/replica/stored/conf_change.h"

namespace metastore {

class Reconfiguration {
 public:
  Reconfiguration(ReplicaState& state, Calls& calls)
      : state_(state), calls_(calls), connections_{.self = state.config.member, .since = {}} {}

  void on_connected(MemberId peer, Instant now) { connections_.since.emplace(peer, now); }
  void on_disconnected(MemberId peer) { connections_.since.erase(peer); }
  /// Whether this member has been connected to `peer` since `since`.
  bool is_connected(MemberId peer, Instant since) const;

  /// Why the change is unsafe. This is judged by which members have started and are connected to this one.
  std::optional<ErrorCode> unsafe(Instant now, const MembershipChange& change) const;
  /// Whether all earlier changes are applied, so that this leader's table can judge the next one.
  bool can_judge() const { return state_.raft.accepts_changes() && state_.applied_index >= state_.raft.conf_index(); }
  /// The same for a client's change. It must not come between a removal and the addition of the successor.
  bool can_judge_request() const { return can_judge() && !state_.members.lacks_successor(); }
  /// Whether the learner may be promoted. Requires: this member leads.
  bool is_caught_up(MemberId learner) const;
  /// Why the leader must not propose the change. Requires: can_judge().
  std::optional<ErrorCode> forbidden(BytesView command) const;

  /// `key`: the client's request, if this member received it. Returns the response to an update, which is not sent yet.
  [[nodiscard]] std::optional<Bytes> apply(const raft::Entry& entry, std::optional<Waiting::Key> key, Effects& effects);
  /// After a conversion: logs how many voters have left etcd, while these are too few to elect a leader.
  void report_missing_majority(Instant now, Effects& effects);
  /// The member table and Raft's configuration name the same voters and learners.
  void check_invariants() const;
  void on_replaced() {}
  Instant wake_at(Instant) const { return Instant::never(); }

 private:
  ReplicaState& state_;
  Calls& calls_;
  Connections connections_;
  std::uint64_t reported_moved_ = 0;
  Instant reports_again_at_ = Instant::from_nanoseconds(0);
  METASTORE_FIELDS(connections_, reported_moved_, reports_again_at_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_RECONFIGURATION_H_
