// Creates root and enables authentication in a new cluster (--initial-root-password-file). A member with the flag
// serves no client while its cluster is new. Once all members have published the flag, the leader appends the usual
// commands of the Auth service, with its own password's hash.
//
// It does so only when it has applied its whole log. So no entry can come between its check and its commands, and none
// of them is forwarded or arrives late. If a crash keeps only the first ones, the next leader appends all of them
// again. A repeated command changes nothing, so the first password wins.
#ifndef METASTORE_CORE_REPLICA_MEMBERS_INITIAL_ROOT_H_
#define METASTORE_CORE_REPLICA_MEMBERS_INITIAL_ROOT_H_

#include "core/base/fields.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

class InitialRoot {
 public:
  explicit InitialRoot(ReplicaState& state) : state_(state) {}

  /// Whether clients must wait.
  bool is_pending() const;
  void run(Instant now, Effects& effects);
  void on_replaced() {}
  /// Never: it waits only for entries.
  Instant wake_at(Instant) const { return Instant::never(); }

 private:
  void propose(Instant now);

  ReplicaState& state_;
  Term proposed_in_;
  Instant logs_at_ = Instant::never();
  METASTORE_FIELDS(proposed_in_, logs_at_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MEMBERS_INITIAL_ROOT_H_
