// Reads the state at one entry as rows, while the state keeps changing. A leader sends these rows as a snapshot. The
// constructor copies the small tables; the records are read from the store in slices. So until the reader is finished,
// records that a later compaction removes must not be freed.
//
// The order of the rows: the current and the compacted revision, the small tables, the records older than the
// compaction by key, the later records by revision, and finally the entry at which the state was read.
#ifndef METASTORE_CORE_REPLICA_STORED_IMAGE_READER_H_
#define METASTORE_CORE_REPLICA_STORED_IMAGE_READER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/bytes.h"
#include "core/kv/applier.h"
#include "core/raft/types.h"
#include "core/replica/stored/checkpoint.h"
#include "core/replica/stored/members.h"

namespace metastore {

/// All rows of a state but its records and its applied entry.
Bytes small_tables(const kv::Applier& applier, const Members& members, std::string_view cluster_version);

/// All records that a compaction at `compacted` leaves, in the order of their rows. Bounds: O(records log records).
/// Requires: none of them was freed.
std::vector<std::pair<mvcc::RevisionPair, mvcc::Record>> records_by_revision(const mvcc::Store& store,
                                                                             Revision compacted);
/// The same as rows, with the records that are compacted and not yet freed.
/// Requires: the store can recall its values.
Bytes record_rows(const mvcc::Store& store);

class ImageReader {
 public:
  ImageReader() = default;
  /// Requires: `applied` is the last applied entry. Bounds: O(leases + members).
  ImageReader(raft::Mark applied, const kv::Applier& applier, const Members& members, std::string_view cluster_version);

  const raft::Mark& applied() const { return applied_; }
  /// The kv::Applier::hash() of the state that is read.
  std::uint64_t state_hash() const { return state_hash_; }
  /// For a redacted recording, since the hash depends on the values.
  void forget_state_hash() { state_hash_ = 0; }
  bool is_finished() const { return stage_ == Stage::finished; }
  Revision pinned() const { return is_finished() ? mvcc::unpinned : compacted_; }

  /// The next rows, of about `bytes` bytes in total; only the last rows are fewer. Each key that is looked at reduces
  /// `keys` by one. None if `keys` reached 0 first; the next call continues. Requires: !is_finished(), and no record
  /// that it still reads was freed.
  std::optional<Bytes> read(const mvcc::Store& store, std::size_t bytes, std::uint64_t& keys);
  /// The records of the next parts, if read() has returned none at a missing value. Otherwise empty.
  std::vector<mvcc::Record> take_needed() { return std::exchange(needed_, {}); }

 private:
  enum class Stage : std::uint8_t { small_tables, settled, history, finished };

  void read_small_tables(std::size_t bytes);
  /// Adds the record to the rows. From a missing one on, it adds them to `needed_` instead.
  void add(mvcc::Record record);
  bool is_full(std::size_t bytes) const;
  /// Reads the records older than the compaction. False if `keys` was used up first.
  bool read_settled(const mvcc::Store& store, std::size_t bytes, std::uint64_t& keys);
  void read_history(const mvcc::Store& store, std::size_t bytes);

  raft::Mark applied_;
  Revision current_;
  Revision compacted_;
  std::uint64_t state_hash_ = 0;
  Stage stage_ = Stage::small_tables;
  RowWriter rows_;
  Bytes small_tables_;  ///< Their rows that were not read yet.
  std::string next_key_;
  mvcc::RevisionPair next_revision_;
  std::vector<mvcc::Record> needed_;
  std::uint64_t needed_bytes_ = 0;
  // Of no use between steps: needed_, needed_bytes_.
  METASTORE_FIELDS(applied_, current_, compacted_, state_hash_, stage_, rows_, small_tables_, next_key_,
                   next_revision_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_STORED_IMAGE_READER_H_
