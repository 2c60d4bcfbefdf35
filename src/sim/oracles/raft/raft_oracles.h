// The oracles of Raft that all members of a run share. Each member's RaftObserver reports to them.
#ifndef METASTORE_SIM_ORACLES_RAFT_RAFT_ORACLES_H_
#define METASTORE_SIM_ORACLES_RAFT_RAFT_ORACLES_H_

#include <cstdint>
#include <set>

#include "sim/oracles/raft/commits.h"
#include "sim/oracles/raft/durable_logs.h"
#include "sim/oracles/raft/elections.h"
#include "sim/oracles/raft/logs.h"

namespace metastore::sim {

struct RaftOracles {
  explicit RaftOracles(std::uint64_t initial_members) : commits(durable_logs, initial_members) {}

  void on_crash(MemberId member) {
    elections.on_crash(member);
    commits.on_crash(member);
    logs.on_crash(member);
    durable_logs.on_crash(member);
  }

  ElectionOracle elections;
  DurableLogs durable_logs;
  CommitOracle commits;
  LogOracle logs{durable_logs};
  std::set<MemberId> replaced;  ///< The ids that a leader has removed with a successor, committed or not.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_RAFT_RAFT_ORACLES_H_
