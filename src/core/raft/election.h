// Elections: deadlines, pre-votes, votes and stepping down (thesis 3.4, 3.6.1, 4.2.3, 9.6). The outbox holds each
// message back until the term and vote that it claims are durable.
#ifndef METASTORE_CORE_RAFT_ELECTION_H_
#define METASTORE_CORE_RAFT_ELECTION_H_

#include "core/raft/state.h"

namespace metastore::raft {

/// Draws a new deadline: now plus [T, 1.2 T), where T is the election timeout.
void reset_election_deadline(State& state);
/// Becomes a follower from any role. `leader` is 0 if the leader of `term` is unknown. Requires: term >= state.term.
void become_follower(State& state, Term term, MemberId leader, Output& out);
/// The leader has stepped down or is unreachable. This member asks for pre-votes soon, unless it hears from the leader
/// again.
void forget_leader(State& state, Output& out);
/// The term and vote are durable, and their write has taken so long.
void on_vote_written(State& state, Duration took);
/// Instant::never() for a member that may not campaign. Requires: role != Role::leader.
Instant election_due_at(const State& state);
/// A message shows that `from` leads `term`. Requires: term >= state.term.
void hear_leader(State& state, MemberId from, Term term, Output& out);
/// The election deadline has passed. Requires: role != Role::leader.
void on_election_deadline(State& state, Output& out);
/// Notes whether the other voters make a new entry durable before this member does. One entry is compared at a time.
/// Requires: role == Role::leader. Call it before new entries are written.
void compare_disks(State& state);
/// A leader steps down if it has not heard from a quorum for an election timeout, or if its disk is that far behind the
/// other voters (decisions: Slow disks).
void check_leadership(State& state, Output& out);
/// The time at which check_leadership() will step down. Requires: role == Role::leader.
Instant leadership_ends_at(const State& state);

void on_timeout_now(State& state, MemberId from, const TimeoutNow& order, Output& out);
void on_vote_request(State& state, MemberId from, const VoteRequest& request, Output& out);
void on_vote_reply(State& state, MemberId from, const VoteReply& reply, Output& out);

}  // namespace metastore::raft

#endif  // METASTORE_CORE_RAFT_ELECTION_H_
