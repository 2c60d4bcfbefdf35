// Faults that hit a whole cluster or its leader. Nemeses that each know one member would hardly ever produce them
// together. At most one member runs on an empty disk at a time, because a cluster can tolerate no more.
// A relapse makes it as harmful as possible to accept a member that has lost its disk. Some members are cut off, so
// that the remaining quorum commits entries that they lack. Then one member of that quorum loses its disk and is
// connected only to the members that were cut off. If it voted with its empty log, one of them would become leader
// without the committed entries.
#ifndef METASTORE_SIM_FAULTS_DISASTERS_H_
#define METASTORE_SIM_FAULTS_DISASTERS_H_

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "core/base/prng.h"
#include "sim/faults/fault_context.h"
#include "sim/faults/partitions.h"
#include "sim/world/counts.h"

namespace metastore::sim {

class Disasters final : private FaultContext, private port::Task {
 public:
  Disasters(const FaultContext& context, Partitions& partitions);

  /// Stops all disasters and gives every member its own disk back.
  void retire();
  /// Adds its rows.
  void count(Counts& counts) const;

 private:
  void run() override;
  bool may_strike() const { return is_any_ && struck_ < plan_.disasters_max; }
  /// Returns false if there is no suitable member.
  bool strike(Disaster kind);
  void take_power(std::uint64_t machines);
  /// Returns false if there is no suitable member.
  bool begin_relapse();
  void go_on_relapse();
  /// Whether all members know each other's data ids, so that none accepts a member that has lost its data.
  bool are_all_known();

  Partitions& partitions_;
  Prng prng_;
  Prng relapses_;
  Timer timer_;
  std::uint64_t struck_ = 0;
  LogIndex known_at_;                   ///< The index by which all members knew each other; 0 if this was not checked.
  std::optional<std::size_t> swapped_;  ///< The machine that runs on an empty disk.
  std::array<std::uint64_t, disaster_kinds> counts_ = {};
  const bool is_any_;  ///< Whether there are disasters other than relapses.
  std::uint64_t relapses_left_;
  std::uint64_t relapse_count_ = 0;
  std::vector<Site> behind_;  ///< In a relapse, the members that are cut off.
  /// In a relapse, the members that are not cut off. The last one is a follower. It joins the others after it has lost
  /// its disk.
  std::vector<Site> holders_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_DISASTERS_H_
