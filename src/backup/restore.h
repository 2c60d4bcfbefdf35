// Makes the data directory of a new cluster's member from a state. The state becomes its checkpoint, and its log begins
// with a mark, so members that join later receive the state as a snapshot.
// The identity is written first and says that there is a log. The log is written last, in one atomic step. A member
// refuses every directory in between, so an interrupted restore never serves a part of the data.
#ifndef METASTORE_BACKUP_RESTORE_H_
#define METASTORE_BACKUP_RESTORE_H_

#include <cstdint>
#include <string_view>
#include <vector>

#include "backup/etcd_changes.h"
#include "backup/offline_state.h"
#include "core/host/port/engine.h"
#include "core/host/port/executors.h"
#include "core/kv/applier.h"
#include "core/replica/stored/members.h"
#include "storage/wal_record.h"

namespace metastore::backup {

struct RestoredMember {
  DataId data_id;  ///< Drawn at random.
  storage::Metadata metadata;
  std::vector<Member> members;  ///< The whole new cluster.
  bool asks_for_raise = false;
};

/// Makes `state` the checkpoint at `mark`, with these members and this version in place of its own.
/// Requires: the engine is empty. `progress` may be null, here and below. `changes`: see Database.
port::StorageStatus write_checkpoint(const OfflineState& state, const Members& members,
                                     std::string_view cluster_version, const raft::Mark& mark, port::Engines& engines,
                                     port::Logger* progress, const FileChanges* changes = nullptr);
/// Errors: the engine cannot store the state.
port::StorageStatus check_storable(const kv::Applier& state);
port::StorageStatus check_storable(BytesView account_name);

/// Requires: the directory holds no member.
port::StorageStatus restore(const OfflineState& state, const RestoredMember& member, port::Files& files,
                            port::Engines& engines, port::Logger* progress, const FileChanges* changes = nullptr);

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_RESTORE_H_
