// Judges a run with a crowd from outside, by comparing it with the same run without the crowd. The rules are in
// docs/internals/simulator.md.
#ifndef METASTORE_SIM_CROWD_JUDGE_H_
#define METASTORE_SIM_CROWD_JUDGE_H_

#include <cstdint>
#include <map>
#include <string>

#include "sim/crowd/run.h"

namespace metastore::sim::crowd {

struct Judgement {
  /// The first violation of each rule, by the rule's name. Empty if the run has passed.
  std::map<std::string, std::string> violations;
  /// Numbers of neighbours.
  std::uint64_t refused = 0;
  std::uint64_t ended = 0;
  std::uint64_t arrived_at_first_end = 0;
  Duration delay_max;  ///< The most that the crowd has added to a prompt call.
};

/// `alone` is the run of without_neighbours(plan).
Judgement judge(const CrowdPlan& plan, const Observed& crowded, const Observed& alone);

}  // namespace metastore::sim::crowd

#endif  // METASTORE_SIM_CROWD_JUDGE_H_
