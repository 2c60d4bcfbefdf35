// Connections in virtual time. Bytes arrive in order, after a delay, in pieces of random sizes, or not at all if the
// connection is reset. The network between two machines can be cut in one or both directions. Bytes on their way then
// wait, as they do for TCP's retransmissions. When a process dies, its operating system closes its connections. A
// machine without power sends nothing; its connections are reset once it is back. A member crashes by destroying its
// side of the ports.
// It must never deliver a byte twice, out of order or changed: TCP does not, and HTTP/2 relies on that.
#ifndef METASTORE_SIM_WORLD_NETWORK_SIM_H_
#define METASTORE_SIM_WORLD_NETWORK_SIM_H_

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/base/prng.h"
#include "core/host/port/network.h"
#include "sim/world/counts.h"
#include "sim/world/world.h"

namespace metastore::sim {

struct NetworkFaults {
  Duration delay_min;
  Duration delay_max;
  /// A write is split into pieces of 1 to this many bytes. 0: never split.
  std::uint64_t piece_bytes_max = 0;
  /// `reset_chance` of 1,000 connections are reset, at a random time up to `reset_after_max` after they began.
  std::uint32_t reset_chance = 0;
  Duration reset_after_max;
  /// The number of bytes on their way to one side, above which the other side's writes wait.
  std::uint64_t window_bytes = 65'536;
  /// Each attempt to connect first waits for half of this time or more, as for slow DNS or TLS. heal() leaves it.
  Duration connect_delay_max = {};
};

/// A lasting fault of the way from one machine to another.
struct Impairment {
  Duration delay = {};
  /// A larger write never arrives, and blocks its connection, as with a wrong MTU.
  std::uint64_t packet_bytes_max = UINT64_MAX;
  /// The time of each 100 bytes, on each connection.
  Duration trickle = {};
};

struct NetworkCounts {
  std::uint64_t connections = 0;
  std::uint64_t refused = 0;
  std::uint64_t resets = 0;
  std::uint64_t pieces = 0;
  std::uint64_t held = 0;  ///< How often something had to wait because the network was cut.
};

/// A place in the network. 0 is the place of the clients, the others are machines.
using Site = std::uint64_t;

/// What a member learns of a client from its connection.
struct ClientIdentity {
  std::string common_name = {};  ///< Of its certificate.
  std::string host = "127.0.0.1";
  bool stalls = false;  ///< It keeps bytes waiting on purpose, even while its link is idle.
};

class NetworkSim final : public port::Network {
 public:
  /// `between_machines` applies to connections that a machine opens.
  NetworkSim(World& world, Prng prng, const NetworkFaults& faults, const NetworkFaults& between_machines = {});
  ~NetworkSim() override;
  NetworkSim(const NetworkSim&) = delete;
  NetworkSim& operator=(const NetworkSim&) = delete;

  Result<std::unique_ptr<port::Listener>, port::NetworkError> listen(std::string_view host, int port,
                                                                     port::Acceptor& acceptor) override;
  /// The host is ignored. The connector learns the result after a round trip; the connection may be reset before that.
  std::unique_ptr<port::ConnectAttempt> connect(std::string_view host, int port, port::Connector& connector) override;
  /// The client's side of a new connection to `port`. If no listener is there when it arrives, the user gets on_closed.
  std::unique_ptr<port::Connection> connect(int port, const ClientIdentity& client = {});

  /// The network as seen from `site`. Clients use this object itself.
  std::unique_ptr<port::Network> at(Site site);

  /// Connections to this port lead to `site`, also before it listens there.
  void assign(int port, Site site) { sites_.insert_or_assign(port, site); }

  /// Nothing gets from one site to the other until mend_all().
  void cut(Site from, Site to) {
    cuts_.emplace(from, to);
    disturb(from, to);
    changed_at_ = world_.now();
  }
  /// Until mend_all().
  void impair(Site from, Site to, const Impairment& how) { impairments_[{from, to}] = how; }
  bool is_cut(Site from, Site to) const { return cuts_.contains({from, to}); }
  /// The last cut, repair or return of power. A repair delivers what was held back within the same event.
  Instant changed_at() const { return changed_at_; }
  /// The last cut, repair or reset between two sites, in either direction.
  Instant disturbed_at(Site one, Site other) const;
  /// The last moment at which bytes were on their way to or from the client with this address, or waited for it.
  Instant flowing_at(std::string_view address) const;
  /// The same for all clients of a machine.
  Instant clients_flowing_at(Site site) const;
  void mend_all();
  /// The machine lost its power: it sends nothing more, not even the end of its connections.
  void darken(Site site) { dark_.insert(site); }
  bool is_dark(Site site) const { return dark_.contains(site); }
  /// The machine has power again. Its former connections are reset.
  void light(Site site);
  /// The process is paused. What arrives for it waits in its operating system, which still accepts connections.
  void freeze(Site site) { frozen_.insert(site); }
  void thaw(Site site);
  /// Mends everything. Connections are not reset any more.
  void heal();

  std::uint64_t connections_open() const { return links_.size(); }
  const NetworkCounts& counts() const { return counts_; }
  const NetworkCounts& counts_between_machines() const { return counts_between_machines_; }
  /// Adds its rows. Those of connections between machines need several machines.
  void count(Counts& counts, bool has_several_machines) const {
    counts.add("fault: connections reset", counts_.resets);
    counts.add("fault: connections refused", counts_.refused);
    if (!has_several_machines) return;
    counts.add("fault: connections between members reset", counts_between_machines_.resets);
    counts.add("fault: connections between members refused", counts_between_machines_.refused);
    counts.add("fault: bytes between members held up by a cut", counts_between_machines_.held);
  }

 private:
  class SiteNetwork;
  class ListenerSim;
  class ConnectionSim;
  class AttemptSim;
  class SlowAttempt;
  class End;
  struct Link;
  struct Listening {
    port::Acceptor* acceptor = nullptr;
    bool is_accepting = false;
    std::vector<std::uint64_t> waiting;  ///< Connections that wait until the listener accepts.
  };

  Result<std::unique_ptr<port::Listener>, port::NetworkError> listen_at(Site site, int port, port::Acceptor& acceptor);
  std::unique_ptr<port::ConnectAttempt> connect_from(Site site, int port, port::Connector& connector);
  std::unique_ptr<port::ConnectAttempt> connect_now(Site site, int port, port::Connector& connector);
  Link& begin_link(Site site, int port);
  bool is_open(Site from, Site to) const {
    return !cuts_.contains({from, to}) && !dark_.contains(from) && !dark_.contains(to);
  }
  void disturb(Site one, Site other) { disturbed_at_[std::minmax(one, other)] = world_.now(); }
  void resume();
  void forget(std::uint64_t link);

  World& world_;
  Prng prng_;
  NetworkFaults faults_;
  NetworkFaults faults_between_machines_;
  NetworkCounts counts_;
  NetworkCounts counts_between_machines_;
  std::map<int, Listening> listening_;  ///< By port.
  std::map<int, Site> sites_;           ///< The site that listened last, by port.
  std::set<std::pair<Site, Site>> cuts_;
  std::map<std::pair<Site, Site>, Impairment> impairments_;
  Instant changed_at_;
  std::map<std::pair<Site, Site>, Instant> disturbed_at_;  ///< The lower site is first.
  std::set<Site> dark_;
  std::set<Site> frozen_;
  std::map<std::uint64_t, std::unique_ptr<Link>> links_;
  std::uint64_t next_link_ = 1;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_WORLD_NETWORK_SIM_H_
