// A part of the oracle lock/one-holder: a waiter gets a free lock. Once its member has applied that the waiter's key is
// the oldest one, the call ends within a second and a few requests. Time does not count while one of the call's
// requests waits for the cluster, while answers back up, or while the member is paused.
#ifndef METASTORE_SIM_ORACLES_LOCK_WAITERS_H_
#define METASTORE_SIM_ORACLES_LOCK_WAITERS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "core/replica/boundary/effects.h"
#include "core/replica/boundary/input.h"
#include "sim/oracles/subject.h"

namespace metastore::sim {

class WaiterOracle {
 public:
  explicit WaiterOracle(const Subject& subject) : subject_(subject) {}

  void on_booted();
  void on_input(const Input& input);
  void on_turn(const Effects& effects);
  void on_resumed();
  void count(Counts& counts) const;

 private:
  struct Waiter {
    const LockCall* call = nullptr;
    std::set<RequestId> steps = {};          ///< Its requests without a reply.
    std::optional<Instant> free_since = {};  ///< Or since the last excuse.
    std::uint64_t steps_while_free = 0;
  };

  void find_waiters();
  bool is_free(const LockCall& call) const;

  const Subject& subject_;
  std::size_t calls_seen_ = 0;
  std::vector<Waiter> waiters_;
  bool is_backed_up_ = false;
  std::uint64_t served_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_LOCK_WAITERS_H_
