// Finds members whose state differs. The leader marks points of the log. Each member hashes its state there and reports
// the hash to the leader, which raises the alarm CORRUPT for members that differ from the majority (etcd: Quota and
// alarms). Only members that serve report. Each member decides for itself whether it may serve (StateVote).
#ifndef METASTORE_CORE_REPLICA_MAINTENANCE_STATE_COMPARISON_H_
#define METASTORE_CORE_REPLICA_MAINTENANCE_STATE_COMPARISON_H_

#include <optional>
#include <utility>

#include "core/base/fields.h"
#include "core/replica/boundary/effects.h"
#include "core/replica/boundary/peer_messages.h"
#include "core/replica/maintenance/state_baseline.h"
#include "core/replica/maintenance/state_hashes.h"
#include "core/replica/maintenance/state_vote.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

class StateComparison {
 public:
  StateComparison(ReplicaState& state, Calls& calls, ProposalRouter& proposals, const Reconfiguration& changes,
                  const LeaderObserver& leader, Instant now)
      : state_(state),
        hashes_(state.config.request_timeout()),
        vote_(state, calls, proposals, changes, leader),
        baseline_(state),
        marked_at_(now),
        compaction_marked_at_(now),
        compacted_(state.store().compact_revision()) {}

  StateVote& vote() { return vote_; }
  const std::optional<StateHash>& own() const { return own_; }

  /// Hashes the state at a marked point. Called when the point is applied.
  void hash_state(Instant now, LogIndex index);
  /// Takes another member's hash, or answers its question.
  void on_hash(MemberId from, const StateHash& hash);
  void run_baseline(Instant now, Effects& effects) { baseline_.run(now, effects); }
  void on_baseline(Instant now, BytesView rows, Effects& effects) { baseline_.take(now, rows, effects); }
  /// Marks the next point, reports this member's hash, and raises alarms.
  void run(Instant now, Effects& effects);
  void on_replaced() { vote_.on_replaced(); }
  Instant wake_at(Instant now) const;

 private:
  void mark_point(Instant now);
  void report();

  ReplicaState& state_;
  StateHashes hashes_;                     ///< As the leader: the reported hashes.
  std::optional<StateHash> own_;           ///< This member's hash at the last point.
  std::pair<MemberId, Term> reported_to_;  ///< The leader that received this hash.
  LogIndex hashed_at_;                     ///< The last point that was applied.
  std::pair<Term, LogIndex> marked_;       ///< The last point that this leader has proposed.
  StateVote vote_;
  StateBaseline baseline_;
  Instant marked_at_;
  Instant compaction_marked_at_;
  Revision compacted_;                        ///< The last compaction that got a point.
  std::optional<LogIndex> compaction_point_;  ///< That point, until a majority agrees on it.
  METASTORE_FIELDS(hashes_, own_, reported_to_, hashed_at_, marked_, vote_, baseline_, marked_at_,
                   compaction_marked_at_, compacted_, compaction_point_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MAINTENANCE_STATE_COMPARISON_H_
