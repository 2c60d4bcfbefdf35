// A part of the oracle lock/one-holder: a waiter gets a free lock. Once its member has applied that the waiter's key is
// the oldest one, the call ends within a second and a few requests. Time does not count while one of the call's
// requests waits for the cluster, while answers back up, or while the member is paused.
//
// A waiter that gives up must try to remove its key, or the key would get the lock and block all others.
#ifndef METASTORE_SIM_ORACLES_LOCK_WAITERS_H_
#define METASTORE_SIM_ORACLES_LOCK_WAITERS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/replica/boundary/effects.h"
#include "core/replica/boundary/input.h"
#include "sim/oracles/liveness/pressure.h"

namespace metastore::sim {

class WaiterOracle {
 public:
  WaiterOracle(const Subject& subject, const Pressure& pressure) : subject_(subject), pressure_(pressure) {}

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
  void on_watch_request(const StreamRequest& request);
  void on_watch_ended(RequestId stream);
  void on_step(const ClientRequest& request);

  const Subject& subject_;
  const Pressure& pressure_;
  std::size_t calls_seen_ = 0;
  std::vector<Waiter> waiters_;
  /// The watch streams of the services, each with its waiter's key. That is the second key that it watches.
  std::map<RequestId, std::string> watches_;
  /// Keys whose waiters have stopped watching, and since when. A look at the queue or a clean-up must follow.
  std::map<std::string, Instant> unattended_;
  bool is_backed_up_ = false;
  std::uint64_t served_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_LOCK_WAITERS_H_
