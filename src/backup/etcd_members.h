// The members in etcd's files *.snap. Up to 3.5, these files and the log behind them say who belongs to the cluster.
// The database of those releases can miss a promotion, or list the members of the cluster that it was restored from.
// Source: etcd's server/etcdserver/api/snap/snapshotter.go, v2store/node.go and membership/store.go.
#ifndef METASTORE_BACKUP_ETCD_MEMBERS_H_
#define METASTORE_BACKUP_ETCD_MEMBERS_H_

#include <optional>
#include <string>

#include "backup/v2_keys.h"
#include "core/base/bytes.h"
#include "core/raft/types.h"
#include "core/replica/stored/members.h"

namespace metastore::backup {

struct SnapFile {
  LogIndex index;
  Members members;
  V2Keys v2_keys = {};
};

/// None if the file is damaged, or has no members.
std::optional<SnapFile> decode_snap_file(BytesView bytes);
Bytes encode_snap_file(const raft::Mark& mark, const Members& members, const std::string& cluster_version);
std::string snap_file_name(const raft::Mark& mark);

raft::ConfState conf_state_of(const Members& members);
/// As in the row confState of etcd's database.
std::string conf_state_json(const raft::ConfState& conf_state);

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_ETCD_MEMBERS_H_
