// The rows of a baseline: the leader's users, roles, member attributes and lease checkpoints. Members and offline
// commands apply them in the same way. maintenance/state_baseline.h says when a leader proposes them.
#ifndef METASTORE_CORE_REPLICA_STORED_BASELINE_H_
#define METASTORE_CORE_REPLICA_STORED_BASELINE_H_

#include "core/kv/applier.h"
#include "core/replica/stored/members.h"

namespace metastore {

Bytes baseline_of(const kv::Applier& applier, const Members& members);
/// Applies the rows of a baseline. Empty rows are no baseline, and change nothing.
void apply_baseline(BytesView rows, kv::Applier& applier, Members& members, Instant now);

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_STORED_BASELINE_H_
