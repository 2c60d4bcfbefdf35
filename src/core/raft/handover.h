// Leader transfer (thesis 3.10): the leader accepts no proposals, waits until its successor has its whole log, and
// tells it to campaign at once. The successor must still win the election. If there is no new leader after an election
// timeout, the old one continues to lead.
#ifndef METASTORE_CORE_RAFT_HANDOVER_H_
#define METASTORE_CORE_RAFT_HANDOVER_H_

#include "core/raft/state.h"

namespace metastore::raft {

/// Requires: this member leads, and `to` is another voter.
void begin_handover(State& state, MemberId to, Output& out);
/// Tells the successor to campaign once it has the whole log. Ends a transfer that takes too long. Requires: role ==
/// Role::leader.
void advance_handover(State& state, Output& out);
/// Every choice of a successor is made here. It prefers, in this order: a voter that responds, a log that can win the
/// election, a better rating, and a longer log. So a leader that must go finds a successor even among sick voters.
/// Returns 0 without candidates.   Requires: they are other voters, and this member leads.
MemberId choose_successor(const State& state, Instant now, const std::vector<MemberId>& candidates);

/// A leader that must step down tells its successor to campaign. Requires: role == Role::leader.
void hand_over_to_best(State& state, Output& out);

}  // namespace metastore::raft

#endif  // METASTORE_CORE_RAFT_HANDOVER_H_
