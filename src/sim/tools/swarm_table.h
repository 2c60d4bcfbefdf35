// The sums of all counters over the runs of a swarm: the table at its end. Each run's process reports its counters to
// the parent as lines, which only this file writes and reads.
#ifndef METASTORE_SIM_TOOLS_SWARM_TABLE_H_
#define METASTORE_SIM_TOOLS_SWARM_TABLE_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "sim/run/simulation.h"
#include "sim/tools/recovery_table.h"
#include "sim/tools/result_line.h"

namespace metastore::sim {

class SwarmTable {
 public:
  /// The lines that report one run.
  static std::string lines_of(std::uint64_t seed, const Report& report);
  /// Returns false if it is not such a line.
  bool add(std::string_view line);

  /// The number of rows that stayed at zero.
  std::uint64_t zeros() const;
  /// "seed=5 hash=...", one line a seed, in order.
  std::string hashes() const;
  std::string rows() const;
  /// Adds "ops=1234 median_ops=12 sim_hours=1". The JSON also gets the counters.
  void add_totals(ResultLine& line, bool with_hashes) const;

 private:
  std::map<std::string, std::uint64_t> counts_;
  std::map<std::uint64_t, std::string> hashes_;  ///< By seed.
  std::vector<std::uint64_t> operations_;        ///< Answered operations, by run.
  std::uint64_t simulated_ms_ = 0;
  RecoveryTable recoveries_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TOOLS_SWARM_TABLE_H_
