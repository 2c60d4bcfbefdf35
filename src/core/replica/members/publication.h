// Publishes this member's name, client URLs, data id and version in the log. The leader also proposes the cluster's
// version, which is the smallest of all members. A member is ready to serve once it is published, knows a leader, and
// has caught up.
//
// It catches up in rounds (Ongaro's thesis, 4.2.1). Each round asks for the commit index by ReadIndex, which needs no
// entry, and ends when that index is applied. After a long round, clients would wait for the writes of that time. So
// another round follows, as long as the rounds get shorter.
//
// A restored cluster has no version. If its restore has asked for a raise of the revision (stored/raise.h), the leader
// appends that just before the first version, and no member serves until it has applied the version. By then the
// members that run have published their command levels. A leader that fails between the two entries causes a second
// raise, which no client sees.
#ifndef METASTORE_CORE_REPLICA_MEMBERS_PUBLICATION_H_
#define METASTORE_CORE_REPLICA_MEMBERS_PUBLICATION_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "core/base/fields.h"
#include "core/replica/members/leader_observer.h"
#include "core/replica/requests/calls.h"
#include "core/replica/requests/proposal_router.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

class Publication {
 public:
  Publication(ReplicaState& state, Calls& calls, ProposalRouter& proposals, const LeaderObserver& leader, Instant now)
      : state_(state), calls_(calls), proposals_(proposals), leader_(leader), started_at_(now) {}

  /// Proposes this member's attributes or the cluster's version, if the log lacks them.
  void run(Instant now, Effects& effects);
  /// Call these two before and after Raft's flush.
  void begin_round(Instant now);
  void advance_round(Instant now);
  void serve_if_ready(Effects& effects);
  bool serves() const { return serves_; }
  void on_attributes(kv::MemberAttributes attributes, Effects& effects);
  void on_cluster_version(std::string version, Effects& effects);
  void on_replaced() {}
  Instant wake_at(Instant now) const { return needs_round() ? now : Instant::never(); }

 private:
  void decide_cluster_version(Instant now, Effects& effects);
  bool awaits_raise() const { return state_.config.raise_clock.has_value() && state_.cluster_version.empty(); }
  void propose_raise(Instant now, Effects& effects);
  bool needs_round() const { return !serves_ && !is_caught_up_ && round_ == 0 && state_.has_leader(); }

  ReplicaState& state_;
  Calls& calls_;
  ProposalRouter& proposals_;
  const LeaderObserver& leader_;
  Instant started_at_;
  Waiting::Key proposed_ = 0;
  std::pair<Term, std::uint64_t> judged_;          ///< The Members::version() for which the version was decided last.
  std::pair<Term, std::string> proposed_version_;  ///< The version that this leader proposed last.
  std::uint64_t round_ = 0;                        ///< The context of its ReadIndex request; 0 between rounds.
  std::optional<LogIndex> round_index_;            ///< None until the leader has confirmed it.
  Instant confirmed_at_;
  std::optional<Duration> last_round_took_;
  bool is_caught_up_ = false;
  bool serves_ = false;
  bool has_announced_ = false;  ///< A member whose state differs accepts clients, but does not call itself ready.
  METASTORE_FIELDS(proposed_, judged_, proposed_version_, round_, round_index_, confirmed_at_, last_round_took_,
                   is_caught_up_, serves_, has_announced_, started_at_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MEMBERS_PUBLICATION_H_
