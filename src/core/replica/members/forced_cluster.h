// --force-new-cluster: one member continues alone with its own log, because the others are lost for good. The other
// members are removed, so their ids never return. The whole log counts as committed. Some of its entries may never have
// been committed, but the recorded commit index is often too old, and no acknowledged write may be lost. The change is
// one log write, made before the replica exists. A raise of the revision (stored/raise.h) is its first entry, so no
// crash leaves the member alone without it.
#ifndef METASTORE_CORE_REPLICA_MEMBERS_FORCED_CLUSTER_H_
#define METASTORE_CORE_REPLICA_MEMBERS_FORCED_CLUSTER_H_

#include <optional>

#include "core/replica/boundary/config.h"

namespace metastore {

/// The configuration once the whole log is committed.
raft::ConfState last_configuration(const raft::Recovered& log);

/// Whether a quorum without `self` may have committed writes.
bool may_have_missed_writes(const raft::Recovered& log, MemberId self);

/// Appends entries to the log in `recovered` that leave `self` as the only member, and marks the whole log as
/// committed. Returns the log write that makes this durable. None if there is nothing to append.
/// Requires: `self` is in the last configuration.
std::optional<raft::LogWrite> force_new_cluster(Recovered& recovered, MemberId self,
                                                const std::optional<kv::RevisionRaise>& raise = {});

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MEMBERS_FORCED_CLUSTER_H_
