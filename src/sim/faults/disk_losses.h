// Wipes and damages disks for good, while members have --auto-rejoin. That also hits members that are being replaced,
// and several at once. The members in doubt stay a minority, because the cluster could not recover otherwise. The
// exception is a wipe of all disks but one, which are given back later: meanwhile, no empty store may begin.
#ifndef METASTORE_SIM_FAULTS_DISK_LOSSES_H_
#define METASTORE_SIM_FAULTS_DISK_LOSSES_H_

#include <array>
#include <cstdint>
#include <memory>
#include <vector>

#include "sim/clients/client.h"
#include "sim/faults/nemesis.h"
#include "sim/faults/operator.h"

namespace metastore::sim {

class DiskLosses final : private port::Task {
 public:
  /// The machines and their nemeses may be created later, in the order of their numbers.
  DiskLosses(Stage& stage, std::vector<std::unique_ptr<Machine>>& machines,
             std::vector<std::unique_ptr<Nemesis>>& nemeses, const Operator& cluster_operator);
  ~DiskLosses() { stage_.world.cancel(ticket_); }
  DiskLosses(const DiskLosses&) = delete;
  DiskLosses& operator=(const DiskLosses&) = delete;

  void perform(const LoseDisk& loss);
  /// Gives a wiped majority its disks back, and restarts members on damaged disks, so that they find the damage.
  void retire();
  /// Adds its rows.
  void count(Counts& counts) const;

 private:
  void run() override;
  void decide(const LoseDisk& loss);
  void lose(std::uint64_t number);
  /// Whether the cluster can replace this member besides those that are in doubt already.
  bool can_spare(const Machine& machine) const;
  /// The same while an operator changes the members.
  bool can_spare_among_changes(const Machine& machine) const;
  /// The machines that have been wiped and have not run since, if they are too many to be replaced.
  std::vector<std::uint64_t> wiped_majority() const;

  Stage& stage_;
  std::vector<std::unique_ptr<Machine>>& machines_;
  std::vector<std::unique_ptr<Nemesis>>& nemeses_;
  const Operator& operator_;
  Prng prng_;
  World::Ticket ticket_;
  std::uint64_t last_ = 1;                 ///< The machine that was hit last.
  std::array<std::uint64_t, 5> losses_{};  ///< By LoseDisk::Kind.
  std::uint64_t during_replacement_ = 0;
  std::uint64_t majorities_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_DISK_LOSSES_H_
