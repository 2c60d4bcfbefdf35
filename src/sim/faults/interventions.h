// An operator stops the whole cluster and changes its directories: to force a new cluster from one member, or to
// convert all from etcd's format. Clients go on, and no acknowledged write may be lost.
#ifndef METASTORE_SIM_FAULTS_INTERVENTIONS_H_
#define METASTORE_SIM_FAULTS_INTERVENTIONS_H_

#include <cstdint>

#include "sim/faults/fault_context.h"

namespace metastore::sim {

class Interventions final : private FaultContext, private port::Task {
 public:
  explicit Interventions(const FaultContext& context);

  /// Does nothing unless the member's disk has all committed entries.
  void perform(const ForceCluster& force);
  /// Does nothing unless all members run, and each can be reverted.
  void perform(const Convert& convert);
  void retire() { timer_.cancel(); }
  void count(Counts& counts) const;

 private:
  void run() override;
  /// Returns false if the member cannot go back to etcd now.
  bool convert(FilesSim& files);

  Prng prng_;
  Timer timer_;
  std::uint64_t forced_ = 0;
  std::uint64_t raised_ = 0;
  std::uint64_t converted_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_INTERVENTIONS_H_
