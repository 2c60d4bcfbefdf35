// Adds the transactions and deletes of one member's Lock and Election services to the history, as if a client on that
// machine had sent them. So every revision has its explanation, and the oracles check these requests like all others.
#ifndef METASTORE_SIM_ORACLES_LOCK_RECIPE_STEPS_H_
#define METASTORE_SIM_ORACLES_LOCK_RECIPE_STEPS_H_

#include <cstdint>
#include <map>
#include <string>

#include "core/replica/boundary/effects.h"
#include "core/replica/boundary/input.h"
#include "sim/history/history.h"
#include "sim/oracles/kv/durability.h"
#include "sim/oracles/verdict.h"

namespace metastore::sim {

class RecipeSteps {
 public:
  RecipeSteps(History& history, DurabilityOracle& durability, Verdict& verdict, std::uint64_t member)
      : history_(history), durability_(durability), verdict_(verdict), member_(member) {}

  /// These two ignore the calls of clients.
  void on_request(const ClientRequest& request, Instant now);
  void on_turn(const Effects& effects, Instant now);
  /// The outcome of open steps stays unknown.
  void on_down(Instant now);

 private:
  void on_reply(const Reply& reply, Instant now);

  History& history_;
  DurabilityOracle& durability_;
  Verdict& verdict_;
  const std::uint64_t member_;
  std::map<RequestId, Operation*> open_;
  std::map<RequestId, std::string> arriving_;  ///< Replies that come in chunks.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_LOCK_RECIPE_STEPS_H_
