// Defragment: the engine rewrites its file while the member serves. At most one rewrite is under way. Its end answers
// all requests that arrived meanwhile.
#ifndef METASTORE_CORE_REPLICA_MAINTENANCE_DEFRAGMENTATION_H_
#define METASTORE_CORE_REPLICA_MAINTENANCE_DEFRAGMENTATION_H_

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/replica/boundary/status.h"
#include "core/replica/maintenance/space_alarm.h"
#include "core/replica/requests/calls.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

class Defragmentation {
 public:
  Defragmentation(ReplicaState& state, Calls& calls, SpaceAlarm& space, CheckpointSchedule& checkpoints)
      : state_(state), calls_(calls), space_(space), checkpoints_(checkpoints) {}

  void begin(Instant now, const ClientRequest& client, Effects& effects);
  /// The rewrite follows a checkpoint, which erases the records that compactions have freed.
  void run(Instant now, Effects& effects);
  bool is_engine_told() const { return is_engine_told_; }
  void on_done(Instant now, const Defragmented& event, Effects& effects);
  void on_replaced() {}
  Instant wake_at(Instant) const { return Instant::never(); }
  bool is_under_way() const { return is_under_way_; }
  HealthStatus health() const;
  /// Why the last rewrite has failed. Empty if it has not.
  const std::string& failure() const { return failure_; }

 private:
  void announce_health(Effects& effects) const;

  ReplicaState& state_;
  Calls& calls_;
  SpaceAlarm& space_;
  CheckpointSchedule& checkpoints_;
  std::vector<Waiting::Key> waiting_;
  bool is_under_way_ = false;
  bool is_engine_told_ = false;
  Instant began_;
  std::string failure_;
  // No decision depends on failure_.
  METASTORE_FIELDS(waiting_, is_under_way_, is_engine_told_, began_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MAINTENANCE_DEFRAGMENTATION_H_
