// What the parts of one peer link share: its ports, its identity, its members and its figures.
#ifndef METASTORE_NET_PEER_PEER_CONTEXT_H_
#define METASTORE_NET_PEER_PEER_CONTEXT_H_

#include <array>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/base/histogram.h"
#include "core/base/limits.h"
#include "core/host/port/executors.h"
#include "core/host/port/loop.h"
#include "net/peer/health_exchange.h"
#include "net/peer/peer_address.h"
#include "net/peer/peer_codec.h"
#include "net/peer/peer_frame.h"

namespace metastore::net {

/// The replica's member table. Its list of peers may also have entries from other sources, which are not passed on.
class MemberTable {
 public:
  virtual LogIndex applied_index() const = 0;
  virtual bool has_member(MemberId id) const = 0;
  virtual bool has_voter(MemberId id) const = 0;
  /// None if this member takes no part in the exchange.
  virtual std::optional<HealthReport> health() const { return std::nullopt; }

 protected:
  ~MemberTable() = default;
};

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

class PeerAcceptor;
class PeerChannel;

/// Shared by all parts of one link.
struct PeerContext {
  /// A ping or pong. `known_there`: the urls_index that the receiver has reported.
  Ping ping(MemberId to, std::uint64_t number, std::optional<LogIndex> known_there);
  /// Takes the health report and the URLs in a peer's ping or pong if they are newer.
  void learn(MemberId from, const Ping& received);

  PeerPorts ports;
  Limits limits;
  PeerIdentity self;
  FrameBudget budget;
  PeerCounts counts;
  /// All members that this one knows, itself included.
  std::vector<Peer> members;
  /// From a caller that is unknown here, until the link has learned from it.
  std::optional<Roster> introduction;
  /// Runs soon after such a member has connected, and again after it has introduced itself.
  port::Task* unknown_called = nullptr;
  /// Peers whose hellos were accepted since `peer_called` has run.
  std::set<MemberId> callers;
  port::Task* peer_called = nullptr;
  std::map<std::pair<MemberId, Lane>, PeerChannel*> channels;
  /// Runs soon after a channel has learned which run answers, or has lost its connection or a call.
  port::Task* run_checked = nullptr;
  PeerAcceptor* acceptor = nullptr;
  PeerFlags flags;
  /// May be null. Runs soon after a caller has introduced itself, or a peer has refused this data directory.
  port::Task* contradicted = nullptr;
  /// A peer has refused this run, because another run of this member answers.
  bool is_second_run = false;
  /// This run has received an append or a reply to one. So the cluster has accepted it as the member, and it stays the
  /// member when its URLs change.
  bool has_replicated = false;
  bool is_moving = false;  ///< Its URLs have changed since then, so peers probably cannot dial it.
  CommittedUrls applied_urls;
  CommittedUrls learned_urls;  ///< From a peer. They count while their index is the higher one.
  port::Task* urls_learned = nullptr;
  HealthExchange health = {};
};

}  // namespace metastore::net

#endif  // METASTORE_NET_PEER_PEER_CONTEXT_H_
