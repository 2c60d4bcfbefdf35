// Finds logs that have gone back in time, which Raft assumes never to happen (decisions: Directories that go back in
// time). A message that looks like a loss may merely be late. So the leader only states what it knows, and the run that
// receives this compares it with its own log. It must never stop a member whose disk has kept all that it synced,
// unless the leader contradicts a committed entry.
#ifndef METASTORE_CORE_REPLICA_MEMBERS_LOG_LOSS_H_
#define METASTORE_CORE_REPLICA_MEMBERS_LOG_LOSS_H_

#include "core/replica/boundary/effects.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

/// As the leader: answers a reply that contradicts what it knows. Returns false if Raft must not see the reply.
bool screen(ReplicaState& state, MemberId from, const raft::AppendReply& reply);
/// Stops this member, and returns false, if the leader has other entries where some are committed here.
bool screen(const ReplicaState& state, const raft::AppendRequest& request, Effects& effects);
/// Stops this member if it lacks what it has acknowledged.
void on_reminder(const ReplicaState& state, const LogReminder& reminder, Effects& effects);

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MEMBERS_LOG_LOSS_H_
