// An operator stops the whole cluster and changes its directories: to force a new cluster from one member, or to
// convert all from etcd's format. Clients go on, and no acknowledged write may be lost.
#ifndef METASTORE_SIM_FAULTS_INTERVENTIONS_H_
#define METASTORE_SIM_FAULTS_INTERVENTIONS_H_

#include <cstdint>
#include <memory>
#include <vector>

#include "sim/clients/client.h"
#include "sim/cluster/machine.h"
#include "sim/faults/nemesis.h"

namespace metastore::sim {

class Interventions final : private port::Task {
 public:
  Interventions(Stage& stage, std::vector<std::unique_ptr<Machine>>& machines,
                std::vector<std::unique_ptr<Nemesis>>& nemeses);
  ~Interventions() { retire(); }
  Interventions(const Interventions&) = delete;
  Interventions& operator=(const Interventions&) = delete;

  /// Does nothing unless the member's disk has all committed entries.
  void perform(const ForceCluster& force);
  /// Does nothing unless all members run, and each can be reverted.
  void perform(const Convert& convert);
  void retire() { stage_.world.cancel(ticket_); }
  void count(Counts& counts) const;

 private:
  void run() override;
  /// Returns false if the member cannot go back to etcd now.
  bool convert(FilesSim& files);

  Stage& stage_;
  std::vector<std::unique_ptr<Machine>>& machines_;
  std::vector<std::unique_ptr<Nemesis>>& nemeses_;
  Prng prng_;
  World::Ticket ticket_;
  std::uint64_t forced_ = 0;
  std::uint64_t converted_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_INTERVENTIONS_H_
