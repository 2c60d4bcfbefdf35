// Decides whether this member's state is the cluster's, so that members with different states do not both serve.
//
// A member is in doubt from its start, and while the alarm CORRUPT names it. The alarm alone proves nothing: without a
// majority every member gets one, and a client can raise it too. A member in doubt marks a point of the log, and sends
// its hash there to its peers as a question. A member that serves responds with its own hash. A member in doubt does
// not respond, but its own questions show its hash. Questions raise no alarm. The verdict at a point is:
//
//   agreed    A majority of the voters has this hash, or a member that serves has it.
//   outvoted  A majority has another hash. The member serves no keys and does not lead. It still votes and replicates.
//             This verdict is final, also after a restart. So the member shows its hash no more, and causes no tie.
//   tied      Neither, and a hash has differed for an election timeout. The member serves no keys, and compares again.
//
// It is safe because each member that serves has the state of some majority, and two majorities overlap. Members that
// diverge while they serve are found by StateComparison. Test: tests/model/comparison.m
#ifndef METASTORE_CORE_REPLICA_MAINTENANCE_STATE_VOTE_H_
#define METASTORE_CORE_REPLICA_MAINTENANCE_STATE_VOTE_H_

#include <map>
#include <set>

#include "core/base/fields.h"
#include "core/replica/boundary/effects.h"
#include "core/replica/boundary/peer_messages.h"
#include "core/replica/members/leader_observer.h"
#include "core/replica/requests/calls.h"
#include "core/replica/requests/proposal_router.h"
#include "core/replica/requests/reconfiguration.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

class StateVote {
 public:
  struct Point {
    std::map<MemberId, std::uint64_t> hashes;
    std::set<MemberId> serving;  ///< Their hashes came as responses or reports.
    std::set<MemberId> asking;   ///< They await this member's response.
    METASTORE_FIELDS(hashes, serving, asking);
  };

  StateVote(ReplicaState& state, Calls& calls, ProposalRouter& proposals, const Reconfiguration& changes,
            const LeaderObserver& leader)
      : state_(state),
        calls_(calls),
        proposals_(proposals),
        changes_(changes),
        leader_(leader),
        judged_(state.raft.commit_index()),
        is_pending_(state.config.corruption_checks.at_start || state.differs()) {}

  /// Whether the start has had no verdict yet. The member accepts no clients until then.
  bool is_pending() const { return is_pending_; }
  bool is_agreed() const { return !is_pending_ && !state_.differs(); }
  /// A snapshot would add a vote for this state, so a leader first waits for its verdict. Unless a peer differs, it
  /// waits for an election timeout at most, and not at all if no point can be committed without the snapshot.
  bool may_send_snapshots(Instant now) const;

  /// This member has hashed its state at a point.
  void on_point(Instant now, LogIndex index, std::uint64_t hash);
  void on_hash(MemberId from, const StateHash& hash);
  /// A snapshot has replaced the state.
  void on_replaced();
  /// Returns whether the member has just become tied or outvoted. It needs no timer, since heartbeats wake a member
  /// that has peers and a leader.
  bool run(Instant now, Effects& effects);

 private:
  bool is_alarmed() const;
  /// Whether the newest point of this member's state has its verdict.
  bool is_settled() const { return newest_ != LogIndex() && newest_ <= judged_; }
  Point& point_at(LogIndex index);
  void respond(LogIndex index, Point& point);
  void judge(Instant now, Effects& effects);
  void settle(Instant now, Standing standing, Effects& effects);
  void ask(Instant now, Effects& effects);
  /// A leader decides about leases and compactions by its own state. So it gives way to a voter that serves.
  void give_way(Instant now);

  ReplicaState& state_;
  Calls& calls_;
  ProposalRouter& proposals_;
  const Reconfiguration& changes_;
  const LeaderObserver& leader_;
  std::map<LogIndex, Point> points_;
  LogIndex judged_;  ///< Points up to here have a verdict, or do not cover all that this member had at its start.
  LogIndex newest_;  ///< The last later point that this member has hashed. 0: none.
  bool is_pending_;
  std::set<MemberId> differing_;  ///< At the points after `judged_`.
  Instant differs_since_ = Instant::never();
  Waiting::Key proposed_{};
  Instant marks_at_ = Instant::from_nanoseconds(0);
  Instant asks_at_ = Instant::from_nanoseconds(0);
  Instant ends_at_ = Instant::never();  ///< The wait for a baseline.
  std::uint64_t points_asked_ = 0;      ///< Since the start.
  METASTORE_FIELDS(points_, judged_, newest_, is_pending_, differing_, differs_since_, proposed_, marks_at_, asks_at_,
                   ends_at_, points_asked_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MAINTENANCE_STATE_VOTE_H_
