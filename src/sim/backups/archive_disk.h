// The disk of a machine's archive. It fails, fills up, is slow or missing for a while, and loses its power with the
// machine. It outlives the machine's data directories and members.
#ifndef METASTORE_SIM_BACKUPS_ARCHIVE_DISK_H_
#define METASTORE_SIM_BACKUPS_ARCHIVE_DISK_H_

#include <cstdint>
#include <memory>

#include "archive/options.h"
#include "core/host/port/archive.h"
#include "sim/plan.h"
#include "sim/world/files_sim.h"
#include "sim/world/loop_sim.h"

namespace metastore::sim {

/// Those of all members of a seed.
archive::Options draw_archive_options(const Plan& plan);

class ArchiveDisk final : public port::Directory {
 public:
  ArchiveDisk(const Plan& plan, World& world, std::uint64_t machine);

  /// Each time, it orders the next fault.
  port::StorageResult<port::Files*> open() override;
  /// For a process that boots. It must end before the next call.
  std::unique_ptr<port::Worker> new_worker();
  void on_down(bool has_lost_power);
  void heal();

  FilesSim& files() { return files_; }
  /// A disk that was ever corrupt leaves an archive that is not judged.
  bool is_trusted = true;

 private:
  const Plan& plan_;
  World& world_;
  Prng prng_;
  FilesSim files_;
  WorkerSim* worker_ = nullptr;
  Instant missing_until_;
  bool is_healed_ = false;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_BACKUPS_ARCHIVE_DISK_H_
