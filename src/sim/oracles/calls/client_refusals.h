// The oracle calls/no-needless-refusal, at the client. A call is refused for load only if its replica had a cause for
// that (refusals.h), or if the requests under way can fill the budget of the gateway. A connection refuses a call only
// while its member stops.
#ifndef METASTORE_SIM_ORACLES_CALLS_CLIENT_REFUSALS_H_
#define METASTORE_SIM_ORACLES_CALLS_CLIENT_REFUSALS_H_

#include <cstdint>
#include <optional>
#include <string_view>

#include "sim/history/history.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

struct GatewayTerms {
  std::uint64_t requests_bytes_min = 0;  ///< Fewer bytes of requests cannot fill its budget.
  Duration held_max;                     ///< How long a member may hold a request that its client has given up.
};

/// Whether this oracle checks the error.
bool is_about_load(std::string_view error);
/// Call it when the operation has just ended.
std::optional<Violation> check_refusal(const History& history, const Operation& operation, const GatewayTerms& terms);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_CALLS_CLIENT_REFUSALS_H_
