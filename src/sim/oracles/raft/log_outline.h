// The terms of a log's entries, without their contents. It stores a few runs of equal terms, however long the log is.
#ifndef METASTORE_SIM_ORACLES_RAFT_LOG_OUTLINE_H_
#define METASTORE_SIM_ORACLES_RAFT_LOG_OUTLINE_H_

#include <optional>
#include <vector>

#include "core/base/tagged.h"

namespace metastore::sim {

/// Invariants: 1. Each run begins after the one before it; the first begins at the log's base. 2. No run begins after
/// the last entry.
class LogOutline {
 public:
  /// The log begins after entry `base`, whose term is known as well.
  explicit LogOutline(LogIndex base = LogIndex(), Term term = Term()) : runs_{{base, term}}, last_(base) {}

  LogIndex base() const { return runs_.front().begin; }
  LogIndex last() const { return last_; }
  /// None outside of base() to last().
  std::optional<Term> term_at(LogIndex index) const;

  /// Puts an entry at `index` and removes the old entry there and all later ones.
  /// Requires: base() < index <= last() + 1.
  void put(LogIndex index, Term term);
  void cut_behind(LogIndex index);
  /// Forgets everything before `base`. Forgets what follows as well, if the outline has another term at `base`.
  void begin_at(LogIndex base, Term term);

 private:
  struct Run {
    LogIndex begin;
    Term term;
  };

  std::vector<Run> runs_;
  LogIndex last_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_RAFT_LOG_OUTLINE_H_
