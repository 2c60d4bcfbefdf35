// calls/within-limits: checks how streaming calls end. After either side has ended a call, the member sends no message
// and no second end. A call with a deadline ends in the first turn after it, and never earlier because of the deadline.
#ifndef METASTORE_SIM_ORACLES_CALLS_STREAMS_H_
#define METASTORE_SIM_ORACLES_CALLS_STREAMS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "core/base/tagged.h"
#include "core/base/time.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

/// Checks one run of a member. Times are by the member's clock.
class StreamOracle {
 public:
  void on_opened(RequestId id, Instant deadline) { open_.emplace(id, deadline); }
  /// The client ended the call, or its connection broke.
  void on_closed(RequestId id);

  /// These check the effects of a turn. Messages come first.
  std::optional<Violation> on_message(Instant now, RequestId id) const;
  std::optional<Violation> on_ended(Instant now, RequestId id, bool is_deadline_exceeded);
  std::optional<Violation> on_turn_over(Instant now, Instant wake_at);

  /// Calls that ended at their deadlines.
  std::uint64_t expired() const { return expired_; }

 private:
  std::map<RequestId, Instant> open_;  ///< Open calls and their deadlines.
  std::set<RequestId> closed_;         ///< Closed by the client in this turn. Earlier messages may still arrive.
  std::uint64_t expired_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_CALLS_STREAMS_H_
