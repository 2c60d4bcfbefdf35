// Cuts the network between members as the plan says, and restores it. The kinds of cuts: one member from all others,
// some members from the others, one direction only, all but a bridge, or one member after another. There is one cut at
// a time.
// Source of the last kind: FoundationDB's swizzle-clogging.
#ifndef METASTORE_SIM_FAULTS_PARTITIONS_H_
#define METASTORE_SIM_FAULTS_PARTITIONS_H_

#include <array>
#include <cstdint>
#include <vector>

#include "core/base/prng.h"
#include "sim/faults/fault_context.h"
#include "sim/world/counts.h"

namespace metastore::sim {

class Partitions final : private FaultContext, private port::Task {
 public:
  explicit Partitions(const FaultContext& context);

  /// Cuts all links between these two groups, and restores all others.
  void part(const std::vector<Site>& ones, const std::vector<Site>& others);
  /// Cuts all links.
  void scatter();
  void mend();
  /// Adds all links of this site to `cut`.
  void isolate(Site one, CutLinks& cut) const;
  void perform(const CutLinks& cut);
  void perform(const Mend& mend);
  /// Restores all links for good.
  void retire();
  /// Adds its rows.
  void count(Counts& counts) const;

 private:
  void run() override;
  template <typename Kind>
  void decide(const Kind& kind);
  /// Returns an empty cut if it begins later.
  CutLinks draw_cut();

  Prng prng_;
  Timer timer_;
  bool is_cut_ = false;
  std::vector<Site> to_isolate_;  ///< Sites that are still to be cut off, the next one last.
  std::vector<Site> to_mend_;     ///< Sites that are still to be reconnected, the next one last.
  std::array<std::uint64_t, cut_kinds> counts_ = {};
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_PARTITIONS_H_
