#include "sim/faults/faults.h"

namespace metastore::sim {

Faults::Faults(Stage& stage, NetworkSim& network, ClientTransports& transports,
               std::vector<std::unique_ptr<Machine>>& machines)
    : context(stage, network, transports, machines, nemeses) {}

void Faults::see(Machine& machine, std::size_t index) {
  moves.see(machine);
  if (machine.settle()) {
    nemeses[index]->on_down();
  } else if (machine.take_image_step()) {
    nemeses[index]->on_image_step();
  }
  interrupted_set_up.see(machine, index + 1);
  copies.see(machine);
  if (machine.take_first_boot()) disk_losses.on_first_boot(index + 1);
  if (machine.take_offer()) sender_loss.on_offer(index + 1);
  if (machine.take_installing()) {
    nemeses[index]->on_installing();
    read_during_install.on_installing(machine, index + 1);
    elect_during_install.on_installing(index + 1);
  }
  if (machine.take_leadership()) split_brain.on_leader(index + 1);
}

void Faults::retire() {
  rescues.retire();
  disasters.retire();
  cluster_operator.retire();
  moves.retire();
  leader_transfer.retire();
  split_brain.retire();
  elect_during_install.retire();
  sender_loss.retire();
  deposed_leader.retire();
  interrupted_set_up.retire();
  copies.retire();
  interventions.retire();
  disk_losses.retire();
  for (const auto& nemesis : nemeses) nemesis->retire();
}

void Faults::count(Counts& counts) const {
  partitions.count(counts);
  disasters.count(counts);
  cluster_operator.count(counts);
  moves.count(counts);
  leader_transfer.count(counts);
  split_brain.count(counts);
  elect_during_install.count(counts);
  sender_loss.count(counts);
  deposed_leader.count(counts);
  interrupted_set_up.count(counts);
  copies.count(counts);
  disk_losses.count(counts);
}

}  // namespace metastore::sim
