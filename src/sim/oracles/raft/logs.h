// raft/one-leader-one-log: checks what members write into their logs. Within its term, a leader only appends. A member
// in that term writes only entries that the leader's log has.
// Source: leader append-only and log matching (Ongaro's thesis, figure 3.2).
#ifndef METASTORE_SIM_ORACLES_RAFT_LOGS_H_
#define METASTORE_SIM_ORACLES_RAFT_LOGS_H_

#include <cstdint>
#include <map>
#include <optional>

#include "core/base/tagged.h"
#include "core/base/time.h"
#include "sim/oracles/raft/durable_logs.h"
#include "sim/oracles/raft/log_outline.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

class LogOracle {
 public:
  /// `logs` must learn of a turn's writes before this oracle does.
  explicit LogOracle(const DurableLogs& logs) : logs_(logs) {}

  /// `member` writes an entry of term `of` in a turn that it ends in `term`.
  std::optional<Violation> on_entry(Instant now, MemberId member, Term term, LogIndex index, Term of);
  /// Called at the end of the turn, after its entries.
  void on_turn(MemberId member, Term term, bool is_leader);
  /// A forced cluster may use the terms of its lost members again.
  void on_forced() { leads_.clear(); }
  /// `member` crashed or stopped; its next run begins.
  void on_crash(MemberId member) { terms_.erase(member); }

  /// Entries that were compared with a leader's log.
  std::uint64_t checked() const { return checked_; }

 private:
  struct Lead {
    MemberId leader;
    LogOutline log;  ///< The log as it was when the term began, plus what the leader has appended since.
  };

  const DurableLogs& logs_;
  std::map<MemberId, Term> terms_;  ///< At the end of the last turn.
  std::map<Term, Lead> leads_;
  std::uint64_t checked_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_RAFT_LOGS_H_
