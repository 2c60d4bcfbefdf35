// The part of the log that is in memory, and how far it has been written and persisted here. It does no I/O: the caller
// takes a batch of entries to write, and reports by the number of the batch that it is durable. An index would not be
// enough, because the entry there may have been replaced meanwhile (the ABA race of etcd/raft's async storage writes).
//
// Entries that a peer needs after its snapshot may leave memory too. They are then *spilled*: the durable log keeps
// them, and this class keeps only their terms and sizes.
//
//   floor <= compacted <= applied        persisted <= written <= last
#ifndef METASTORE_CORE_RAFT_LOG_H_
#define METASTORE_CORE_RAFT_LOG_H_

#include <cstdint>
#include <deque>
#include <vector>

#include "core/base/fields.h"
#include "core/base/limits.h"
#include "core/raft/types.h"

namespace metastore::raft {

/// Invariants: 1. Entries follow `compacted` without a gap, their terms never fall. 2. Up to
/// persisted(), exactly the present entries are durable: replacing an entry removes it, and all entries behind it, from
/// the batches under way.
class Log {
 public:
  /// All given entries are durable. Requires: `entries` follow `compacted_index`.
  Log(LogIndex compacted_index, Term compacted_term, std::vector<Entry> entries);

  /// The entries after this index can be sent to peers, from memory or from disk.
  LogIndex floor() const { return spilled_.empty() ? compacted_index_ : spilled_.front().previous; }

  /// The newest entry that has left memory; its term is still known. 0 if none has.
  LogIndex compacted() const { return compacted_index_; }
  /// The size of the entries that have left memory since the start.
  std::uint64_t compacted_bytes() const { return compacted_bytes_; }
  /// The size of the applied entries in memory.
  std::uint64_t applied_bytes() const { return applied_bytes_; }
  std::uint64_t unapplied_bytes() const { return bytes_ - applied_bytes_; }
  LogIndex applied() const { return applied_; }
  LogIndex persisted() const { return persisted_; }
  LogIndex last_index() const { return compacted_index_.plus(entries_.size()); }
  Term last_term() const { return term_at(last_index()); }

  /// Requires: floor() <= index <= last_index().
  Term term_at(LogIndex index) const;
  /// Requires: compacted() < index <= last_index().
  const Entry& entry(LogIndex index) const;
  /// Whether the entry at `index` has that term. False if the entry is not in memory.
  bool matches(LogIndex index, Term term) const;
  /// The newest index up to `limit` whose term is at most `term`; compacted() if there is none in memory.
  LogIndex newest_not_above(LogIndex limit, Term term) const;
  /// Entries from `first` to `last`, up to `bytes_max` in all. The first one is returned even if it is larger.
  std::vector<Entry> slice(LogIndex first, LogIndex last, std::uint64_t bytes_max) const;

  /// The spilled entries from `first` on that fit into one message. Requires: floor() < first <= compacted().
  LogRead read_from(LogIndex first, MemberId peer) const;
  /// The durable log cannot provide this entry. Ensures: index <= floor(). Requires: index <= compacted().
  void forget_spilled(LogIndex index);

  void append(Entry entry);
  /// Removes the entries from `first` on. Requires: applied() < first.
  void truncate_from(LogIndex first);

  bool has_unwritten() const { return written_ < last_index(); }
  /// Returns the entries appended since the last call. They are to be written as batch `id`.
  std::vector<Entry> take_unwritten(LogWriteId id);
  /// All batches up to `id` are durable.
  void on_written(LogWriteId id);
  /// The batch that makes `index` durable: 0 if it is durable already, `next` if it has not been taken yet.
  LogWriteId write_of(LogIndex index, LogWriteId next) const;

  /// The store has the entries up to `index`, and a durable checkpoint has those up to `checkpointed`, which may leave
  /// memory. `bytes_max` bounds the applied entries there, beside the limits. Entries after `held` are kept up to
  /// limits.pinned_bytes_max: on disk if the log `spills`, else in memory and within four times `bytes_max`.
  /// Requires: checkpointed <= index.
  void on_applied(LogIndex index, LogIndex checkpointed, LogIndex held, const Limits& limits,
                  std::uint64_t bytes_max = UINT64_MAX, bool spills = false);
  /// Whether all entries after `index` are in memory, and take at most half of the limits for applied entries there.
  bool is_kept_after(LogIndex index, const Limits& limits, std::uint64_t bytes_max = UINT64_MAX) const;
  /// Removes all entries, because a snapshot replaces the log up to `index`. The index counts as persisted at once, so
  /// messages that claim it must wait for the write of the mark. Requires: !matches(index, term), and applied() <
  /// index.
  void restart_at(LogIndex index, Term term);

  void check_invariants() const;

 private:
  struct Batch {
    LogWriteId id;
    LogIndex last;  ///< The newest of its entries that has not been replaced.
    METASTORE_FIELDS(id, last);
  };

  /// Consecutive spilled entries of one term.
  struct Span {
    LogIndex previous;  ///< The entry before them.
    Term previous_term;
    LogIndex last;
    Term term;
    std::uint64_t bytes = 0;
    METASTORE_FIELDS(previous, previous_term, last, term, bytes);
  };

  void compact(LogIndex checkpointed, LogIndex held, const Limits& limits, std::uint64_t bytes_max, bool spills);
  void spill_oldest(const Limits& limits);
  const Span& span_of(LogIndex index) const;
  void on_loaded();

  LogIndex compacted_index_;
  Term compacted_term_;
  std::deque<Entry> entries_;
  LogIndex applied_;
  LogIndex written_;
  LogIndex persisted_;
  std::deque<Batch> batches_;  ///< The batches under way; ids and last indexes rise.
  std::uint64_t applied_bytes_ = 0;
  std::uint64_t compacted_bytes_ = 0;
  std::uint64_t bytes_ = 0;
  std::deque<Span> spilled_;  ///< Without a gap up to compacted_index_.
  std::uint64_t spilled_bytes_ = 0;
  // Rebuilt: bytes_.
  METASTORE_FIELDS(compacted_index_, compacted_term_, entries_, applied_, written_, persisted_, batches_,
                   applied_bytes_, compacted_bytes_, spilled_, spilled_bytes_);
};

/// The size of an entry as limits count it: its data and a fixed overhead.
std::uint64_t size_bytes(const Entry& entry);

}  // namespace metastore::raft

#endif  // METASTORE_CORE_RAFT_LOG_H_
