// What a replica tells an archive of each entry that it applies. No decision depends on it.
#ifndef METASTORE_CORE_REPLICA_BOUNDARY_APPLIED_ENTRY_H_
#define METASTORE_CORE_REPLICA_BOUNDARY_APPLIED_ENTRY_H_

#include <cstdint>

#include "core/base/bytes.h"
#include "core/base/tagged.h"

namespace metastore {

/// The replicated state after one entry. Members of one cluster have equal points.
struct AppliedPoint {
  LogIndex index;
  Term term;
  Revision revision;
  std::uint64_t state_hash = 0;    ///< kv::Applier::hash()
  std::uint64_t members_hash = 0;  ///< It covers random data ids, so it differs after a restore.
  bool operator==(const AppliedPoint&) const = default;
};

struct AppliedEntry {
  AppliedPoint point;
  Bytes command;        ///< Empty if the entry has none.
  bool follows = true;  ///< False if the state comes from a start or from a snapshot, and not from an entry.
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_BOUNDARY_APPLIED_ENTRY_H_
