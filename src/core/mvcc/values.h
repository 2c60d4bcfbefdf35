// Which large values are in memory (decisions: Values past a budget). A watermark divides the large records by
// revision. Those from it on are cached, and so are some older favorites. Any other value is in memory only while it is
// lent to readers. This class never reads a disk, and no result may depend on what it has.
// A record has its own message and the number of its holders, so lending a value searches no tree.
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

/// Names a large record that a compaction may free meanwhile. Only its revision is saved. The rest saves the search,
/// until the store frees any large record.
struct Bookmark : RevisionPair {
  Record record = {};
  std::uint64_t erasures = UINT64_MAX;
};

class Values {
 public:
  explicit Values(const Residence& residence) : residence_(residence) {}
  Values(const Values&) = delete;
  Values& operator=(const Values&) = delete;
  /// Requires: the records still exist.
  ~Values();

  const Residence& residence() const { return residence_; }
  bool is_large(BytesView value) const {
    return value.size() > residence_.small_value_bytes || value.size() > small_value_bytes_max;
  }
  /// Whether the record's message is so long that sharing it costs less than a copy.
  bool is_worth_sharing(Record record) const {
    return record.is_large() && record.size() / 8 > residence_.small_value_bytes;
  }

  /// Takes a new large record. An empty message makes it a missing one, which requires that no record is cached.
  void add(Record record, Bytes message);
  void erase(Record record);
  /// None unless the store has a large record with this revision.
  Record find(RevisionPair revision) const;
  Bookmark bookmark(Record record) const { return {record.revision(), record, erasures_}; }
  /// None if the record was freed.
  Record follow(const Bookmark& bookmark) const {
    return bookmark.erasures == erasures_ ? bookmark.record : find(bookmark);
  }

  /// These count whole messages. The favorites are a part of the cache.
  std::uint64_t cached_bytes() const { return newest_bytes_ + favorite_bytes_; }
  std::uint64_t favorite_bytes() const { return favorite_bytes_; }
  std::uint64_t lent_bytes() const { return lent_bytes_; }
  std::uint64_t missing_bytes() const { return missing_bytes_; }
  std::uint64_t index_bytes() const { return nodes_.used_bytes(); }
  bool has_missing() const { return missing_bytes_ > 0; }

  /// Whether the record at the watermark lies at or before `revision`.
  bool can_drop(Revision revision) const;
  /// Raises the watermark by one record. It stays as a lent one if it is held.   Requires: there is such a record.
  void drop_oldest();
  /// The records just below the watermark, newest first, as long as they have no more than `bytes` together. A first
  /// one may have up to `first_bytes`.
  std::vector<Record> below_watermark(std::uint64_t bytes, std::uint64_t first_bytes) const;
  /// Lowers the watermark as far as the records below it are in memory.
  void cache_lent();

  /// Caches an old value.   Requires: it is not missing.
  void favor(Record record);
  std::size_t favorites() const { return favorites_.size(); }
  /// The favorites take turns to go.   Requires: there is one.
  void drop_favorite();

  /// Requires: the record is missing. `message` has its digest, and is no slice.
  void lend(Record record, Bytes message);
  /// Drops the value, unless it is cached or held.
  void take_back(RevisionPair revision);
  /// Ends one hold of the record, and takes its value back.
  void release(const Bookmark& bookmark);
  /// After an anchor was loaded: the cached records whose values must still be read, and given to lend().
  std::vector<Record> unread() const;

  /// Does nothing without keeps_copies, or for a record that is not missing.
  void keep_copy(RevisionPair revision, BytesView message);
  /// The message of any record.   Requires: keeps_copies, or it is not missing.
  BytesView recall(Record record) const;
  BytesView recall_value(Record record) const;

  void check_invariants() const;

 private:
  using Records = absl::btree_map<RevisionPair, Record, std::less<RevisionPair>,
                                  ArenaAllocator<std::pair<const RevisionPair, Record>>>;

  bool is_cached(RevisionPair revision) const { return revision >= watermark_ || favorites_.contains(revision); }
  /// The sum in which this value counts while it is in memory.
  std::uint64_t& sum_of(RevisionPair revision);
  void take_back(RevisionPair revision, Record record);
  /// The value has just left the cache, where it counted in `sum`.
  void uncache(RevisionPair revision, Record record, std::uint64_t& sum);
  /// An anchor's store begins with all values cached, or with all missing.
  void on_loaded();

  const Residence residence_;
  /// The heap would put these long-lived nodes among cached values of their size. Then eviction would free no page.
  Arena nodes_{1};
  Records records_{std::less<RevisionPair>(), Records::allocator_type(nodes_)};
  std::uint64_t erasures_ = 0;
  RevisionPair watermark_;
  absl::btree_set<RevisionPair> favorites_;  ///< All are below the watermark.
  RevisionPair dropped_favorite_;            ///< The last one.
  absl::btree_map<RevisionPair, Bytes> copies_;
  std::uint64_t newest_bytes_ = 0;
  std::uint64_t favorite_bytes_ = 0;
  std::uint64_t lent_bytes_ = 0;
  std::uint64_t missing_bytes_ = 0;

  // Rebuilt: nodes_, records_, erasures_, copies_, newest_bytes_, favorite_bytes_, lent_bytes_, missing_bytes_.
  METASTORE_FIELDS(watermark_, favorites_, dropped_favorite_);
};

}  // namespace metastore::mvcc

#endif  // METASTORE_CORE_MVCC_VALUES_H_
