// Rebuilds the state from a base, and applies the entries that follow it with a member's applier. After each entry, the
// state must have the hash that the member had. Large values that exceed a budget move to a scratch file.
#ifndef METASTORE_ARCHIVE_REPLAY_H_
#define METASTORE_ARCHIVE_REPLAY_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>

#include "archive/catalog.h"
#include "backup/offline_state.h"

namespace metastore::archive {

/// What all replays of one command share.
struct Workplace {
  port::File& scratch;  ///< Each replay overwrites it.
  port::Logger* progress = nullptr;
  std::uint64_t cache_bytes = 64 << 20;
  std::uint64_t small_value_bytes = Limits().small_value_bytes;
};

/// A damaged file is excluded from the history, and is no error. Errors: a hash differs, or the scratch file fails.
class Replay {
 public:
  Replay(History& history, const Workplace& workplace) : history_(history), workplace_(workplace) {}

  /// Returns false if the base is damaged. Call it once.
  port::StorageResult<bool> load(const Filed& base);
  /// The next entry. Null at a gap and at the end.
  const Entry* peek();
  /// Requires: peek() has returned an entry.
  port::StorageStatus apply();

  const Stamp& stamp() const { return stamp_; }
  /// It has no members. Requires: load() has returned true.
  const backup::OfflineState& state() const { return state_; }
  /// The state goes on to read the scratch file. It gets the members of the base, which identify the cluster.
  backup::OfflineState take_state() && {
    state_.members = std::move(base_members_);
    return std::move(state_);
  }

 private:
  port::StorageStatus load_rows(const Filed& base);
  port::StorageStatus check(const Stamp& expected, const Filed& file) const;
  /// Does what a member's checkpoints, compactions and cache do.
  port::StorageStatus shed();

  History& history_;
  const Workplace workplace_;
  backup::OfflineState state_;
  Members base_members_;
  backup::FileValues* scratch_ = nullptr;  ///< The values of `state_`.
  Stamp stamp_;
  const Filed* base_ = nullptr;
  const Filed* file_ = nullptr;
  std::optional<EntryReader> reader_;
  const Entry* next_ = nullptr;
  std::deque<mvcc::RevisionPair> cached_;  ///< Large records in memory, oldest first. Some may be freed.
};

}  // namespace metastore::archive

#endif  // METASTORE_ARCHIVE_REPLAY_H_
