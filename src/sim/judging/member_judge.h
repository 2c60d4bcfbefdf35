// Shows each input and each turn of one machine's member to the checkers, and gives their violations to the run's
// Judge. It lives as long as the machine, through all runs of the member.
#ifndef METASTORE_SIM_JUDGING_MEMBER_JUDGE_H_
#define METASTORE_SIM_JUDGING_MEMBER_JUDGE_H_

#include <cstdint>
#include <map>
#include <string>

#include "sim/checkers/backlog.h"
#include "sim/checkers/changes.h"
#include "sim/checkers/leaderless.h"
#include "sim/checkers/streams.h"
#include "sim/clients/recipe_steps.h"
#include "sim/judge.h"
#include "sim/judging/answer_judge.h"
#include "sim/judging/handover_judge.h"
#include "sim/judging/lease_judge.h"
#include "sim/judging/memory_judge.h"
#include "sim/judging/raft_judge.h"
#include "sim/judging/refusal_judge.h"
#include "sim/judging/service_judge.h"
#include "sim/judging/subject.h"
#include "sim/judging/waiter_judge.h"
#include "sim/recordings/twin.h"

namespace metastore::sim {

class MemberJudge {
 public:
  MemberJudge(const Subject& subject, Judge& judge) : subject_(subject), judge_(judge) {}

  /// `boots` counts the starts of the machine, this one included.
  void on_booted(const MemberSettings& settings, std::uint64_t boots);
  void on_input(const Input& input, BytesView encoded);
  void on_turn(const ReplicaStatus& status, const Effects& effects);
  void on_paused() { service_.on_paused(); }
  void on_resumed(Duration paused);
  /// The member is about to go down, with or without the machine's power.
  void on_stopping(bool has_power);
  RunningMember running_member() const { return service_.running_member(); }
  void count(Counts& counts) const;

 private:
  void judge_twin(std::string complaint);
  /// The one clock of the run, as a recording's wall clock.
  WallTime wall_now() const { return {(subject_.world.now() - Instant()).nanoseconds()}; }
  void judge_replies(const Effects& effects);
  void judge_backlog(const ReplicaStatus& status, const Effects& effects);
  void judge_refusals(const ReplicaStatus& status, const Effects& effects);
  void judge_log_files();
  /// A member of an older command level stops at an entry that it does not know.
  void judge_level(const Effects& effects);
  void judge_hashes(const ReplicaStatus& status, const Effects& effects);
  void hear_of_change(const ClientRequest& request, Instant now);
  void judge_changes(const Effects& effects);
  void judge_streams(const ReplicaStatus& status, const Effects& effects);
  /// Requires: the ReplyChecker has not seen the replies of this turn yet.
  void judge_ends(const Effects& effects);
  /// Reports an automatic compaction to the history before it removes anything.
  void announce_compactions(const Effects& effects);

  const Subject& subject_;
  Judge& judge_;
  RaftJudge raft_{subject_, judge_};
  LeaseJudge leases_{subject_, judge_};
  ServiceJudge service_{subject_, judge_};
  AnswerJudge answers_{subject_, judge_};
  MemoryJudge memory_{subject_, judge_};
  WaiterJudge waiters_{subject_, judge_};
  HandoverJudge handover_{subject_, judge_};
  Twin twin_{Prng(subject_.plan.seed, "twin"), subject_.machine == 1 + subject_.plan.seed % subject_.plan.members,
             judge_.recordings(), subject_.machine};
  RecipeSteps recipe_steps_{subject_.history, judge_, subject_.machine};
  std::optional<RefusalJudge> refusals_;
  LeaderlessChecker leaderless_;
  ChangeChecker changes_{MemberId(), Duration()};
  StreamChecker streams_;
  BacklogChecker backlog_{Limits()};
  std::map<RequestId, Request> hashes_asked_;  ///< Without a reply yet.
  std::uint64_t life_ = 0;                     ///< Tells this run of the member from all runs on all machines.
  std::uint64_t turns_ = 0;
  std::uint64_t invariants_due_ = 0;  ///< The turn of the next check of invariants.
  std::uint64_t half_applied_ = 0;    ///< Turns that ended within an entry.
  std::uint64_t overloaded_turns_ = 0;
  // The counts of former runs of the member.
  std::uint64_t changes_judged_ = 0;
  std::uint64_t streams_expired_ = 0;
  BacklogCounts backlog_counts_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_JUDGING_MEMBER_JUDGE_H_
