// Saves snapshots through the Snapshot RPC while the faults go on. Several calls may be under way, which begin and end
// at different times.
#ifndef METASTORE_SIM_CLIENTS_BACKUP_CLIENT_H_
#define METASTORE_SIM_CLIENTS_BACKUP_CLIENT_H_

#include <cstdint>
#include <list>
#include <memory>
#include <vector>

#include "sim/clients/backup_call.h"
#include "sim/clients/client.h"
#include "sim/cluster/machine.h"
#include "sim/plan/action.h"
#include "sim/world/calling.h"

namespace metastore::sim {

class BackupClient {
 public:
  /// The machines may be created later.
  BackupClient(Stage& stage, ClientTransports& transports, const std::vector<std::unique_ptr<Machine>>& machines);

  /// Call this after each event. It spreads the plan's backups evenly over the workload.
  void on_event();
  bool is_idle() const { return std::ranges::all_of(calls_, &BackupCall::is_over); }
  /// Gives up the oldest call if three are under way.
  void perform(const SaveSnapshot& save);
  /// Adds its rows.
  void count(Counts& counts) const;

 private:
  void begin();

  Stage& stage_;
  ClientTransports& transports_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  Prng prng_;
  std::uint64_t left_;
  std::uint64_t asked_ = 0;
  std::uint64_t overlaps_ = 0;
  std::uint64_t restored_ = 0;
  Calling<&BackupClient::begin> beginning_{*this};
  Timer begin_timer_;
  std::uint64_t member_ = 0;  ///< Of the last drawn call.
  bool is_followed_ = false;  ///< Another call follows it soon.
  std::list<BackupCall> calls_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLIENTS_BACKUP_CLIENT_H_
