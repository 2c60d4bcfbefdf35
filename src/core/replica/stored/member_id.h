// Member and cluster ids, computed as in etcd (etcd: Cluster). A cluster with the same peer URLs and token has the same
// ids in etcd and in MetaStore. Tools show these ids, and log files contain them.
#ifndef METASTORE_CORE_REPLICA_STORED_MEMBER_ID_H_
#define METASTORE_CORE_REPLICA_STORED_MEMBER_ID_H_

#include <string>
#include <string_view>
#include <vector>

#include "core/base/tagged.h"
#include "core/base/time.h"

namespace metastore {

/// The id of an initial member of a new cluster. The order of `peer_urls` does not matter.
MemberId member_id(std::vector<std::string> peer_urls, std::string_view cluster_token);
/// The id of a member that is added later. It depends on the time, so a member that is added again gets a new id.
MemberId member_id(std::vector<std::string> peer_urls, WallTime added);

/// The id of a cluster with these initial members. Their order does not matter.
ClusterId cluster_id(std::vector<MemberId> members);

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_STORED_MEMBER_ID_H_
