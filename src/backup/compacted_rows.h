// Finds the records in an engine that a compaction has removed. They stay there for a while: for a slow reader, for an
// earlier backup, or for the flight recorder. The rule is that of mvcc::Store.
#ifndef METASTORE_BACKUP_COMPACTED_ROWS_H_
#define METASTORE_BACKUP_COMPACTED_ROWS_H_

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <array>

#include "core/base/bytes.h"
#include "core/mvcc/revision.h"

namespace metastore::backup {

class CompactedRows {
 public:
  explicit CompactedRows(Revision compacted = mvcc::never_compacted) : compacted_(compacted) {}

  Revision compacted() const { return compacted_; }
  /// Takes the records up to compacted(), in the order of their revisions.
  void add(mvcc::RevisionPair revision, bool is_tombstone, BytesView message);
  /// All were added.
  void finish() { newest_.clear(); }
  bool contains(mvcc::RevisionPair revision) const { return removed_.contains(revision); }

 private:
  /// Half of a key's SHA-256. It is shorter than most keys, and no client can make two of them equal.
  using Digest = std::array<char, 16>;

  Revision compacted_;
  absl::btree_map<Digest, mvcc::RevisionPair> newest_;
  absl::btree_set<mvcc::RevisionPair> removed_;
};

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_COMPACTED_ROWS_H_
