// Reports one member's elections, log, commits and leader transfers to the oracles of Raft (raft/one-leader-one-log).
// It also charts what the member's disk holds (DurableLogs).
#ifndef METASTORE_SIM_ORACLES_RAFT_RAFT_OBSERVER_H_
#define METASTORE_SIM_ORACLES_RAFT_RAFT_OBSERVER_H_

#include <map>
#include <vector>

#include "sim/oracles/raft/matches.h"
#include "sim/oracles/raft/raft_oracles.h"
#include "sim/oracles/subject.h"

namespace metastore::sim {

class RaftObserver {
 public:
  RaftObserver(const Subject& subject, RaftOracles& oracles) : subject_(subject), oracles_(oracles) {}

  void on_booted();
  void on_input(const Input& input);
  void on_turn(const ReplicaStatus& status, const Effects& effects);
  /// Call it after all other oracles have seen the turn: they compare with the logs as they were before it.
  void on_turn_over(const ReplicaStatus& status, const Effects& effects);
  std::uint64_t matches_checked() const { return matches_.checked(); }

 private:
  void check_elections(const ReplicaStatus& status, const Effects& effects);
  void check_commits(const ReplicaStatus& status);
  void check_moves(const ReplicaStatus& status, const Effects& effects);

  const Subject& subject_;
  RaftOracles& oracles_;
  MatchOracle matches_;
  std::map<MemberId, raft::AppendReply> rejections_;  ///< Of compacted entries: each peer's last in this turn.
  LogIndex committed_;                                ///< The commit index at the end of the last turn.
  std::vector<Term> risen_;                           ///< Scratch: the terms of the entries committed since then.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_RAFT_RAFT_OBSERVER_H_
