// Minimizes a failing draft: removes actions and settings as long as the rest still fails in the same way. Each removal
// also changes the noise of disks and networks, so a run with concurrent clients is tried with several seeds.
// Source: ddmin of Zeller and Hildebrandt, 2002, without its tests of subsets: complements find the same in fewer runs.
#ifndef METASTORE_SIM_SHRINK_SHRINKER_H_
#define METASTORE_SIM_SHRINK_SHRINKER_H_

#include <functional>

#include "sim/shrink/draft.h"

namespace metastore::sim {

/// Runs drafts, and decides what "the same way" means.
class Trials {
 public:
  using Change = std::function<void(std::size_t, Draft&)>;
  /// The first of `count` changes with which a copy of the draft fails in the same way. None once it is late.
  virtual std::optional<std::size_t> first_failing(Draft& draft, std::size_t count, const Change& change) = 0;
  virtual bool is_late() const = 0;
  virtual void on_smaller(const Draft& draft) = 0;

 protected:
  ~Trials() = default;
};

/// Requires: the draft fails. The result fails too.
Draft shrink(Draft draft, Trials& trials);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_SHRINK_SHRINKER_H_
