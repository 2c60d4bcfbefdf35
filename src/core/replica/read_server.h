// Serves the ready reads at the end of a turn, within the budget of a step.
#ifndef METASTORE_CORE_REPLICA_READ_SERVER_H_
#define METASTORE_CORE_REPLICA_READ_SERVER_H_

#include "core/replica/boundary/status.h"
#include "core/replica/requests/calls.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

struct Parts;

class ReadServer {
 public:
  ReadServer(ReplicaState& state, Calls& calls, Parts& parts) : state_(state), calls_(calls), parts_(parts) {}

  void run(Instant now, Effects& effects);
  ReplicaStatus status() const;

 private:
  /// For the read of a write that the prefix quotas hold.
  void decide_write(Instant now, Read& read, Effects& effects);
  /// Returns true if the read needs a missing value. It then waits for that, or is refused.
  bool awaits_values(Read& read, Effects& effects);
  void serve(Instant now, const kv::Request& request, const Asker& asker, Effects& effects);
  void list(const kv::Request& request, const Asker& asker, Effects& effects);
  bool is_large_get(const Read& read) const;

  ReplicaState& state_;
  Calls& calls_;
  Parts& parts_;
  bool reads_are_behind_ = false;  ///< The last step has left ready reads.
  METASTORE_FIELDS(reads_are_behind_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_READ_SERVER_H_
