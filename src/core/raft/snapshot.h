// Snapshots for peers that need entries which have left memory (thesis 5; law 3). Raft decides that a peer needs one,
// and knows its mark; the replica reads, sends and installs the data. A snapshot has only committed entries, so it may
// be installed even if the leader has changed meanwhile.
#ifndef METASTORE_CORE_RAFT_SNAPSHOT_H_
#define METASTORE_CORE_RAFT_SNAPSHOT_H_

#include "core/raft/state.h"

namespace metastore::raft {

/// Asks the replica for a snapshot, because the peer cannot catch up from this log. Requires: role == Role::leader.
void want_snapshot(State& state, MemberId id, Peer& peer, Output& out);
/// The peer accepts entries again after a snapshot. The entries that it lacks are held until memory would keep
/// them anyway.
void hold_behind_snapshot(const State& state, Peer& peer);
/// Entries after this index are kept for peers that receive, or have just received, a snapshot.
LogIndex held_index(const State& state);

void on_snapshot_offer(State& state, MemberId from, const SnapshotOffer& offer, Output& out);
/// See Raft::install_snapshot. Requires: mark.term <= state.term, which holds once the offer has arrived.
std::optional<LogWriteId> install(State& state, const Mark& mark, Output& out);

}  // namespace metastore::raft

#endif  // METASTORE_CORE_RAFT_SNAPSHOT_H_
