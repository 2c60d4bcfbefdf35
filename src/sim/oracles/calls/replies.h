// calls/one-reply and calls/within-limits: each request gets exactly one reply, in time, and the number of waiting
// requests stays within the limits. Checked on the inputs and effects of the replica.
#ifndef METASTORE_SIM_ORACLES_CALLS_REPLIES_H_
#define METASTORE_SIM_ORACLES_CALLS_REPLIES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "core/base/limits.h"
#include "core/base/tagged.h"
#include "core/base/time.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

class ReplyOracle {
 public:
  ReplyOracle(const Limits& limits, Duration patience) : limits_(limits), patience_(patience) {}

  /// Times are by the member's clock.
  std::optional<Violation> on_request(Instant now, RequestId id, Instant deadline);
  std::optional<Violation> on_reply(Instant now, RequestId id);
  /// Whether this request has no reply yet.
  bool is_waiting(RequestId id) const { return waiting_.contains(id); }
  /// The end of a reply in chunks, or of a stream. A stream is no request, so its end is ignored.
  std::optional<Violation> on_stream_end(Instant now, RequestId id) {
    return waiting_.contains(id) ? on_reply(now, id) : std::nullopt;
  }
  /// The client no longer reads the stream or the reply in chunks, so no reply is required.
  void on_closed(RequestId id);
  /// At the end of a turn.
  std::optional<Violation> on_turn(Instant now) const;
  /// The member was paused for `length`, so its deadlines move by that time.
  void on_paused(Duration length);
  /// The run of the member is over, so its requests need no reply.
  void on_crash();
  std::uint64_t checked() const { return checked_; }
  std::size_t waiting_max() const { return waiting_max_; }

 private:
  Limits limits_;
  Duration patience_;                            ///< How long a reply may take past the request's deadline.
  std::map<RequestId, Instant> waiting_;         ///< Requests without a reply, and when it is due.
  std::set<std::pair<Instant, RequestId>> due_;  ///< The same, ordered by that time.
  std::size_t waiting_max_ = 0;
  std::uint64_t checked_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_CALLS_REPLIES_H_
