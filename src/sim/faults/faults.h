// Everything that injects faults into a run: a nemesis for each machine, and the faults of the cluster. They are
// created in the order of the fields, which decides the order of their first events.
#ifndef METASTORE_SIM_FAULTS_FAULTS_H_
#define METASTORE_SIM_FAULTS_FAULTS_H_

#include <memory>
#include <vector>

#include "sim/clients/client.h"
#include "sim/faults/bulk_jobs.h"
#include "sim/faults/deposed_leader.h"
#include "sim/faults/directory_copies.h"
#include "sim/faults/disasters.h"
#include "sim/faults/disk_losses.h"
#include "sim/faults/elect_during_install.h"
#include "sim/faults/interrupted_set_up.h"
#include "sim/faults/interventions.h"
#include "sim/faults/leader_transfer.h"
#include "sim/faults/member_moves.h"
#include "sim/faults/nemesis.h"
#include "sim/faults/operator.h"
#include "sim/faults/partitions.h"
#include "sim/faults/read_during_install.h"
#include "sim/faults/repairs.h"
#include "sim/faults/rescues.h"
#include "sim/faults/sender_loss.h"
#include "sim/faults/sickness.h"
#include "sim/faults/split_brain.h"

namespace metastore::sim {

struct Faults {
  /// `machines` and `nemeses` are filled afterwards.
  Faults(Stage& stage, NetworkSim& network, ClientTransports& transports,
         std::vector<std::unique_ptr<Machine>>& machines);

  /// Call it after each event. It tells the faults what has happened to the machine with this index.
  void see(Machine& machine, std::size_t index);
  /// No further fault begins.
  void retire();
  /// Adds the rows of the faults of the cluster.
  void count(Counts& counts) const;

  std::vector<std::unique_ptr<Nemesis>> nemeses;  ///< One for each machine.
  FaultContext context;
  Partitions partitions{context};
  Disasters disasters{context, partitions};
  Operator cluster_operator{context};
  MemberMoves moves{context, cluster_operator};
  LeaderTransfer leader_transfer{context, partitions};
  SplitBrain split_brain{context, cluster_operator, partitions};
  ElectDuringInstall elect_during_install{context, cluster_operator, leader_transfer};
  SenderLoss sender_loss{context};
  DeposedLeader deposed_leader{context, partitions};
  InterruptedSetUp interrupted_set_up{context, partitions};
  DirectoryCopies copies{context};
  Interventions interventions{context};
  DiskLosses disk_losses{context, cluster_operator};
  ReadDuringInstall read_during_install{context};
  Rescues rescues{context};
  Repairs repairs{context, partitions, cluster_operator, disk_losses};
  Sickness sickness{context};
  BulkJobs bulk_jobs{context, cluster_operator};
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_FAULTS_H_
