// raft/one-leader-one-log: checks what members commit. A leader commits only entries of its own term that are durable
// at a quorum of the voters; entries of earlier terms are committed along with them, never by counting. Other members
// commit only what some leader has committed.
// Source: Ongaro's thesis, 3.6.2 and figure 3.7.
#ifndef METASTORE_SIM_ORACLES_RAFT_COMMITS_H_
#define METASTORE_SIM_ORACLES_RAFT_COMMITS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "core/base/tagged.h"
#include "core/base/time.h"
#include "sim/oracles/raft/durable_logs.h"
#include "sim/oracles/raft/log_outline.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

/// The state of a member at the end of a turn.
struct CommitContext {
  Term term;
  LogIndex commit;
  /// The terms of the newly committed entries, up to `commit`, that are in the member's log or are its mark.
  const std::vector<Term>& risen;
  bool is_leader = false;
  const std::vector<MemberId>& voters;  ///< By the newest configuration in its log.
};

class CommitOracle {
 public:
  /// The log of a new cluster begins with an entry of term 1 for each of its `founders`. These count as committed.
  CommitOracle(const DurableLogs& disks, std::uint64_t founders);
  /// The run begins with this entry committed.
  void begin_at(LogIndex index, Term term) { committed_ = LogOutline(index, term); }

  /// Called at the end of a turn of `member`.
  std::optional<Violation> on_turn(Instant now, MemberId member, const CommitContext& context);
  /// `member` crashed or stopped; its next run begins.
  void on_crash(MemberId member) { logs_[member].led = Term(); }

  /// The newest entry that any member has committed.
  LogIndex committed() const { return committed_.last(); }
  /// How often a leader committed a new entry, and how often another member followed.
  std::uint64_t by_leaders() const { return by_leaders_; }
  std::uint64_t by_others() const { return by_others_; }

 private:
  struct Log {
    Term led;  ///< The term that it led at the end of its last turn; 0 if none.
    /// The voters of the newest configuration, preceded by those of earlier configurations that may also commit it.
    std::vector<std::vector<MemberId>> voters;
  };

  std::optional<Violation> on_risen(Instant now, MemberId member, const Log& log, const CommitContext& context);

  const DurableLogs& disks_;
  std::map<MemberId, Log> logs_;
  LogOutline committed_;
  std::uint64_t by_leaders_ = 0;
  std::uint64_t by_others_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_RAFT_COMMITS_H_
