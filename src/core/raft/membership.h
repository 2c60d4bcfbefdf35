// Keeps the configurations of the log. The newest one is in force, committed or not (thesis 4.1). If its entry is
// replaced, the configuration before it is in force again. Each change concerns one member; it is etcd's
// raftpb.ConfChange. The leader decides elsewhere whether a change may be proposed.
#ifndef METASTORE_CORE_RAFT_MEMBERSHIP_H_
#define METASTORE_CORE_RAFT_MEMBERSHIP_H_

#include <vector>

#include "core/base/fields.h"
#include "core/raft/types.h"

namespace metastore::raft {

class Membership {
 public:
  Membership(LogIndex index, ConfState conf_state) : history_{{index, std::move(conf_state)}} {}

  const ConfState& current() const { return history_.back().conf_state; }
  /// The index of the entry that made current().
  LogIndex index() const { return history_.back().index; }
  /// The configuration before current(); null once compact() has dropped it.
  const ConfState* former() const { return history_.size() < 2 ? nullptr : &history_[history_.size() - 2].conf_state; }

  /// Returns whether current() has changed. Requires: entries come in the order of their indexes.
  bool append(const Entry& entry);
  /// Entries from `first` on have been replaced. Returns whether current() has changed.
  bool truncate_from(LogIndex first);
  /// The configuration that was in force when the log ended at `index`. Requires: no compact() with a larger index.
  const ConfState& at(LogIndex index) const;
  /// Entries up to `index` will not be replaced: drops the configurations before the one that was in force there.
  void compact(LogIndex index);

 private:
  struct Version {
    LogIndex index;
    ConfState conf_state;
    METASTORE_FIELDS(index, conf_state);
  };
  std::vector<Version> history_;  ///< Indexes rise; never empty.
  METASTORE_FIELDS(history_);
};

/// Returns `before` with the change of `entry` applied. A change that cannot be decoded, or that would leave no voter,
/// has no effect, on all members alike.
ConfState changed(const ConfState& before, const Entry& entry);

}  // namespace metastore::raft

#endif  // METASTORE_CORE_RAFT_MEMBERSHIP_H_
