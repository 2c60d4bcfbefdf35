// What the parts of one peer link share: its ports, its identity, its members and its figures.
#ifndef METASTORE_NET_PEER_PEER_CONTEXT_H_
#define METASTORE_NET_PEER_PEER_CONTEXT_H_

#include <array>
#include <map>
#include <string>
#include <vector>

#include "core/base/histogram.h"
#include "core/base/limits.h"
#include "core/host/port/executors.h"
#include "core/host/port/loop.h"
#include "net/peer/health_exchange.h"
#include "net/peer/peer_address.h"
#include "net/peer/peer_directory.h"
#include "net/peer/peer_frame.h"

namespace metastore::net {

/// All of them outlive the link.
struct PeerPorts {
  port::Loop& loop;
  PeerNetworks networks;
  port::Inbox& inbox;
  port::Logger& logger;
  const MemberTable* table = nullptr;  ///< Null: the link tells its peers no URLs.
};

/// In nanoseconds: from 0.1 ms to 3 s.
inline constexpr std::array<std::uint64_t, 16> round_trip_bounds = doubling_from<16>(100'000);

/// The figures of one peer, for metrics.
struct PeerTraffic {
  std::uint64_t sent_bytes = 0;      ///< On connections to it.
  std::uint64_t received_bytes = 0;  ///< On connections from it.
  std::uint64_t messages_dropped = 0;
  std::uint64_t messages_damaged = 0;
  std::uint64_t disconnections = 0;
  Histogram<round_trip_bounds> round_trip_nanoseconds;
};

/// For metrics; no decision depends on them.
struct PeerCounts {
  std::uint64_t sent_bytes = 0;
  std::uint64_t received_bytes = 0;
  std::uint64_t messages_sent = 0;
  std::uint64_t messages_received = 0;
  std::uint64_t messages_dropped = 0;
  std::uint64_t messages_overflowed = 0;  ///< The dropped ones that found a full queue.
  std::uint64_t connections = 0;          ///< To peers, each time that one could be used.
  std::map<MemberId, PeerTraffic> peers;  ///< Those that have channels.
};

/// Messages that wait to be sent.
struct PeerQueue {
  Lane lane = Lane::urgent;
  std::uint64_t messages = 0;
  std::uint64_t bytes = 0;
};

/// What a member's flags say about itself. A copy of its directory usually runs with other ones.
struct PeerFlags {
  std::string name;
  std::vector<std::string> urls;
  TokenHash token = {};
};

class PeerLink;

struct PeerContext {
  PeerLink& link;  ///< The parts tell it their events, and find each other through it.
  const PeerPorts ports;
  const Limits limits;
  const PeerIdentity self;
  const PeerFlags flags;
  FrameBudget budget;
  PeerDirectory directory{self.member, flags.urls};
  HealthExchange health{ports.inbox};
  PeerCounts counts = {};
};

}  // namespace metastore::net

#endif  // METASTORE_NET_PEER_PEER_CONTEXT_H_
