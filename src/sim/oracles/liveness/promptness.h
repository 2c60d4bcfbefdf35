// The oracle liveness/prompt-responses: with a quorum connected, each member answers puts and gets within two election
// timeouts, plus the time of messages and disks. Each fault starts that time anew. A member that has much to apply may
// take longer, but only until it has applied what the leader had when the time was over.
#ifndef METASTORE_SIM_ORACLES_LIVENESS_PROMPTNESS_H_
#define METASTORE_SIM_ORACLES_LIVENESS_PROMPTNESS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/replica/boundary/effects.h"
#include "core/replica/boundary/input.h"
#include "sim/oracles/liveness/service.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

/// Times are those of the simulation.
class PromptnessOracle {
 public:
  explicit PromptnessOracle(const ServiceTerms& terms) : terms_(terms) {}

  void on_input(Instant now, MemberId member, const Input& input);
  /// A large answer waits until clients have taken earlier ones. The oracles memory/waits-for-credit and
  /// memory/fair-share check it.
  void on_queued(MemberId member, RequestId id) { members_[member].waiting.erase(id); }
  void on_turn(Instant now, MemberId member, bool is_leader, const Effects& effects);
  void on_stopping(MemberId member) { members_.erase(member); }

  /// `disturbed_at`: the last fault or delay of the cluster.
  bool is_due(Instant now, Instant disturbed_at) const;
  std::optional<Violation> check(Instant now, Instant disturbed_at, const std::vector<RunningMember>& running);
  std::uint64_t answered() const { return answered_; }

 private:
  struct Asked {
    std::set<RequestId> waiting;
    Instant since;                   ///< It has made no progress since then.
    std::uint64_t sequence = 0;      ///< Of its newest forwarded proposal.
    std::optional<LogIndex> target;  ///< The leader's last entry when the time was over.
    Instant targeted_at;
    void restart(Instant at);
  };

  Instant due(const Asked& asked, Instant disturbed_at) const;
  /// The member cannot learn what became of its proposals, so they may wait until they time out.
  void excuse(Instant now, MemberId member);

  const ServiceTerms terms_;
  std::map<MemberId, Asked> members_;
  std::uint64_t answered_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_LIVENESS_PROMPTNESS_H_
