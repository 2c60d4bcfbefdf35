// The oracle liveness/stays-connected. A lost connection excuses delays and elections, so the loss itself needs a cause
// in the plan: a cut or a reset between the two members, or a start or a pause of one of them. Some time after the last
// such fault, the members must be connected, and stay so.
#ifndef METASTORE_SIM_ORACLES_LIVENESS_CONNECTIONS_H_
#define METASTORE_SIM_ORACLES_LIVENESS_CONNECTIONS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "core/base/ids.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

/// Both count from a fault, by the clock of the simulation.
struct ConnectionTerms {
  Duration noticed;    ///< Until both members have closed the connections that it has broken.
  Duration connected;  ///< Until they have their final connections.
};

class ConnectionOracle {
 public:
  /// The member that sends, and its peer.
  using Pair = std::pair<MemberId, MemberId>;

  explicit ConnectionOracle(const ConnectionTerms& terms) : terms_(terms) {}

  /// The two need no connection now.
  void on_apart(Pair pair) { links_.erase(pair); }
  /// The replica was told of a loss, which may be over before the next look.
  void on_lost(Instant now, Pair pair);
  /// Both run and know each other, and their network is open. `disturbed_at`: their last fault.
  std::optional<Violation> on_look(Instant now, Pair pair, bool is_connected, Instant disturbed_at);

 private:
  struct Link {
    Instant disturbed_at;
    Instant lost_at = {};
    bool is_connected = false;
    std::uint64_t late_losses = 0;  ///< Since the fault was noticed.
  };

  const ConnectionTerms terms_;
  std::map<Pair, Link> links_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_LIVENESS_CONNECTIONS_H_
