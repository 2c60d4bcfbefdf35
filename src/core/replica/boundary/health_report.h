// What a member tells its peers about itself, twice a second (members/health.h). It travels in the pings of the peer
// link, so its fields and their order are part of the wire format.
#ifndef METASTORE_CORE_REPLICA_BOUNDARY_HEALTH_REPORT_H_
#define METASTORE_CORE_REPLICA_BOUNDARY_HEALTH_REPORT_H_

#include <algorithm>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/tagged.h"

namespace metastore {

/// With its headers, a message of this size fits the smallest MTU of IPv6.
inline constexpr std::uint64_t small_packet_bytes = 1'100;

struct HealthReport {
  bool serves = false;
  bool can_vote = false;  ///< Its disk works, and it is not stopping.
  bool can_lead = false;  ///< It is also undamaged, and has not stepped down recently.
  LogIndex applied;
  std::vector<MemberId> reached;  ///< The peers that it is connected to and has reports from.
  bool is_blocked = false;        ///< Between sender and receiver, reports arrive, but a connection carries nothing.
  std::vector<MemberId> probed;   ///< After the loss of a large message: the peers whose large packets arrive here.
  bool operator==(const HealthReport&) const = default;
  METASTORE_FIELDS(serves, can_vote, can_lead, applied, reached, is_blocked, probed);
};
std::string describe(const HealthReport& report);

/// A member's reports to all peers. They differ only in `is_blocked`.
struct HealthReports {
  HealthReport to(MemberId peer) const {
    HealthReport one = common;
    one.is_blocked = std::ranges::contains(blocked, peer);
    return one;
  }

  HealthReport common;
  std::vector<MemberId> blocked;
  bool operator==(const HealthReports&) const = default;
  METASTORE_FIELDS(common, blocked);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_BOUNDARY_HEALTH_REPORT_H_
