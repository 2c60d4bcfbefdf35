// Tells the ServiceOracle (liveness/quorum-serves) when one member serves as leader, and what may delay the election of
// the next leader. The oracle decides how long a quorum may be without service. Other oracles demand a cause for each
// of these delays: raft/no-needless-election, liveness/stays-connected and liveness/no-self-made-fault.
#ifndef METASTORE_SIM_ORACLES_LIVENESS_SERVICE_OBSERVER_H_
#define METASTORE_SIM_ORACLES_LIVENESS_SERVICE_OBSERVER_H_

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <utility>

#include "sim/oracles/liveness/service.h"
#include "sim/oracles/raft/raft_oracles.h"
#include "sim/oracles/subject.h"

namespace metastore::sim {

class ServiceObserver {
 public:
  ServiceObserver(const Subject& subject, ServiceOracle& service, RaftOracles& raft_oracles)
      : subject_(subject), service_(service), raft_oracles_(raft_oracles) {}

  void on_input(const Input& input);
  void on_turn(const ReplicaStatus& status, const Effects& effects);
  void on_paused();
  /// The member is about to go down. Without power, the operating system does not close its connections.
  void on_stopping(bool has_power);
  /// The state of the member, without `speaks_to`.
  RunningMember running_member() const;

 private:
  /// It leads, accepts proposals, and has committed an entry of its term.
  bool is_serving(const ReplicaStatus& status) const;
  void hear_of_disk(LogWriteId written);
  /// Whether the refused vote has a reason that costs the candidate time: there is another candidate, this member's log
  /// is longer, or this member has not noticed yet that its leader is gone.
  bool may_refuse(const raft::VoteReply& refusal, const ReplicaStatus& status, MemberId candidate) const;
  void see_followers_catch_up(const ReplicaStatus& status);

  const Subject& subject_;
  ServiceOracle& service_;
  RaftOracles& raft_oracles_;
  /// Log writes that are not durable yet, with their start times.
  std::deque<std::pair<LogWriteId, Instant>> unwritten_;
  LogWriteId vote_write_;                      ///< The last one with a vote, while no leader was known.
  std::map<std::uint64_t, Instant> fetching_;  ///< When each fetch under way began.
  std::set<MemberId> offered_;      ///< Peers that have accepted no entries since they were offered a snapshot.
  std::uint64_t overflowed_ = 0;    ///< Messages to peers that were dropped because a queue was full.
  std::uint64_t connections_ = 0;   ///< To peers, as often as one was made.
  bool is_installing_ = false;      ///< Its log starts at the mark of a snapshot that is not installed yet.
  MemberId leader_;                 ///< That it followed at its last turn.
  MemberId refused_;                ///< The last leader that was unreachable, until its next message.
  bool serves_ = false;             ///< is_serving(), at its last turn.
  bool has_resigned_ = false;       ///< It served as leader, and gave that up for another member.
  std::pair<Term, bool> unserved_;  ///< The last term that it led without serving, and whether it was handing over.
  LogIndex last_before_;            ///< The end of its log when that began.
  std::uint64_t caught_up_ = 0;     ///< The followers' match indexes up to that end, added up.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_LIVENESS_SERVICE_OBSERVER_H_
