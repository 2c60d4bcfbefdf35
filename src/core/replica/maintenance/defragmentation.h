// Defragment: the engine rewrites its file while the member serves. At most one rewrite is under way. Its end answers
// all requests that arrived meanwhile.
#ifndef METASTORE_CORE_REPLICA_MAINTENANCE_DEFRAGMENTATION_H_
#define METASTORE_CORE_REPLICA_MAINTENANCE_DEFRAGMENTATION_H_

#include <cstdint>
#include <vector>

#include "core/replica/maintenance/space_alarm.h"
#include "core/replica/replica_state.h"
#include "core/replica/requests/calls.h"

namespace metastore {

/// The numbers are those of grpc.health.v1.
enum class HealthStatus : std::uint8_t { serving = 1, not_serving = 2, service_unknown = 3 };

class Defragmentation {
 public:
  Defragmentation(ReplicaState& state, Calls& calls, SpaceAlarm& space) : state_(state), calls_(calls), space_(space) {}

  void begin(Instant now, const ClientRequest& client, Effects& effects);
  void on_done(Instant now, const Defragmented& event, Effects& effects);
  Instant wake_at(Instant) const { return Instant::never(); }
  bool is_under_way() const { return is_under_way_; }
  HealthStatus health() const;

 private:
  void announce_health(Effects& effects) const;

  ReplicaState& state_;
  Calls& calls_;
  SpaceAlarm& space_;
  std::vector<Waiting::Key> waiting_;
  bool is_under_way_ = false;
  Instant began_;
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MAINTENANCE_DEFRAGMENTATION_H_
