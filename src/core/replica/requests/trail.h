// What a turn did that its effects do not show: which request became which entry, and what the entry changed. Only a
// replay keeps a trail, for `explain` and the oracles. No decision reads it.
#ifndef METASTORE_CORE_REPLICA_REQUESTS_TRAIL_H_
#define METASTORE_CORE_REPLICA_REQUESTS_TRAIL_H_

#include <optional>
#include <utility>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/error.h"
#include "core/base/tagged.h"
#include "core/kv/applier.h"
#include "core/raft/types.h"
#include "core/replica/requests/waiting.h"

namespace metastore {

struct Trail {
  /// A copy of a record, because a compaction in the same turn may free it.
  struct Change {
    bool is_delete = false;
    Bytes record;  ///< An mvccpb.KeyValue.
  };
  struct Command {
    raft::Entry entry;
    std::optional<Waiting::Key> key;  ///< If this member proposed it.
    std::optional<ErrorCode> error;   ///< Why it was refused.
    Revision revision;                ///< The store's, afterwards.
    std::vector<Change> changes = {};
  };

  /// `before`: the store's revision before the command.
  void on_applied(const raft::Entry& entry, std::optional<Waiting::Key> key, const kv::Applied& result,
                  const mvcc::Store& store, Revision before);

  std::vector<std::pair<Waiting::Key, RequestId>> proposed;
  std::vector<Command> applied;
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_TRAIL_H_
