// Reads what is left of a damaged log: it skips damage, and finds the records behind it by their checksums. It returns
// only entries that continue a checkpoint without a hole, and changes nothing. A member must never start from this,
// because it may have acknowledged more.
#ifndef METASTORE_STORAGE_LOG_SALVAGE_H_
#define METASTORE_STORAGE_LOG_SALVAGE_H_

#include <string>
#include <vector>

#include "core/host/port/files.h"
#include "core/raft/types.h"

namespace metastore::storage {

struct SalvagedLog {
  std::vector<raft::Entry> entries;  ///< They follow the checkpoint.
  LogIndex reached;                  ///< The log has reached at least this index.
  bool has_mark = false;             ///< It has a mark at the checkpoint.
  std::vector<std::string> damage;   ///< One sentence for each damaged or missing segment.
};

/// Errors: the directory cannot be listed, or a segment cannot be opened.
port::StorageResult<SalvagedLog> salvage_log(port::Files& files, std::string_view directory,
                                             const raft::Mark& checkpoint);

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_LOG_SALVAGE_H_
