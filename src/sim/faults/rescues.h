// Takes copies of the files of running members, as a kill would leave them. It damages the log of some and salvages it,
// and starts on others with too little memory. No member could go on from there, so the run is not affected. This
// follows from the plan alone, so a scenario needs no action.
#ifndef METASTORE_SIM_FAULTS_RESCUES_H_
#define METASTORE_SIM_FAULTS_RESCUES_H_

#include "sim/faults/fault_context.h"

namespace metastore::sim {

class Rescues final : private FaultContext, private port::Task {
 public:
  explicit Rescues(const FaultContext& context) : FaultContext(context) { wait(); }

  /// Takes the last copy, which has the longest history.
  void retire();
  void count(Counts& counts) const;

 private:
  void run() override;
  void wait();

  Prng prng_{plan_.seed, "rescues"};
  Timer timer_;
  std::uint64_t salvages_left_ = plan_.salvages;
  std::uint64_t short_starts_left_ = plan_.short_starts;
  Counts counts_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_RESCUES_H_
