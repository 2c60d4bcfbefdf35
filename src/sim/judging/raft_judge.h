// Reports one member's elections, log, commits and leader transfers to the checkers of Raft (O1). It also charts what
// the member's disk holds (O9).
#ifndef METASTORE_SIM_JUDGING_RAFT_JUDGE_H_
#define METASTORE_SIM_JUDGING_RAFT_JUDGE_H_

#include <vector>

#include "sim/checkers/matches.h"
#include "sim/judge.h"
#include "sim/judging/subject.h"

namespace metastore::sim {

class RaftJudge {
 public:
  RaftJudge(const Subject& subject, Judge& judge) : subject_(subject), judge_(judge) {}

  void on_booted();
  void on_input(const Input& input);
  void on_turn(const ReplicaStatus& status, const Effects& effects);
  /// Call it after all other judges have seen the turn: they compare with the logs as they were before it.
  void on_turn_over(const ReplicaStatus& status, const Effects& effects);
  std::uint64_t matches_judged() const { return matches_.judged(); }

 private:
  void judge_elections(const ReplicaStatus& status, const Effects& effects);
  void judge_commits(const ReplicaStatus& status);
  void judge_moves(const ReplicaStatus& status, const Effects& effects);

  const Subject& subject_;
  Judge& judge_;
  MatchChecker matches_;
  LogIndex committed_;       ///< The commit index at the end of the last turn.
  std::vector<Term> risen_;  ///< Scratch: the terms of the entries committed since then.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_JUDGING_RAFT_JUDGE_H_
