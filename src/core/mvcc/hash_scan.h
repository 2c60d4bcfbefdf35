// The hash that HashKV returns. It equals etcd's, so that a member can be compared with an etcd member that holds the
// same data. It is the CRC-32C of the word "key" and of all changes up to a revision that a compaction has kept, in
// their order. Each change contributes its revision (17 bytes, or 18 for a tombstone) and its message.
// The store has no ordered list of the changes that were kept from before the compact revision. So a scan first finds
// them by key and sorts them. It never changes the store.
#ifndef METASTORE_CORE_MVCC_HASH_SCAN_H_
#define METASTORE_CORE_MVCC_HASH_SCAN_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/fields.h"
#include "core/mvcc/record.h"
#include "core/mvcc/revision.h"
#include "core/mvcc/store.h"

namespace metastore::mvcc {

/// The hash of all changes up to `revision` that a compaction at `compacted` has kept.
struct HashOfKeys {
  Revision revision;
  Revision compacted;
  std::uint32_t hash = 0;
  METASTORE_FIELDS(revision, compacted, hash);
};

class HashScan {
 public:
  /// Requires: store.check_readable(revision), or `revision` is negative, which means that there is nothing to hash.
  HashScan(const Store& store, Revision revision);

  /// Continues until it has done about as much work as hashing `bytes` takes. Returns true once the result has its
  /// hash. It stops early if one of due() is missing.
  /// Requires: the store has not been compacted since the scan began.
  bool go_on(const Store& store, std::uint64_t bytes);
  /// The records that it hashes next.
  const std::vector<Record>& due() const { return due_; }
  const HashOfKeys& result() const { return result_; }

 private:
  enum class Phase : std::uint8_t { selecting, merging, following, finished };
  struct Selected {
    RevisionPair revision;
    Record record;
  };
  /// Records that were found and sorted together.
  struct Run {
    std::vector<Selected> selected;
    std::size_t next = 0;
    const Selected& front() const { return selected[next]; }
  };

  void select(const Store& store, std::uint64_t& bytes);
  void merge(std::uint64_t& bytes);
  void follow(const Store& store, std::uint64_t& bytes);
  void add(Record record, std::uint64_t& bytes);
  void hash_bump_before(Revision next);

  HashOfKeys result_;
  Phase phase_;
  Revision selected_at_;
  Revision bump_;  ///< Of the empty row, until it is hashed.
  bool found_any_;
  std::string next_key_;   ///< Where to continue selecting.
  std::vector<Run> runs_;  ///< A heap ordered by each run's first record, during the merge.
  RevisionPair next_;      ///< Where to continue in the history.
  std::vector<Record> due_;
};

/// Computes the whole hash at once.   Bounds: O(keys + history).
/// Requires: store.check_readable(revision), and no value is missing.
std::uint32_t hash_kv(const Store& store, Revision revision);

}  // namespace metastore::mvcc

#endif  // METASTORE_CORE_MVCC_HASH_SCAN_H_
