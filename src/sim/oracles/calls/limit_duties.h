// The oracle calls/within-limits, at the replica: a limit that is reached must act. It refuses a request, ends a
// reader, holds a message back, or frees memory. refusals.h checks the other side, that no limit acts too early.
#ifndef METASTORE_SIM_ORACLES_CALLS_LIMIT_DUTIES_H_
#define METASTORE_SIM_ORACLES_CALLS_LIMIT_DUTIES_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "sim/oracles/subject.h"

namespace metastore::sim {

class LimitDutyOracle {
 public:
  explicit LimitDutyOracle(const Subject& subject) : subject_(subject) {}

  void on_booted() { run_ = {}; }
  /// Before the replica steps the input.
  void on_input(const Input& input);
  void on_turn(const ReplicaStatus& status, const Effects& effects);
  void count(Counts& counts) const;

 private:
  /// A proposal of a peer, which the replica is stepping.
  struct Forward {
    LogIndex last;
    Limit reached = nullptr;
  };
  /// A revision that automatic compaction must reach.
  struct Aging {
    std::int64_t revision = 0;
    Instant since;
  };
  /// The parts that a peer has not acknowledged.
  struct SentSnapshot {
    std::uint64_t image = 0;
    std::map<std::uint64_t, std::uint64_t> bytes = {};  ///< By their numbers.
  };
  struct Run {
    std::map<RequestId, Limit> to_refuse;  ///< In this turn.
    std::optional<Forward> forward;
    Term term;
    std::deque<LogIndex> uncommitted;            ///< The peers' proposals of that term.
    std::map<RequestId, std::uint64_t> backups;  ///< What the store had freed at the first part of each.
    std::optional<Revision> checkpoint;          ///< The one under way.
    Revision saved_revision;
    LogIndex saved_index;
    LogIndex applied;
    std::optional<LogIndex> marked;        ///< No mark was due up to here.
    LogIndex left_memory;                  ///< The log was compacted up to here when the last turn ended.
    Revision excess_pin = mvcc::unpinned;  ///< At the end of the last turn.
    Revision excess_watch_pin = mvcc::unpinned;
    std::map<MemberId, SentSnapshot> snapshots;
    std::int64_t compacted = 0;
    std::optional<Aging> aging;
  };

  const Limits& limits() const { return subject_.limits; }
  /// These two return the limit that must refuse it, or null. `allowance` multiplies the limits of entries.
  Limit limit_of_write(std::uint64_t allowance) const;
  Limit limit_of_request(const ClientRequest& request) const;
  void check_forward();
  void check_readers(const Effects& effects);
  void check_watchers();
  void check_part(MemberId to, const SnapshotPart& part);
  void check_append(MemberId to, const raft::AppendRequest& append);
  void check_memory(const ReplicaStatus& status, const Effects& effects);
  void check_marks(const Effects& effects);
  void check_compaction(const ReplicaStatus& status);
  void fail(Limit limit, const std::string& what);

  const Subject& subject_;
  Run run_;
  std::uint64_t refusals_ = 0;
  std::uint64_t refused_forwards_ = 0;  ///< For the memory.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_CALLS_LIMIT_DUTIES_H_
