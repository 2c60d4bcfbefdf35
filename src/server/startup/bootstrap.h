// What the bootstrap flags say: the cluster that they would make, and whether a member list fits them.
#ifndef METASTORE_SERVER_STARTUP_BOOTSTRAP_H_
#define METASTORE_SERVER_STARTUP_BOOTSTRAP_H_

#include <optional>
#include <string>
#include <vector>

#include "net/peer/peer_link.h"
#include "server/flags/configuration.h"
#include "server/flags/member_options.h"

namespace metastore::server {

/// The cluster that the flags would bootstrap.
MemberOptions::NewCluster new_cluster_of(const Configuration& configuration);
TokenHash token_of(const Configuration& configuration);
/// Whether the answering cluster was created with this token. Then the id or the data id of a member follows from it.
bool has_token(const net::Roster& roster, const Configuration& configuration);
/// The members that the roster lists at these sorted URLs. A member that lags may list a former one and its successor.
std::vector<Peer> listed_at(const net::Roster& roster, const std::vector<std::string>& urls);
/// Whether the caller's cluster lists another directory in the place of `self`: under its id, or at its URLs if that
/// cluster has its token. The cluster id may differ, because a restore or a new peer URL changes what the flags yield.
bool contradicts(const net::Introduction& caller, const net::PeerIdentity& self, const std::vector<std::string>& urls,
                 TokenHash token);

/// How long a first start waits for the addresses of its own names, which may appear after the process. As in etcd.
inline constexpr Duration resolving_time = Duration::seconds(30);
/// If the other spelling of this member's URLs resolves to the advertised addresses, it takes their place, and the
/// bootstrap flags have no mistake. Returns false while a name has no address, and never waits for one.
bool resolve_own_urls(Configuration& configuration, port::Network& network);

/// A member with data ignores the bootstrap flags. Returns a log line if they differ from the data.
std::optional<LogLine> ignored_flags(const Configuration& configuration, MemberId self, ClusterId cluster,
                                     const Members& members, port::Network* network);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_STARTUP_BOOTSTRAP_H_
