// The data disk of one machine, and the disks that faults have taken from it. It knows which member the data belongs
// to, and what was done to that data, because a loss excuses some reactions of the member. It never starts or stops a
// process.
#ifndef METASTORE_SIM_CLUSTER_DISKS_H_
#define METASTORE_SIM_CLUSTER_DISKS_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/cluster/surroundings.h"
#include "sim/plan/action.h"
#include "sim/world/engine_sim.h"
#include "sim/world/files_sim.h"

namespace metastore::sim {

class Disks {
 public:
  /// `boots` counts the boots of the machine. It names the random streams of new disks.
  Disks(const Surroundings& surroundings, std::uint64_t number, const std::uint64_t& boots);

  FilesSim& files() { return disk_->files; }
  const FilesSim& files() const { return disk_->files; }
  EnginesSim& engines() { return disk_->engines; }
  const EnginesSim& engines() const { return disk_->engines; }
  bool is_working() const { return files().powered() && !files().has_broken(); }
  bool has_lost_power() const { return !files().powered() && !files().is_killed(); }
  /// The paths of the log's segments, in their order.
  std::vector<std::string> segments() const;
  bool has_data() const { return !segments().empty(); }
  /// A file of the member that a power cut could change, or "".
  std::string find_unsynced() const;

  /// The member of this machine.
  MemberId id() const { return id_; }
  /// The machine gets a member that was added to the cluster.
  void assign(MemberId id, bool needs_empty_disk);
  /// Its member never starts again.
  void release();
  /// With --auto-rejoin, a member has booted under `id`. Returns whether that is its first boot on this disk.
  bool on_booted(MemberId id);
  /// Ends the doubt about a member that has recovered.
  void on_turn(const Replica& replica, const ReplicaStatus& status, const Effects& effects);
  /// The member has stopped. Returns whether a rollback or a corruption explains the error.
  bool on_failed(const port::StorageError& error);
  /// Whether a member has booted on this disk.
  bool has_run() const { return disk_->member != MemberId(); }
  /// Whether a member has booted on any disk of this machine.
  bool has_ever_run() const { return !used_ids_.empty(); }

  /// Replaces the disk by an empty one, or the empty one by the original disk.
  void swap();
  /// Replaces the files by an older copy. The log ended at `last_index` before.
  void roll_back(const FilesSim& copy, LogIndex last_index);
  /// See LoseDisk. All but those about damage require that the member is down.
  void wipe(bool is_whole);
  void give_back();
  void damage(const Flip& flip);
  void damage_last_row(Table table);
  void undo_damage();
  void corrupt();
  void wipe_log();
  void mount();
  void force_by_mistake();

  bool is_on_own_disk() const { return own_disk_ == nullptr; }
  bool has_wiped_disk() const { return wiped_disk_ != nullptr; }
  bool is_damaged() const { return disk_->is_damaged; }
  bool is_corrupt() const { return disk_->is_corrupt; }
  /// Whether the state has the row of corrupt(). A snapshot takes it to other members.
  static bool has_corrupt_row(const Replica& replica);
  /// Whether the log lacks entries that it had before a rollback.
  bool has_forgotten() const { return forgotten_ != LogIndex(); }
  /// Whether the member has stopped because of that rollback.
  bool is_outdated() const { return is_outdated_; }
  /// Whether the member may have to be replaced, or its replacement has not ended.
  bool is_in_doubt() const { return has_forgotten() || doubted_.has_value(); }
  /// The id of the member at its last loss.
  const std::optional<MemberId>& doubted() const { return doubted_; }
  void doubt() { doubted_ = id_; }
  /// Whether the disk has, or gets at its next boot, a member that is not part of the checked cluster.
  bool has_stray() const { return disk_->is_stray; }
  void set_stray(bool is_stray) { disk_->is_stray = is_stray; }
  /// Whether the next start on this disk has --force-new-cluster.
  bool is_forced() const { return is_forced_; }
  void set_forced(bool is_forced) { is_forced_ = is_forced; }

 private:
  struct Disk {
    Disk(Prng prng, const CrashWeights& weights) : files(prng, weights) {}
    FilesSim files;
    EnginesSim engines{files};
    MemberId member;  ///< That has booted on it last.
    bool is_damaged = false;
    bool is_corrupt = false;
    bool is_stray = false;
    std::optional<std::pair<Flip, std::string>> last_damage;  ///< With the damaged file's bytes up to there.
  };

  std::unique_ptr<Disk> new_disk(const std::string& kind) const;

  const Surroundings& around_;
  const std::uint64_t number_;
  const std::uint64_t& boots_;
  std::unique_ptr<Disk> disk_;
  std::unique_ptr<Disk> own_disk_;  ///< The original disk, while an empty one replaces it.
  std::unique_ptr<Disk> wiped_disk_;
  std::unique_ptr<Disk> covered_disk_;  ///< A process may still have it open.
  MemberId id_;
  std::set<MemberId> used_ids_;
  std::optional<MemberId> doubted_;
  LogIndex forgotten_;  ///< The end of the log before a rollback; 0 once the member has those entries again.
  bool is_outdated_ = false;
  bool is_forced_ = false;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLUSTER_DISKS_H_
