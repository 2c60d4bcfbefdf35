// Creates a deposed leader that is connected only to members without its newest entries. First some members are cut off
// while a quorum of the others continues. Then all links are cut until the leader has stepped down. Then the leader is
// connected only to the members that were cut off, and together they are a quorum. Only the old leader's log has the
// acknowledged entries, so only it may win the election.
#ifndef METASTORE_SIM_FAULTS_DEPOSED_LEADER_H_
#define METASTORE_SIM_FAULTS_DEPOSED_LEADER_H_

#include <cstdint>
#include <vector>

#include "core/base/prng.h"
#include "sim/faults/fault_context.h"
#include "sim/faults/partitions.h"
#include "sim/world/counts.h"

namespace metastore::sim {

class DeposedLeader final : private FaultContext, private port::Task {
 public:
  DeposedLeader(const FaultContext& context, Partitions& partitions);

  void retire();
  /// How many leaders were deposed in this way.
  /// Adds its rows.
  void count(Counts& counts) const;

 private:
  enum class Step : std::uint8_t { whole, some_are_behind, scattered, alone };

  void run() override;
  /// Returns false if there is no leader.
  bool choose_parties();
  /// Waits for a drawn number of election timeouts.
  void wait(std::int64_t least, std::int64_t most);

  Partitions& partitions_;
  Prng prng_;
  Timer timer_;
  Step step_ = Step::whole;
  std::vector<Site> behind_;
  std::vector<Site> others_;  ///< The leader comes last.
  std::uint64_t left_;
  std::uint64_t count_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_DEPOSED_LEADER_H_
