// A member that is about to install a snapshot gets reads of values that are only on its disk, and that disk is slow.
// So the store is replaced while readers wait for it. This follows from the plan alone, so a scenario needs no action.
#ifndef METASTORE_SIM_FAULTS_READ_DURING_INSTALL_H_
#define METASTORE_SIM_FAULTS_READ_DURING_INSTALL_H_

#include "sim/faults/fault_context.h"

namespace metastore::sim {

class ReadDuringInstall : private FaultContext {
 public:
  explicit ReadDuringInstall(const FaultContext& context)
      : FaultContext(context), prng_(plan_.seed, "reads during an install") {}

  /// The log of the member on this machine has restarted at the mark of a snapshot.
  void on_installing(Machine& machine, std::uint64_t number);

 private:
  Prng prng_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_READ_DURING_INSTALL_H_
