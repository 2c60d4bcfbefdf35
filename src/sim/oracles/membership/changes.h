// Checks the changes of members that a member refuses before it proposes them. It must refuse a change if and only if
// too few voters have started, or too few of the remaining voters have been connected for long enough (etcd: Cluster).
// Source: etcd 887c8486d, where a cluster with a quorum refused to add a member.
#ifndef METASTORE_SIM_ORACLES_MEMBERSHIP_CHANGES_H_
#define METASTORE_SIM_ORACLES_MEMBERSHIP_CHANGES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "core/base/tagged.h"
#include "core/base/time.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

enum class ChangeAnswer : std::uint8_t { done, not_enough_started, unhealthy, otherwise };

/// A row of the member table.
struct MemberSeen {
  MemberId id;
  bool is_learner = false;
  bool has_started = false;
  bool has_data_id = true;
};

/// Checks one run of one member. Times are read from the member's clock; turns are numbered.
class ChangeOracle {
 public:
  ChangeOracle(MemberId self, Duration settling) : self_(self), settling_(settling) {}

  void on_connected(Instant now, MemberId peer) { connected_.emplace(peer, now); }
  void on_disconnected(MemberId peer) { connected_.erase(peer); }

  /// A client asks to add a member.
  void on_addition(Instant now, std::uint64_t turn, RequestId id, bool is_learner,
                   const std::vector<MemberSeen>& members);
  /// A client asks to remove a member.
  void on_removal(Instant now, std::uint64_t turn, RequestId id, MemberId target,
                  const std::vector<MemberSeen>& members);
  std::optional<Violation> on_answered(Instant now, std::uint64_t turn, RequestId id, ChangeAnswer answer);

  std::uint64_t checked() const { return checked_; }

 private:
  struct Asked {
    std::uint64_t turn = 0;
    ChangeAnswer due = ChangeAnswer::done;
    bool needs_both_voters = false;  ///< Only the leader refuses for that.
  };

  bool is_there(Instant now, MemberId member) const;

  MemberId self_;
  Duration settling_;
  std::map<MemberId, Instant> connected_;  ///< With the time at which each was connected.
  std::map<RequestId, Asked> asked_;
  std::uint64_t checked_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_MEMBERSHIP_CHANGES_H_
