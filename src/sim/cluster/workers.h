// The worker threads of one machine's member. The member owns them; faults pause and stall them through this class.
// Each worker draws its latencies from a random stream of its own.
#ifndef METASTORE_SIM_CLUSTER_WORKERS_H_
#define METASTORE_SIM_CLUSTER_WORKERS_H_

#include <array>
#include <cstdint>
#include <memory>
#include <string>

#include "server/member.h"
#include "sim/cluster/disks.h"
#include "sim/oracles/subject.h"
#include "sim/world/loop_sim.h"

namespace metastore::sim {

class Workers {
 public:
  Workers(const Plan& plan, World& world) : plan_(plan), world_(world) {}

  /// Creates a worker that no fault reaches. `stream` names its random stream.
  std::unique_ptr<WorkerSim> create(const std::string& stream) const;
  server::StoragePorts create_for_storage(Disks& disks, const std::string& boot_name);
  std::unique_ptr<WorkerSim> create_for_crypto(const std::string& boot_name);
  /// A failed boot has destroyed the workers.
  void on_boot_failed() { storage_ = {}; }
  /// Call this before the member is destroyed.
  void on_stopping();
  /// The stalls of the log in all former runs of the member.
  std::uint64_t stalls() const { return stalls_; }

  // The rest requires that the member runs.
  WorkerSim& log() { return *storage_[0]; }
  WorkerSim& engine() { return *storage_[1]; }
  WorkerView view() const { return {storage_[0], storage_[1], storage_[2], storage_[3], crypto_}; }
  /// The next fetch of each lane takes this much longer.
  void stall_fetches(Duration stall) {
    storage_[2]->stall_next(stall);
    storage_[3]->stall_next(stall);
  }
  void pause();
  void resume();
  /// No new stall begins. Returns when the stalls under way are over.
  Instant end_stalls();

 private:
  const Plan& plan_;
  World& world_;
  std::array<WorkerSim*, 4> storage_{};  ///< In the order of StoragePorts.
  WorkerSim* crypto_ = nullptr;
  std::uint64_t stalls_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLUSTER_WORKERS_H_
