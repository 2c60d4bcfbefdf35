// Runs a draft, and translates each step just before it is performed. A recorded revision becomes the revision that
// the same write has made in this run. A comparison of one key gets an operand that gives the recorded outcome. The
// translated actions are an ordinary scenario, which repeats exactly this run.
#ifndef METASTORE_SIM_SHRINK_RESOLVER_H_
#define METASTORE_SIM_SHRINK_RESOLVER_H_

#include <functional>
#include <utility>
#include <vector>

#include "sim/run/simulation.h"
#include "sim/shrink/draft.h"

namespace metastore::sim {

/// See DraftStep::Outcome. Requires: the store can read `revision`.
int order_at(const mvcc::Store& store, Revision revision, const Comparison& comparison);

class Resolver final : private port::Task {
 public:
  /// Gets each translated action before it is performed, and the revision at that time.
  using Echo = std::function<void(const Action&, std::int64_t)>;
  /// Plays the draft to its end. Requires: the simulation is new, and has the draft's plan.
  Resolver(const Draft& draft, Simulation& simulation, Echo echo = {});

  /// The newest store of a running member, or null.
  const mvcc::Store* store() const;

 private:
  void run() override;
  void translate(const DraftStep& step, const mvcc::Store* newest);
  std::int64_t translate(std::int64_t recorded, const DraftStep& step) const;

  const Draft& draft_;
  Simulation& simulation_;
  const Echo echo_;
  std::vector<std::int64_t> revisions_;  ///< Of this run, before each step so far.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_SHRINK_RESOLVER_H_
