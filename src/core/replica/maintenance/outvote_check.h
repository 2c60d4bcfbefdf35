// With --auto-rejoin, stops a member whose state a majority of the voters outvotes, so that it is replaced. The alarm
// CORRUPT does not prove that: without a majority every member gets one, and a client can raise it too. So a member
// with an alarm asks its peers for their hashes, and counts them itself.
#ifndef METASTORE_CORE_REPLICA_MAINTENANCE_OUTVOTE_CHECK_H_
#define METASTORE_CORE_REPLICA_MAINTENANCE_OUTVOTE_CHECK_H_

#include <cstdint>
#include <map>
#include <optional>

#include "core/base/fields.h"
#include "core/replica/boundary/effects.h"
#include "core/replica/boundary/peer_messages.h"
#include "core/replica/requests/proposal_router.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

class OutvoteCheck {
 public:
  OutvoteCheck(ReplicaState& state, ProposalRouter& proposals) : state_(state), proposals_(proposals) {}

  /// This member has hashed its state at a new point.
  void on_point() { differing_.clear(); }
  /// `own` and `theirs` are hashes at that point.
  void on_answer(MemberId from, const StateHash& own, const StateHash& theirs);
  /// `own`: the hash at the last point. It needs no timer, since heartbeats wake a member that has peers and a leader.
  void run(Instant now, const std::optional<StateHash>& own, Effects& effects);

 private:
  bool is_outvoted() const;

  ReplicaState& state_;
  ProposalRouter& proposals_;
  std::map<MemberId, std::uint64_t> differing_;  ///< The hashes of other members.
  Instant marks_at_ = Instant::from_nanoseconds(0);
  Instant asks_at_ = Instant::from_nanoseconds(0);
  METASTORE_FIELDS(differing_, marks_at_, asks_at_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MAINTENANCE_OUTVOTE_CHECK_H_
