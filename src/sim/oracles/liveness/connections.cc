#include "sim/oracles/liveness/connections.h"

#include <string>

#include "core/base/text.h"

namespace metastore::sim {

void ConnectionOracle::on_lost(Instant now, Pair pair) {
  const auto found = links_.find(pair);
  if (found == links_.end()) return;
  Link& link = found->second;
  link.lost_at = now;
  if (std::exchange(link.is_connected, false) && now > link.disturbed_at + terms_.noticed) ++link.late_losses;
}

std::optional<Violation> ConnectionOracle::on_look(Instant now, Pair pair, bool is_connected, Instant disturbed_at) {
  // Each lane may have used a reversed connection, which it gives up once the peer can be dialed again.
  constexpr std::uint64_t lanes = 2;
  Link& link = links_.try_emplace(pair, Link{now}).first->second;
  if (disturbed_at > link.disturbed_at) link = {disturbed_at};
  if (!is_connected) on_lost(now, pair);
  link.is_connected = is_connected;
  if (link.late_losses <= lanes && link.lost_at <= link.disturbed_at + terms_.connected) return std::nullopt;
  return Violation{Oracle::stays_connected, now,
                   "member " + hexadecimal(pair.first.value()) + (link.late_losses > 0 ? " loses its" : " has no") +
                       " connection to " + hexadecimal(pair.second.value()) + ", " +
                       std::to_string((now - link.disturbed_at).milliseconds()) + " ms after their last fault"};
}

}  // namespace metastore::sim
