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
  /// A whole read has got its grant.
  void produce(Instant now, RequestId id, Effects& effects);
  ReplicaStatus status() const;

 private:
  /// Returns its work, in bytes of responses.
  std::uint64_t take(Instant now, Read&& read, bool is_granted, Effects& effects);
  /// Returns the size of its response if that is built whole, and needs a grant. Otherwise 0.
  std::uint64_t bytes_to_grant(const Read& read) const;
  void await_grant(Read read, std::uint64_t bytes, Effects& effects);
  /// For the read of a write that the prefix quotas hold.
  void decide_write(Instant now, Read& read, Effects& effects);
  /// Returns true if the read needs a missing value. It then waits for that, or is refused.
  bool awaits_values(Read& read, Effects& effects);
  void serve(Instant now, const kv::Request& request, const Asker& asker, Effects& effects);
  void list(const kv::Request& request, const Asker& asker, Effects& effects);

  ReplicaState& state_;
  Calls& calls_;
  Parts& parts_;
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_READ_SERVER_H_
