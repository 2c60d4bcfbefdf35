// Aims calls and faults at states that are too short for random ones to hit: a half-applied entry, an uncommitted
// change of members, and a snapshot that is being installed. This follows from the plan alone, so a scenario needs no
// action.
#ifndef METASTORE_SIM_FAULTS_RARE_MOMENTS_H_
#define METASTORE_SIM_FAULTS_RARE_MOMENTS_H_

#include <array>
#include <vector>

#include "sim/clients/clients.h"
#include "sim/faults/fault_context.h"

namespace metastore::sim {

class RareMoments : private FaultContext {
 public:
  RareMoments(const FaultContext& context, Clients& clients) : FaultContext(context), clients_(clients) {}

  /// Call it after each event.
  void see(std::uint64_t number);
  void count(Counts& counts) const;

 private:
  static constexpr std::size_t moments = 3;

  void call(std::uint64_t number);
  void strike(std::uint64_t number);

  Clients& clients_;
  Prng prng_{plan_.seed, "rare moments"};
  std::vector<std::array<bool, moments>> has_held_{plan_.machines()};  ///< At the last event, on each machine.
  std::array<std::uint64_t, moments> hits_ = {};
  std::uint64_t puts_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_RARE_MOMENTS_H_
