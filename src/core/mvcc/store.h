// The multi-version store: every key's records since the last compaction, in memory (decisions: State in memory). Only
// large values can be missing (values.h). It is pure: it knows no leases, watchers, protobuf runtime or disks. Equal
// sequences of calls give equal stores on every member. Revisions, generations and tombstones work as in etcd (etcd:
// Revisions, Ranges, Compaction).
//
//      compact_revision        current_revision
//   ---------|----------------------|-------------> revision
//    one     | every record         | records of an open transaction
//    record  | (history)            |
//    a key   |
#ifndef METASTORE_CORE_MVCC_STORE_H_
#define METASTORE_CORE_MVCC_STORE_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/base/bytes.h"
#include "core/base/fields.h"
#include "core/base/result.h"
#include "core/base/tagged.h"
#include "core/mvcc/arena.h"
#include "core/mvcc/key_index.h"
#include "core/mvcc/key_range.h"
#include "core/mvcc/record.h"
#include "core/mvcc/released_memory.h"
#include "core/mvcc/revision.h"
#include "core/mvcc/values.h"

namespace metastore::mvcc {

/// Bytes of memory, for status pages and tests; no decision may depend on them.
struct MemoryUse {
  std::size_t records = 0;  ///< What the arena holds, including free blocks, and the large values.
  std::size_t index = 0;
  std::size_t history = 0;
  std::size_t total() const { return records + index + history; }
};

/// What a record counts in Store::resident_bytes(), and what its key counts there.
std::uint64_t resident_bytes(std::uint64_t key_bytes, std::uint64_t message_bytes, bool is_large, bool has_lease);
std::uint64_t resident_bytes(Record record);
inline constexpr std::uint64_t index_bytes_a_key = 48;
/// What a delete of these keys adds: their tombstones, and the rows of those until the checkpoint is written.
std::uint64_t deletion_bytes(std::uint64_t keys, std::uint64_t key_bytes);

class Transaction;

/// 1. current_revision() is 1 in an empty store. Each transaction that changes something increases it by one, and
///    raise() by more.
/// 2. Records and history are in revision order, without gaps above compact_revision().
/// 3. A record is retained iff its revision is >= compact_revision(), or it is not a tombstone and is the newest record
///    of its key up to compact_revision(). Deviates: if one revision changed a key several times, etcd keeps only the
///    last change. We keep all of them, so that the history from compact_revision() on is complete.
/// 4. A record that is not retained becomes invisible at once and is freed by compact_some(). A reader that has begun
///    before may go on, as long as compact_some() is told of its revision. That revision is then pinned.
/// 5. An open transaction changes no figure of the store.
class Store {
 public:
  explicit Store(const Residence& residence = {}) : values_(residence) {}
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;

  Revision current_revision() const { return current_; }
  /// never_compacted (-1) until the first compact().
  Revision compact_revision() const { return compacted_; }

  /// Where `etcdutl snapshot restore --bump-revision` has left an empty row, or 0. etcd takes that row for the empty
  /// key, which no client can delete, so it stays in HashKV for the life of the cluster. It is not part of hash().
  Revision bump_revision() const { return bump_; }
  void restore_bump(Revision revision) { bump_ = revision; }

  auto& values(this auto& self) { return self.values_; }

  /// Whether a read at `revision` can be answered. Returns compacted, future_revision or success.
  Status<> check_readable(Revision revision) const;

  /// The record of `key` at `moment`, or none if the key does not exist then.
  /// Requires: the moment is readable, pinned, or of the open transaction.   Bounds: O(log keys + log versions).
  Record get(BytesView key, Moment moment) const;
  /// Speeds up the lookups of the next `count` requests. `key_at(number)` returns the first key of one, which may be
  /// empty. Returns how many requests it has covered: at least one, if there is one.
  template <typename KeyAt>
  std::size_t warm(std::size_t count, const KeyAt& key_at) const {
    if (count < 2) return count;
    count = std::min(count, KeyIndex::warmed_keys_max);
    std::array<BytesView, KeyIndex::warmed_keys_max> keys;
    std::size_t size = 0;
    for (std::size_t i = 0; i < count; ++i) size += !(keys[size] = key_at(i)).empty();
    index_.warm({keys.data(), size});
    return count;
  }
  /// The record of the same key one revision earlier, or none.   Requires: as for get().
  Record former(Record record) const { return at(record, record.mod_revision().previous()); }

  /// Visits the records of `range` at `moment` in key order until `visit(Record)` returns false.
  /// To continue later, call it again from the last key plus a zero byte.   Requires: as for get().
  template <typename Visit>
  void range(const KeyRange& range, Moment moment, Visit&& visit) const {
    std::uint64_t budget = UINT64_MAX;
    range_some(range, moment, budget, visit);
  }

  /// Visits every key of `range` in the index, existing or not, with its newest record and its record at `revision`,
  /// until `visit(Record newest, Record)` returns false. A key whose newest record is a compacted tombstone may be
  /// missing.   Requires: as for get().
  template <typename Visit>
  void keys(const KeyRange& range, Revision revision, Visit&& visit) const {
    index_.visit(range, [&](Record newest, const KeyIndex::Position&) { return visit(newest, at(newest, revision)); });
  }

  /// Like range(), but stops after looking at `budget` keys, and subtracts them from `budget`. A key that does not
  /// exist counts only if it has changed since. A record for which `visit` returns false counts as not visited. Returns
  /// the key at which to continue, if there is more in the range.
  template <typename Visit>
  std::optional<BytesView> range_some(const KeyRange& range, Moment moment, std::uint64_t& budget,
                                      Visit&& visit) const {
    std::optional<BytesView> rest;
    const auto look = [&](Record newest, const KeyIndex::Position&) {
      const Record record = budget == 0 ? Record() : at(newest, moment);
      if (budget > 0 && (!record || visit(record))) {
        --budget;
        return true;
      }
      rest = newest.key();
      return false;
    };
    index_.visit(range, look, moment.revision());
    return rest;
  }

  /// The number of keys of `range` at `moment`.
  /// Bounds: O(log keys), and O(log versions) for each key of the range that has changed since.
  std::uint64_t count(const KeyRange& range, Moment moment) const;
  /// Like count(), but stops when `budget` is used up: each key that has changed since costs one.
  KeyIndex::Count count_some(const KeyRange& range, Moment moment, std::uint64_t& budget) const;

  /// Visits every record, tombstones included, of the revisions [from, current_revision()], in the order of the
  /// changes, until `visit(Record)` returns false. It can begin within a revision, at its change `sub`.
  /// Requires: from >= compact_revision(), or from > compact_revision() if `sub` is not 0.
  template <typename Visit>
  void history(Revision from, Visit&& visit, std::int64_t sub = 0) const {
    ASSERT(from >= compacted_);
    for (std::size_t i = first_event({from}) + static_cast<std::size_t>(sub); i < history_.size(); ++i) {
      if (history_[i].record.mod_revision() > current_ || !visit(history_[i].record)) return;
    }
  }

  /// The same for a reader of an older state that keeps it from being freed. It can begin at any change that
  /// compact_some() has not freed, even before compact_revision().
  template <typename Visit>
  void unfreed_history(RevisionPair from, Visit&& visit) const {
    for (std::size_t i = first_event(from); i < history_.size(); ++i) {
      if (history_[i].record.mod_revision() > current_ || !visit(history_[i].record)) return;
    }
  }

  /// Calls `visit(Record)` for the changes of the current revision, without a search.
  /// Requires: a transaction has just committed them.
  template <typename Visit>
  void visit_last_changes(Visit&& visit) const {
    for (auto change = unsaved_.end() - 1 - unsaved_.back().record.sub(); change != unsaved_.end(); ++change)
      visit(change->record);
  }

  /// Makes `revision` the oldest readable revision at once. Returns compacted, future_revision or success.
  Status<> compact(Revision revision);
  /// Skips to a revision without changes, and compacts there.   Requires: revision > current_revision().
  void raise(Revision revision);
  /// Frees what compact() released and no read from `pinned` on needs. It looks at no more than `budget` records.
  /// Returns true once nothing of that is left.   Requires: pinned >= freed_revision().
  bool compact_some(std::size_t budget, Revision pinned = unpinned);
  /// The revision up to which compact_some() last freed, or began to.
  Revision freed_revision() const { return freeing_; }
  /// Whether all is freed that a compaction at `revision` releases.   Requires: revision >= freed_revision().
  bool is_freed_to(Revision revision) const {
    const std::size_t next = revision == freeing_ ? swept_ : 0;
    return next == history_.size() || history_[next].record.mod_revision() > revision;
  }
  /// Whether nothing is left to free.
  bool is_compacted() const { return is_freed_to(compacted_); }

  /// Takes the records that compact_some() has freed out of the index's sums. It looks at about `budget` records. This
  /// goes through the keys in their order, because a search for the key of each freed record would cost ten times more.
  void recount_some(std::size_t budget);
  /// Whether recount_some() has something to do now.
  bool can_recount() const { return !is_counted() && !open_ && is_freed_to(freeing_); }
  /// Whether the sums are those of the records in memory.
  bool is_counted() const { return !has_freed_ && !recount_.has_value(); }
  /// For its sums. No decision may depend on their history bytes.
  const KeyIndex& index() const { return index_; }

  /// Bytes that compact() has released and compact_some() has not freed yet.
  std::uint64_t unfreed_bytes() const { return released_bytes_ - freed_bytes_; }
  /// The oldest revision whose readers keep no more than `bytes` from being freed.
  Revision oldest_within(std::uint64_t bytes) const;
  /// The same two for about what those records count in resident_bytes().
  std::uint64_t unfreed_memory() const { return unfreed_bytes() == 0 ? 0 : released_memory_.unfreed(compacted_); }
  Revision oldest_within_memory(std::uint64_t bytes) const { return released_memory_.oldest_within(compacted_, bytes); }

  /// The changes since the last call, for a checkpoint. Calls `put(Record)` for each record that was written and still
  /// exists, in revision order, then `erase(RevisionPair)` for each record that an earlier call put and that was freed
  /// since.
  template <typename Put, typename Erase>
  void take_changes(Put&& put, Erase&& erase) {
    for (const Unsaved& unsaved : unsaved_) {
      if (unsaved.record) put(unsaved.record);
    }
    for (const RevisionPair revision : freed_) erase(revision);
    // Releases the memory of a burst.
    if (unsaved_.size() > 65'536) unsaved_ = std::vector<Unsaved>();
    unsaved_.clear();
    freed_ = std::vector<RevisionPair>();
    unsaved_bytes_ = 0;
    saved_ = current_;
  }
  /// The approximate size of what take_changes() will return.
  std::uint64_t unsaved_bytes() const { return unsaved_bytes_; }
  std::size_t unsaved_erases() const { return freed_.size(); }
  std::size_t unsaved_count() const { return unsaved_.size() + freed_.size(); }
  /// Whether take_changes() has returned every record.
  bool is_saved() const { return saved_ == current_; }

  /// dbSizeInUse: the encoded size of the retained records, plus a fixed base. It depends only on the calls so far, not
  /// on what compact_some() has already freed, so it is equal on all members.
  std::uint64_t encoded_bytes() const;

  /// The number of keys that exist now.
  std::uint64_t live_keys() const { return live_keys_; }
  /// The number of records that compactions have freed since the start; for status pages.
  std::uint64_t freed_records() const { return freed_records_; }
  std::uint64_t freed_bytes() const { return freed_bytes_; }
  /// Continues the counters of the store that this one replaces, and its bump, which a leader may not know.
  void continue_figures(const Store& former) {
    freed_records_ += former.freed_records_;
    if (bump_ == Revision()) bump_ = former.bump_;
  }

  /// A hash of the revision, the compact revision and all current keys.
  /// Bounds: O(1), because each change updates it. check_invariants() recomputes it.
  std::uint64_t hash() const { return hash_if_compacted_at(compacted_); }
  std::uint64_t hash_if_compacted_at(Revision compacted) const;
  /// Of the keys that exist now. See hash.h.
  std::uint64_t sum_of_hashes() const { return live_hash_; }

  std::size_t key_count() const { return index_.size(); }
  MemoryUse memory() const;
  /// Free room in the arena's regions. It differs in a replay.
  std::uint64_t gap_bytes() const { return arena_.gap_bytes(); }
  /// An estimate of the memory without large values. It is equal in a replay, so decisions may depend on it.
  std::uint64_t resident_bytes() const { return records_bytes_ + index_.size() * index_bytes_a_key; }
  /// The same for what a delete of all keys would add, with its checkpoint.
  std::uint64_t deletion_bytes() const { return mvcc::deletion_bytes(live_keys_, live_key_bytes_); }
  /// Frees all records, and keeps the figures. The store must not be read or changed afterwards.
  void discard();
  void check_invariants() const;

 private:
  friend class Transaction;
  friend class Restoration;

  struct Event {
    Record record;
    /// The total bytes that compact(record.mod_revision()) would release, from all records up to this one.
    std::uint64_t released_bytes;
  };

  /// The size of an empty store. It is a fixed estimate, so that it is equal on all members.
  static constexpr std::uint64_t base_bytes = 16 * 1024;

  /// The newest record of the chain that `moment` shows, if any.
  Record newest_at(Record newest, Moment moment) const;
  /// The same, or none if it is a tombstone.
  Record at(Record newest, Moment moment) const {
    const Record record = newest_at(newest, moment);
    return record && record.tombstone() ? Record() : record;
  }
  std::size_t first_event(RevisionPair from) const;
  /// Makes a record. The caller puts it into the index.
  Record allocate(RecordFields fields, Record previous);
  void free(Record record);
  /// Frees a record and notes it for the next checkpoint.
  void free_record(Record record);
  void erase_tombstone(Record tombstone);
  void count_released();
  void on_loaded() { count_released(); }

  Revision current_{1};
  Revision compacted_ = never_compacted;
  Revision freeing_ = never_compacted;
  Revision bump_;
  Arena arena_;
  Values values_;
  KeyIndex index_;
  std::deque<Event> history_;
  /// The number of events at the front that compact_some() has already checked. They stay, because they are at
  /// freed_revision().
  std::size_t swept_ = 0;
  std::uint64_t written_bytes_ = 0;
  std::uint64_t released_bytes_ = 0;  ///< Released by compactions up to compact_revision().
  std::uint64_t freed_bytes_ = 0;     ///< The part of released_bytes_ that compact_some() has freed.
  /// What compact(current + 1) would release if that revision changed nothing.
  std::uint64_t next_released_bytes_ = 0;
  ReleasedMemory released_memory_;
  std::uint64_t live_hash_ = 0;
  std::uint64_t live_keys_ = 0;
  std::uint64_t live_key_bytes_ = 0;
  std::uint64_t records_bytes_ = 0;
  std::uint64_t freed_records_ = 0;
  bool open_ = false;

  struct Unsaved {
    Revision main;
    Record record;  ///< None if it was freed since.
  };
  std::vector<Unsaved> unsaved_;     ///< Written after `saved_`, in revision order.
  std::vector<RevisionPair> freed_;  ///< Revisions up to `saved_` that were freed.
  std::uint64_t unsaved_bytes_ = 0;
  Revision saved_{1};

  struct Recount {
    Revision freed;  ///< freed_revision() when it began.
    std::string next_key;
  };
  std::optional<Recount> recount_;
  bool has_freed_ = false;  ///< Since the last recount began.
  Revision counted_{0};     ///< A key whose last change lies before it has no older records, and its sums say so.
  // No decision depends on recount_, has_freed_ and counted_.
  // A Restoration rebuilds freeing_, arena_, index_, history_, swept_, written_bytes_, released_bytes_, freed_bytes_,
  // next_released_bytes_, live_hash_, live_keys_, live_key_bytes_ and records_bytes_. Empty whenever a replica can be
  // saved: open_, unsaved_, unsaved_bytes_.
  METASTORE_FIELDS(current_, compacted_, freed_records_, freed_, saved_, values_, bump_, released_memory_);
};

/// The changes of one request. They share one revision. Reads at revision() see them at once; reads at
/// current_revision() see them only after commit(). Only one transaction can be open. If it is dropped without
/// commit(), its changes are rolled back. It can stay open over several steps of the replica.
class Transaction {
 public:
  explicit Transaction(Store& store);
  Transaction(const Transaction&) = delete;
  Transaction& operator=(const Transaction&) = delete;
  ~Transaction();

  /// The revision of this transaction's changes. Its own reads use this revision to see them.
  Revision revision() const { return store_.current_.next(); }
  bool changed() const { return next_sub_ > 0; }
  /// Shows the changes so far, and no later ones.
  Moment moment() const { return Moment(RevisionPair{revision(), next_sub_}); }
  /// current_revision() until something changes, then revision(). etcd puts it into the headers of inner replies.
  Revision header_revision() const { return changed() ? revision() : store_.current_; }

  struct Change {
    Record record;
    Record previous;  ///< None if the key did not exist.
  };
  Change put(BytesView key, BytesView value, LeaseId lease);
  /// Deletes the keys of `range` in their order, as long as `accept(Record previous)` returns true. Returns whether
  /// none is left. To continue later, call it again with the same range.
  template <typename Accept>
  bool delete_some(const KeyRange& range, Accept&& accept) {
    bool is_accepted = true;
    const auto erase = [&](Record newest, const KeyIndex::Position& position) {
      is_accepted = accept(newest);
      if (is_accepted) append_tombstone(newest, position);
      return is_accepted;
    };
    store_.index_.visit(range, erase, revision());
    return is_accepted;
  }
  /// Deletes all keys of `range`, and returns their number.
  std::uint64_t delete_range(const KeyRange& range) {
    const std::size_t before = appended_;
    delete_some(range, [](Record) { return true; });
    return appended_ - before;
  }

  Record get(BytesView key) const { return store_.get(key, revision()); }
  const Store& store() const { return store_; }

  /// Makes the changes visible. The store's revision increases iff there are any.
  void commit();

 private:
  void append_tombstone(Record newest, const KeyIndex::Position& position);
  friend class Restoration;
  /// Writes the next record of this revision. The caller puts it into the index.
  Record append(RecordFields fields, Record previous);
  void place(Record record, bool is_new, const KeyIndex::Position& position);
  void roll_back();

  Store& store_;
  std::uint64_t released_bytes_;            ///< What a compaction at revision() would release.
  std::uint64_t released_later_bytes_ = 0;  ///< What only a later compaction would release.
  std::uint64_t released_memory_ = 0;
  // What commit() adds to the store's figures, modulo 2^64.
  std::uint64_t written_bytes_ = 0;
  std::uint64_t live_hash_ = 0;
  std::uint64_t live_keys_ = 0;
  std::uint64_t live_key_bytes_ = 0;
  std::int64_t next_sub_ = 0;
  std::size_t appended_ = 0;  ///< The number of records of this revision.
  bool open_ = true;
};

/// Restores the records of a checkpoint into an empty store, and refuses records that take_changes() cannot have
/// returned. The records of a snapshot come in another order: first those from before the compaction, in key order,
/// then the later ones.
class Restoration {
 public:
  explicit Restoration(Store& store) : store_(store) {}

  /// The engine may still have many records that this compaction has released. They are then freed as they come.
  void expect_compaction(Revision compacted) { compacted_ = compacted; }
  /// Adds one record. Revisions must rise. Returns false if `message` is not a valid record.
  [[nodiscard]] bool add(RevisionPair revision, bool tombstone, BytesView message);
  /// The same for an outline, whose `message` lacks the value. Only a store with a disk takes it.
  [[nodiscard]] bool add(RevisionPair revision, BytesView message, Digest digest);
  /// Adds a record from before the compaction, which must be the only such record of its key. Returns false if
  /// `message` is not a valid record, or after the first add(). Requires: `revision` lies before the compaction.
  [[nodiscard]] bool settle(RevisionPair revision, BytesView message);
  /// Ends the restoration of a store with these revisions. Returns false if the records do not fit them.
  [[nodiscard]] bool finish(Revision current, Revision compacted);
  /// Whether any record has a lease.
  bool has_leases() const { return has_leases_; }

 private:
  /// Makes an outline of the fields if the value stays on disk.
  [[nodiscard]] bool read(RevisionPair revision, BytesView message, RecordFields& fields) const;
  [[nodiscard]] bool add(const RecordFields& fields);
  void end_revision();

  Store& store_;
  Revision compacted_ = never_compacted;
  RevisionPair last_;
  bool has_leases_ = false;
  std::optional<Transaction> transaction_;  ///< The transaction of the revision that is being restored.
};

}  // namespace metastore::mvcc

#endif  // METASTORE_CORE_MVCC_STORE_H_
