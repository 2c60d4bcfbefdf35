// Publishes this member's name, client URLs, data id and version in the log. The leader also proposes the cluster's
// version, which is the smallest of all members. A member is ready to serve once it is published, knows a leader, and
// has applied the log that it had at its start.
#ifndef METASTORE_CORE_REPLICA_MEMBERS_PUBLICATION_H_
#define METASTORE_CORE_REPLICA_MEMBERS_PUBLICATION_H_

#include <cstdint>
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
  Publication(ReplicaState& state, Calls& calls, ProposalRouter& proposals, const LeaderObserver& leader)
      : state_(state), calls_(calls), proposals_(proposals), leader_(leader), recovered_(state.raft.last_index()) {}

  /// Proposes this member's attributes or the cluster's version, if the log lacks them.
  void run(Instant now, Effects& effects);
  void serve_if_ready(Effects& effects);
  void on_attributes(kv::MemberAttributes attributes, Effects& effects);
  void on_cluster_version(std::string version, Effects& effects);
  /// Never, because it waits only for entries and heartbeats, which wake the replica.
  Instant wake_at(Instant) const { return Instant::never(); }

 private:
  void decide_cluster_version(Instant now);

  ReplicaState& state_;
  Calls& calls_;
  ProposalRouter& proposals_;
  const LeaderObserver& leader_;
  Waiting::Key proposed_ = 0;
  std::pair<Term, std::uint64_t> judged_;          ///< The Members::version() for which the version was decided last.
  std::pair<Term, std::string> proposed_version_;  ///< The version that this leader proposed last.
  LogIndex recovered_;                             ///< The end of the log at the start.
  bool serves_ = false;
  METASTORE_FIELDS(proposed_, judged_, proposed_version_, recovered_, serves_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MEMBERS_PUBLICATION_H_
