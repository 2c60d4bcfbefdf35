// Cuts the leader off when it has applied only a part of the commands that create root (initial_root.h). The next
// leader must finish the set-up before any client is served.
#ifndef METASTORE_SIM_FAULTS_INTERRUPTED_SET_UP_H_
#define METASTORE_SIM_FAULTS_INTERRUPTED_SET_UP_H_

#include "sim/faults/partitions.h"

namespace metastore::sim {

class InterruptedSetUp final : private FaultContext, private port::Task {
 public:
  InterruptedSetUp(const FaultContext& context, Partitions& partitions)
      : FaultContext(context), partitions_(partitions) {}

  void see(const Machine& machine, std::uint64_t number);
  void retire();
  void count(Counts& counts) const;

 private:
  void run() override { partitions_.mend(); }

  Partitions& partitions_;
  Prng prng_{plan_.seed, "interrupted set-up"};
  Timer timer_;
  bool is_armed_ = plan_.interrupts_set_up && !plan_.is_scripted;
  const std::uint64_t auth_revision_ = 2 + prng_.below(3);  ///< The cut comes at this one.
  std::uint64_t count_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_INTERRUPTED_SET_UP_H_
