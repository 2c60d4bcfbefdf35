// liveness/quorum-serves for a recorded member: a leader that hears a quorum appends or refuses each write of its
// clients within the request timeout. A rewrite may wait for the disk. A transaction, or a write under quotas, may wait
// for other entries, so it counts only if the log has come to rest.
#ifndef METASTORE_SIM_ORACLES_LIVENESS_STUCK_LEADER_H_
#define METASTORE_SIM_ORACLES_LIVENESS_STUCK_LEADER_H_

#include <optional>
#include <vector>

#include "explain/dialogue.h"
#include "sim/oracles/finding.h"

namespace metastore::sim {

class StuckLeaderOracle {
 public:
  explicit StuckLeaderOracle(const Replica& replica) : replica_(replica) {}

  std::optional<Finding> on_turn(const explain::Dialogue& dialogue, const Effects& effects, Instant now);

 private:
  struct Write {
    RequestId id;
    Bytes request;
    Instant due;
    bool may_wait = false;
  };

  /// Whether it leads, is not about to leave, and has just heard from a quorum.
  bool can_append(Instant now) const;
  /// The entries from `next` on are new. Returns whether one of them has the request, and then moves `next` past it.
  bool find_entry(BytesView request, LogIndex& next) const;
  void follow(const explain::Dialogue::Call& call, Instant now);

  const Replica& replica_;
  std::vector<Write> writes_;  ///< Those without an entry.
  Term term_;                  ///< In which it could append at the last turn, or 0.
  LogIndex last_;
  Instant wake_at_ = Instant::never();
  Instant busy_at_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_LIVENESS_STUCK_LEADER_H_
