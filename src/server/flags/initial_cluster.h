// The first members of a new cluster, from the flags: etcd's --initial-cluster with its checks (etcd: Flags). The short
// form, for trying things out, is translated into etcd's flags and has no other effect.
#ifndef METASTORE_SERVER_FLAGS_INITIAL_CLUSTER_H_
#define METASTORE_SERVER_FLAGS_INITIAL_CLUSTER_H_

#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "server/flags/configuration.h"
#include "server/flags/flags.h"

namespace metastore::server {

/// The URLs of a comma-separated list as the cluster stores them: sorted, and each only once. Never empty.
std::vector<std::string> stored_urls(std::string_view list);

/// Replaces --id, --cluster, --port, --grpc-addr and --join by the flags that they stand for. Returns `flags` unchanged
/// if none of them is set. Errors: a sentence that says what to change, as below.
Result<Flags, std::string> without_short_form(Flags flags);

/// `peer_urls`: the sorted URLs that this member advertises. The result need not contain this member.
Result<std::vector<InitialMember>, std::string> initial_cluster_of(const Flags& flags,
                                                                   const std::vector<std::string>& peer_urls);

/// The configuration of a first start at which discovery has found `members`, and this member among them as `self`.
Result<Configuration, std::string> with_members(Configuration configuration, const std::string& members,
                                                const std::string& self);

/// Checks that this member is in its initial cluster, with the URLs that it advertises.
Status<std::string> check_self(const Configuration& configuration);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_INITIAL_CLUSTER_H_
