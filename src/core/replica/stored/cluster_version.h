// The cluster's version: the smallest version that a member has published, as in etcd (etcd: Cluster). Members publish
// their versions in the log, and the leader proposes the cluster's version there. It never falls, because older members
// might be unable to read what newer ones have written.
#ifndef METASTORE_CORE_REPLICA_STORED_CLUSTER_VERSION_H_
#define METASTORE_CORE_REPLICA_STORED_CLUSTER_VERSION_H_

#include <optional>
#include <string>
#include <string_view>

#include "core/replica/stored/members.h"

namespace metastore {

/// The smallest version of all members, with patch level 0. `own` is the version of `self` and overrides the table.
/// None while another member has not published its version.
std::optional<std::string> version_of_all(const Members& members, MemberId self, std::string_view own);

/// Whether `version` is newer than `current`. An empty `current` means that the cluster has no version yet.
bool is_newer(std::string_view version, std::string_view current);

/// Whether etcd would downgrade a cluster of the version `current` to `target`: only to the previous minor version.
bool is_downgrade_target(std::string_view target, std::string_view current);

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_STORED_CLUSTER_VERSION_H_
