// The oracles that span runs and members. A term has one leader (raft/one-leader-one-log). The same entries lead to the
// same state (kv/members-agree). A linearizable read sees each revision that any client had been told before
// (kv/no-lost-write). Turns must be shown in the order of their wall clocks.
#ifndef METASTORE_SIM_ORACLES_KV_RECORDED_CLUSTER_H_
#define METASTORE_SIM_ORACLES_KV_RECORDED_CLUSTER_H_

#include <deque>
#include <map>
#include <set>

#include "sim/oracles/finding.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

class RecordedClusterOracle {
 public:
  /// A reply with the newest revision so far.
  struct Told {
    std::int64_t revision = 0;
    WallTime at;
    std::string member;
    explain::Dialogue::Call call;
  };

  /// `clock_error`: by how much the wall clocks of two recordings may differ.
  explicit RecordedClusterOracle(Duration clock_error = Duration()) : clock_error_(clock_error) {}

  /// `source` numbers the recordings from 1 on.
  std::optional<Finding> on_turn(std::uint64_t source, const Replica& replica, const ReplicaStatus& status);
  void on_told(std::uint64_t source, const Replica& replica, const explain::Dialogue::Line& line,
               std::int64_t revision);
  /// The newest revision that a client knew for certain before `asked`. Null if there is none.
  std::shared_ptr<const Told> known_before(std::uint64_t source, const Replica& replica, WallTime asked);
  /// A forced cluster may use the terms of its lost members again.
  void on_forced() {
    for (auto& [id, cluster] : clusters_) cluster.leaders.clear();
  }
  /// Whether the recording's whole state was compared with that of another recording.
  bool is_compared(std::uint64_t source) const { return compared_.contains(source); }

 private:
  struct State {
    Revision revision;
    std::uint64_t hash = 0;
    std::uint64_t source = 0;  ///< The recording that showed the hash first; 0 if none has.
  };
  struct Cluster {
    std::map<LogIndex, State> states;  ///< The newest ones.
    std::map<Term, std::pair<MemberId, std::string>> leaders;
    std::map<std::uint64_t, std::deque<std::shared_ptr<const Told>>> told;  ///< By source. Revisions and times rise.
  };

  const Duration clock_error_;
  std::map<ClusterId, Cluster> clusters_;
  std::set<std::uint64_t> compared_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_KV_RECORDED_CLUSTER_H_
