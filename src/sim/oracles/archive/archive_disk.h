// The disk of a machine's archive. It fails, fills up, is slow or missing for a while, loses files, and loses its power
// with the machine. It outlives the machine's data directories and members, and remembers what the archive owes.
#ifndef METASTORE_SIM_ORACLES_ARCHIVE_ARCHIVE_DISK_H_
#define METASTORE_SIM_ORACLES_ARCHIVE_ARCHIVE_DISK_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "archive/archiver.h"
#include "core/host/port/archive.h"
#include "sim/plan/plan.h"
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

  /// Call it after each turn of the member. A file may vanish then.
  void on_turn(LogIndex applied);
  /// `archiver` is null unless it runs.
  void on_clock_step(Duration by, const archive::Archiver* archiver);
  void on_stop_begun(const archive::Archiver* archiver, LogIndex applied);
  /// Returns what the archive lacks after a clean stop, or "".
  std::string on_stopped(const archive::Archiver* archiver) const;
  /// Whether the member has had the chance to notice the last vanished file.
  bool is_compared() const { return comparisons_owed_ == 0; }
  /// When the member first had this entry.
  std::optional<Instant> applied_at(LogIndex index) const;
  /// What the member has pruned too early, has kept too long, or has not noted; or "".
  const std::string& fault() const { return fault_; }
  std::uint64_t vanished_files() const { return vanished_files_; }
  /// When the machine's wall clock has shown this time, the earliest first.
  std::vector<Instant> moments_of(WallTime time) const;

  FilesSim& files() { return files_; }
  /// A disk that was ever corrupt leaves an archive that is not checked.
  bool is_trusted = true;

 private:
  struct Stop {
    Instant began;
    LogIndex applied;
  };

  /// The last large step of the clock, under a member that still runs.
  struct Step {
    const archive::Archiver* archiver = nullptr;
    std::uint64_t gaps = 0;  ///< A later gap may drop its note.
    Instant at;
  };

  std::vector<archive::FileName> names() const;
  void lose_files();
  void check_retention();
  void check_pruning();
  void check_step();

  const Plan& plan_;
  World& world_;
  Prng prng_;
  FilesSim files_;
  WorkerSim* worker_ = nullptr;
  Instant missing_until_;
  bool is_healed_ = false;
  const archive::Options options_ = draw_archive_options(plan_);
  const bool loses_files_ = Prng(plan_.seed, "archive losses").chance(1, 3);
  std::uint64_t vanished_files_ = 0;
  int comparisons_owed_ = 0;
  std::map<LogIndex, Instant> applied_at_;
  std::map<Instant, Duration> offsets_ = {{Instant(), Duration()}};  ///< Of the wall clock, from each step on.
  std::optional<Step> step_;
  Duration small_steps_;  ///< Their sum. No member can tell them from time that has passed.
  std::optional<archive::FileName> oldest_base_;
  std::map<std::string, int> overdue_;  ///< How often each base was found although it should have been pruned.
  std::string fault_;
  std::optional<Stop> stop_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_ARCHIVE_ARCHIVE_DISK_H_
