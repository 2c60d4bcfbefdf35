// raft/one-leader-one-log: checks what a leader knows of its peers. Within its term, the match index of a peer never
// falls, in whatever order responses arrive. Commits are counted by it. A learner that lacks more than a tenth of the
// committed log is not promoted (etcd: Cluster). Nor is one that lacks more than promotion_lag_entries_max of the
// entries that were committed two election timeouts ago.
// liveness/quorum-serves: a peer that rejects an append from before the leader's log gets a snapshot at once.
// Source: leaders of other systems whose match indexes fell; learners that were promoted before they had started.
#ifndef METASTORE_SIM_ORACLES_RAFT_MATCHES_H_
#define METASTORE_SIM_ORACLES_RAFT_MATCHES_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>

#include "core/base/tagged.h"
#include "core/base/time.h"
#include "core/raft/raft.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

/// Checks one member.
class MatchOracle {
 public:
  /// Called at the end of a turn in which it led in `term`. A `match` of 0 means that the peer has joined, perhaps
  /// again.
  std::optional<Violation> on_peer(Instant now, Term term, MemberId peer, LogIndex match);

  /// Called at the end of each turn. Entries count as old once they have been committed for `age`.
  void on_commit(Instant now, LogIndex committed, Duration age);

  /// Called after on_peer() for the same turn: the leader has appended the promotion of `learner`.
  /// `committed`: before that turn.
  std::optional<Violation> on_promotion(Instant now, MemberId learner, LogIndex committed, std::uint64_t lag_max) const;

  /// Called at the end of a turn in which `peer` rejected an append of this term after `rejected`. When the rejection
  /// arrived, the leader could no longer send that entry.
  static std::optional<Violation> on_rejected(Instant now, const raft::PeerStatus& peer, LogIndex rejected);

  /// How often a match index rose.
  std::uint64_t checked() const { return checked_; }

 private:
  Term term_;
  std::map<MemberId, LogIndex> matches_;
  std::deque<std::pair<Instant, LogIndex>> young_;  ///< Commit indexes, with the times at which they become old.
  LogIndex old_;
  std::uint64_t checked_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_RAFT_MATCHES_H_
