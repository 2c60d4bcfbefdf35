// Replication of the log: a leader opens its term, appends and commits; followers acknowledge (thesis 3.5, 3.6.2,
// 10.2.1). A leader sends appends once a turn, in send_appends. A follower's reply waits until its claims are durable.
#ifndef METASTORE_CORE_RAFT_REPLICATION_H_
#define METASTORE_CORE_RAFT_REPLICATION_H_

#include "core/raft/state.h"

namespace metastore::raft {

/// Begins a leadership: appends the empty entry that opens the term, and starts to track every peer.
void open_term(State& state, Output& out);
/// Appends one entry of the leader's own term. Requires: role == Role::leader.
LogIndex append_own(State& state, EntryType type, Bytes data, Output& out);

void on_append_request(State& state, MemberId from, const AppendRequest& request, Output& out);
void on_append_reply(State& state, MemberId from, const AppendReply& reply, Output& out);

/// Raises commit to the highest index persisted by a quorum.
/// Why:      only entries of the current term are committed by counting; they commit all earlier ones (thesis 3.6.2).
/// Requires: role == Role::leader.        Ensures: commit never falls.
/// Test:     testdata/commit_older_term.txt
void advance_commit(State& state, Output& out);
/// Begins and confirms ReadIndex rounds, and answers the members that wait for them. Requires: role == Role::leader.
void advance_reads(State& state, Output& out);
/// Sends to every peer what is due: new entries within its window, a probe, a heartbeat, a commit index or a round.
/// Requires: role == Role::leader.
void send_appends(State& state, Output& out);
/// Sends entries that were read from disk, if they are still the next ones for the peer. Requires: role ==
/// Role::leader.
void send_read_entries(State& state, const LogRead& read, std::vector<Entry> entries, Output& out);

}  // namespace metastore::raft

#endif  // METASTORE_CORE_RAFT_REPLICATION_H_
