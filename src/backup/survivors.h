// Finds the changes that a compaction leaves, by the rule of mvcc::Store, and counts the keys. It needs no store, and
// keeps neither keys nor values.
#ifndef METASTORE_BACKUP_SURVIVORS_H_
#define METASTORE_BACKUP_SURVIVORS_H_

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "backup/sha256.h"
#include "core/mvcc/revision.h"

namespace metastore::backup {

class Survivors {
 public:
  explicit Survivors(Revision compacted) : compacted_(compacted) {}

  /// Returns the revision of the value that the change replaces, if any.   Requires: revisions rise.
  std::optional<mvcc::RevisionPair> add(BytesView key, mvcc::RevisionPair revision, bool is_tombstone);
  /// After the last change.
  std::uint64_t live_keys() const { return live_keys_; }
  bool contains(mvcc::RevisionPair revision) const { return !left_out_.contains(revision); }
  /// Frees what contains() does not need. No change may be added afterwards.
  void forget_keys() { newest_.clear(); }

 private:
  /// Half of a key's SHA-256. It is shorter than most keys, and no client can make two of them equal.
  using Digest = std::pair<std::uint64_t, std::uint64_t>;

  const Revision compacted_;
  Sha256 hash_;
  /// A digest picks one of them. Many flat trees are twice as fast as a deep one.
  std::vector<absl::btree_map<Digest, mvcc::RevisionPair>> newest_{4'096};
  std::uint64_t live_keys_ = 0;
  absl::btree_set<mvcc::RevisionPair> left_out_;
};

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_SURVIVORS_H_
