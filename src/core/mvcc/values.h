// Which large values are in memory (decisions: Values past a budget). A watermark divides the large records by
// revision. Those from it on are cached. An older one is in memory only while it is lent to a reader. This class never
// reads a disk, and no result may depend on what it has.
#ifndef METASTORE_CORE_MVCC_VALUES_H_
#define METASTORE_CORE_MVCC_VALUES_H_

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <cstdint>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/fields.h"
#include "core/base/limits.h"
#include "core/mvcc/arena.h"
#include "core/mvcc/holds.h"
#include "core/mvcc/record.h"

namespace metastore::mvcc {

/// A value of more bytes is large in every store.
inline constexpr std::uint64_t small_value_bytes_max = 1'024;

/// How a store keeps its values.
struct Residence {
  std::uint64_t small_value_bytes = Limits().small_value_bytes;
  bool has_disk = false;      ///< A restoration leaves the large values where it has read them.
  bool keeps_copies = false;  ///< Of missing values, for recall(). Only replays and the simulator do.
};

class Values {
 public:
  explicit Values(const Residence& residence) : residence_(residence) {}

  const Residence& residence() const { return residence_; }
  bool is_large(BytesView value) const {
    return value.size() > residence_.small_value_bytes || value.size() > small_value_bytes_max;
  }

  /// Takes a new large record. An empty message makes it a missing one, which requires that no record is cached.
  void add(Record record, Bytes message);
  void erase(Record record);
  /// None unless the store has a large record with this revision.
  Record find(RevisionPair revision) const;

  /// Whether the record's message is so long that sharing it costs less than a copy.
  bool is_worth_sharing(Record record) const {
    return record.is_large() && record.size() / 8 > residence_.small_value_bytes;
  }
  /// Requires: the record is large, and not missing.
  const Bytes& share(Record record) const;

  /// These count whole messages.
  std::uint64_t cached_bytes() const { return cached_bytes_; }
  std::uint64_t lent_bytes() const { return lent_bytes_; }
  std::uint64_t missing_bytes() const { return missing_bytes_; }
  std::uint64_t index_bytes() const { return nodes_.used_bytes(); }
  bool has_missing() const { return missing_bytes_ > 0; }

  /// Whether the oldest cached record lies at or before `revision`.
  bool can_drop(Revision revision) const;
  /// Raises the watermark by one record. It stays as a lent one if it is held.   Requires: a record is cached.
  void drop_oldest(const Holds& holds);
  /// The records just below the watermark, newest first, as long as they have no more than `bytes` together. A first
  /// one may have up to `first_bytes`.
  std::vector<Record> below_watermark(std::uint64_t bytes, std::uint64_t first_bytes) const;
  /// Lowers the watermark as far as the records below it are in memory.
  void cache_lent();

  /// Requires: the record is missing, and `message` has its digest.
  void lend(Record record, Bytes message);
  /// Drops the value, if it is lent.
  void take_back(RevisionPair revision);

  /// Does nothing without keeps_copies, or for a record that is not missing.
  void keep_copy(RevisionPair revision, BytesView message);
  /// The message of any record.   Requires: keeps_copies, or it is not missing.
  BytesView recall(Record record) const;
  BytesView recall_value(Record record) const;

  void check_invariants() const;

 private:
  struct Large {
    Record record;
    Bytes message;  ///< Empty while it is missing.
  };
  using Records = absl::btree_map<RevisionPair, Large, std::less<RevisionPair>,
                                  ArenaAllocator<std::pair<const RevisionPair, Large>>>;

  void drop(Records::value_type& large);
  /// An anchor's store begins with all values cached.
  void on_loaded();

  const Residence residence_;
  /// The heap would put these long-lived nodes among cached values of their size. Then eviction would free no page.
  Arena nodes_{1};
  Records records_{std::less<RevisionPair>(), Records::allocator_type(nodes_)};
  RevisionPair watermark_;
  absl::btree_set<RevisionPair> lent_;
  absl::btree_map<RevisionPair, Bytes> copies_;
  std::uint64_t cached_bytes_ = 0;
  std::uint64_t lent_bytes_ = 0;
  std::uint64_t missing_bytes_ = 0;

  // Rebuilt: nodes_, records_, copies_, cached_bytes_, lent_bytes_, missing_bytes_.
  METASTORE_FIELDS(watermark_, lent_);
};

}  // namespace metastore::mvcc

#endif  // METASTORE_CORE_MVCC_VALUES_H_
