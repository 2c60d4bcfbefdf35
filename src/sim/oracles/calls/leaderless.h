// Checks streams whose clients require a leader. If the member knows no leader when such a stream is opened, the stream
// waits for one during the first election timeout after the loss of a known leader, and until shortly before its
// deadline. Then it is refused, and not earlier. An accepted stream ends once the member has known no leader for three
// election timeouts. No other stream ends for lack of a leader (etcd: Every call).
#ifndef METASTORE_SIM_ORACLES_CALLS_LEADERLESS_H_
#define METASTORE_SIM_ORACLES_CALLS_LEADERLESS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "core/base/tagged.h"
#include "core/base/time.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

/// Checks one member across its restarts. Times are read from the member's clock.
class LeaderlessOracle {
 public:
  /// The member was started.
  void on_boot(Duration election_timeout, Duration heartbeat_interval);
  void on_opened(Instant now, RequestId id, bool requires_leader, bool has_leader, Instant deadline = Instant::never());
  void on_closed(RequestId id);

  /// The first call of a turn, once it has done its work: whether the member knows a leader.
  void on_turn(Instant now, bool has_leader);
  /// The turn has ended this stream. `is_for_want_of_leader` tells whether the lack of a leader was the reason.
  std::optional<Violation> on_ended(Instant now, RequestId id, bool is_for_want_of_leader);
  /// The last call of a turn: it has ended no other stream.
  std::optional<Violation> on_turn_over(Instant now, Instant wake_at) const;

  std::uint64_t refused() const { return refused_; }
  std::uint64_t saved() const { return saved_; }
  std::uint64_t ended() const { return ended_; }

 private:
  /// The time at which streams that require a leader must end.
  Instant due() const;

  Duration election_timeout_;
  Duration heartbeat_interval_;
  bool has_had_leader_ = false;
  std::optional<Instant> leaderless_since_;
  // The open streams.
  std::set<RequestId> unconcerned_;  ///< They do not require a leader.
  std::set<RequestId> requiring_;
  std::map<RequestId, Instant> waiting_;  ///< They wait for a leader, until this time.
  std::set<RequestId> to_refuse_;         ///< They require a leader, and cannot wait for one any longer.
  std::uint64_t refused_ = 0;
  std::uint64_t saved_ = 0;  ///< They have waited, and a leader came in time.
  std::uint64_t ended_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_CALLS_LEADERLESS_H_
