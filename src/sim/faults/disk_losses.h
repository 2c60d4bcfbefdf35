// Wipes and damages disks, while members have --auto-rejoin. That also hits members that are being replaced, and
// several at once. The members that lose their data for good stay a minority, because the cluster could not recover
// otherwise. Faults that could cost the quorum are undone later: volumes that are mounted late, damage on two running
// members, a member that is forced by mistake. Meanwhile, no write may be lost and no empty store may begin.
#ifndef METASTORE_SIM_FAULTS_DISK_LOSSES_H_
#define METASTORE_SIM_FAULTS_DISK_LOSSES_H_

#include <array>
#include <cstdint>
#include <map>

#include "sim/faults/fault_context.h"
#include "sim/faults/operator.h"

namespace metastore::sim {

class DiskLosses final : private FaultContext, private port::Task {
 public:
  DiskLosses(const FaultContext& context, Operator& cluster_operator);

  void perform(const LoseDisk& loss);
  /// A member has just booted on a new disk, and has not published itself.
  void on_first_boot(std::uint64_t number);
  /// Undoes the mistakes, and restarts members on damaged disks, so that they find the damage.
  void retire();
  /// Adds its rows.
  void count(Counts& counts) const;

 private:
  void run() override;
  void decide(const LoseDisk& loss);
  /// Undoes the last mistake.
  void undo();
  /// Begins a fault that is undone later. Returns false if none is possible now.
  bool make_mistake();
  void start_unmounted(std::uint64_t number);
  void damage_two();
  void lose(std::uint64_t number);
  bool is_spent() const;
  std::uint64_t of(LoseDisk::Kind kind) const { return losses_[static_cast<std::size_t>(kind)]; }
  /// After three of them, a disk may count as failing.
  std::uint64_t damages() const {
    return of(LoseDisk::Kind::damage) + of(LoseDisk::Kind::damage_briefly) + of(LoseDisk::Kind::wipe_log);
  }
  /// Whether the cluster can replace this member besides those that are in doubt already.
  bool can_spare(const Machine& machine) const;
  /// The same while an operator changes the members.
  bool can_spare_among_changes(const Machine& machine) const;

  Operator& operator_;
  Prng prng_;
  Timer timer_;
  std::uint64_t last_ = 1;                            ///< The machine that was hit last.
  std::array<std::uint64_t, 11> losses_{};            ///< By LoseDisk::Kind.
  std::map<std::uint64_t, LoseDisk::Kind> mistakes_;  ///< Those that are not undone yet, by machine.
  std::uint64_t newcomer_ = 0;                        ///< The machine that is to be wiped before its publication.
  bool is_retired_ = false;
  std::uint64_t early_wipes_ = 0;
  std::uint64_t pairs_ = 0;
  std::uint64_t during_replacement_ = 0;
  std::uint64_t majorities_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_DISK_LOSSES_H_
