// Brings proposals into the log. This member appends them if it leads, forwards them if another member leads, and holds
// them while no leader is known. A proposal is proposed again only if the log proves that it was lost (law 5).
#ifndef METASTORE_CORE_REPLICA_REQUESTS_PROPOSAL_ROUTER_H_
#define METASTORE_CORE_REPLICA_REQUESTS_PROPOSAL_ROUTER_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/replica/boundary/peer_messages.h"
#include "core/replica/requests/calls.h"
#include "core/replica/requests/proposals.h"
#include "core/replica/requests/reconfiguration.h"
#include "core/replica/shared/replica_state.h"
#include "core/replica/snapshots/checkpoint_schedule.h"

namespace metastore {

class ProposalRouter {
 public:
  ProposalRouter(ReplicaState& state, Calls& calls, const Reconfiguration& changes,
                 const CheckpointSchedule& checkpoints)
      : state_(state),
        calls_(calls),
        changes_(changes),
        checkpoints_(checkpoints),
        proposals_(state.config.counter_base()) {}

  /// Appends, forwards or holds a command or a membership change.
  void append(Instant now, Proposal proposal, Effects& effects);
  /// Appends or forwards the held proposals, if that is possible by now.
  void append_held(Instant now, Effects& effects);
  /// Proposes a command of this member's own. It is under way as long as `calls.waiting` contains the returned key.
  Waiting::Key propose_own(Instant now, Bytes command, Effects& effects);

  /// Sends the newest forwarded proposal again, if that is due. The leader ignores it if it has come before. Otherwise
  /// its entry proves which earlier ones were lost.
  void repeat_forward(Instant now);
  void on_connected(Instant now, MemberId peer);

  /// As the leader: takes a follower's proposal.
  void on_forward(Instant now, MemberId from, const ProposalForward& forward);
  /// As a follower: the leader has refused a forwarded proposal.
  void on_refused(Instant now, const ProposalRefused& refused, Effects& effects);

  /// Takes out the proposal that became this applied entry, if this member made it. Proposals that the entry proves
  /// lost are held, to be proposed again.
  std::optional<Waiting::Key> take(const raft::Entry& entry);
  /// The log can no longer show the outcome of earlier proposals. They time out at their deadlines.
  void on_replaced() { proposals_.forget_all(); }
  void forget_late();
  /// For a removed member: refuses the proposals that can never be applied, so that clients may repeat them elsewhere.
  void refuse_lost(Effects& effects);

  /// The limit for which proposals of clients must be refused: too many are uncommitted, or applying or checkpoints are
  /// too far behind. Null if there is none.
  Limit overload(std::uint64_t allowance) const;
  /// The factor by which a proposal may exceed the limits of overload.
  std::uint64_t allowance(bool is_revocation) const {
    return is_revocation && state_.config.prefers_revocations ? 2 : 1;
  }
  void forget_committed();

  /// When a client last proposed something, directly or through a follower.
  Instant proposed_at() const { return proposed_at_; }
  void on_client_proposal(Instant now) { proposed_at_ = now; }
  Instant wake_at(Instant now) const;

 private:
  /// Appends a client's command, which came directly or through a follower.
  LogIndex append_as_leader(Instant now, Bytes command);
  void append_change(Instant now, Proposal proposal, Effects& effects);
  void forward(Instant now, Proposal proposal);
  void send_forward(Instant now, const Proposals::HandedOn& handed_on);
  void refuse(MemberId to, const ProposalForward& forward, ErrorCode reason);
  /// The sequence number of `entry`, if this member forwarded it since its last start.
  std::optional<std::uint64_t> own_sequence(const raft::Entry& entry) const;

  ReplicaState& state_;
  Calls& calls_;
  const Reconfiguration& changes_;
  const CheckpointSchedule& checkpoints_;
  Proposals proposals_;
  /// The uncommitted entries that this leader has appended for clients. Their number is bounded, because an entry stays
  /// in the log when its client gives up. Without the bound, clients that retry would fill a slow log.
  std::deque<LogIndex> uncommitted_;
  std::vector<Proposal> held_;      ///< Wait until they can be appended or forwarded.
  std::vector<Proposal> deferred_;  ///< Membership changes that the leader refused because an earlier one is under way.
  Instant deferred_until_;
  /// As the leader of term `forwarded_in_`: the newest (incarnation, sequence) of proposals, by kv::sender_of().
  std::map<std::uint64_t, std::pair<Incarnation, std::uint64_t>> forwarded_;
  Term forwarded_in_;
  Instant proposed_at_;
  Instant repeats_at_ = Instant::never();
  METASTORE_FIELDS(proposals_, uncommitted_, held_, deferred_, deferred_until_, forwarded_, forwarded_in_, proposed_at_,
                   repeats_at_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_PROPOSAL_ROUTER_H_
