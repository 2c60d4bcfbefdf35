// Carries requests from the clients to one member, and the replies back. In most seeds, decoded requests are posted
// into the member's inbox, and replies come here instead of to its gateway. In the others, requests travel as HTTP/2
// bytes over simulated sockets, through the member's own gateway.
#ifndef METASTORE_SIM_CLIENTS_CLIENT_TRANSPORT_H_
#define METASTORE_SIM_CLIENTS_CLIENT_TRANSPORT_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/prng.h"
#include "core/host/port/executors.h"
#include "core/host/port/loop.h"
#include "core/kv/method.h"
#include "sim/clients/client.h"
#include "sim/clients/http2_line.h"
#include "sim/clients/stream_call.h"
#include "sim/world/counts.h"
#include "sim/world/network_sim.h"
#include "sim/world/world.h"

namespace metastore::sim {

class ClientTransport final : public port::ClientExecutor {
 public:
  /// With a `network`, requests travel over it; without one, they are posted.
  ClientTransport(World& world, const Plan& plan, NetworkSim* network, std::uint64_t number,
                  std::vector<port::Credentials>& credentials);
  ~ClientTransport() override;
  ClientTransport(const ClientTransport&) = delete;
  ClientTransport& operator=(const ClientTransport&) = delete;

  bool is_open() const { return inbox_ != nullptr && !is_out_of_reach_; }
  /// The member accepts requests from now on. Their deadlines are by the clock of `loop`.
  void open(port::Inbox& inbox, const port::Loop& loop);
  /// The member is gone: posted requests get no reply.
  void close();
  /// Cuts all clients off, whether the member runs or not.
  void set_out_of_reach(bool is_out_of_reach);
  bool is_out_of_reach() const { return is_out_of_reach_; }
  /// Does nothing: requests can be posted at any time, and a member must also answer those that arrive before it is
  /// ready.
  void serve() override {}
  void reply(std::vector<Reply> replies) override;
  void stream(std::vector<Chunk> chunks, std::vector<StreamEnd> ends) override;

  /// Requires: is_open(), and no other request of this client is under way.
  void submit(Client& client, kv::Method method, Bytes message, Duration patience);
  /// Sends a request as `user`, on a stream of its own if the method has streams. The reply is ignored, except for the
  /// token of a login. Requires: is_open(), and requests are posted.
  void submit(kv::Method method, Bytes message, Duration patience, std::uint64_t user = 0);
  /// The number of the member's machine.
  std::uint64_t number() const { return number_; }
  /// The port on which the member listens for clients.
  int port() const { return port_; }
  /// The network for HTTP/2 bytes; null if requests are posted.
  NetworkSim* network() const { return network_; }
  const Limits& limits() const { return plan_.limits; }
  /// Opens a streaming call, without the network. Requires: is_open().
  RequestId open_stream(kv::Method method, const StreamCall::Terms& terms, StreamCall& call);
  /// Posts an event of a stream. Requires: is_open().
  void post(Event event) { inbox_->post(std::move(event)); }
  /// The stream's call receives nothing more.
  void forget(RequestId stream) { streams_.erase(stream); }

  /// From now on, all clients read their replies at once.
  void heal() { reading_pause_max_ = Duration(); }
  /// Adds this transport's rows.
  void count(Counts& counts) const;

  /// The client gives up its request. No reply will reach it.
  void abandon(Client& client);

 private:
  class Backlog;
  class Delivery;
  class Line;
  class Reading;

  /// Breaks the client's connection.
  void break_off(RequestId id, std::uint64_t client);
  void answer(RequestId id, Answer answer);

  World& world_;
  const Plan& plan_;
  const std::uint64_t number_;
  const int port_;
  Prng prng_;
  Prng readers_;
  Duration reading_pause_max_;
  NetworkSim* network_;
  std::vector<port::Credentials>& credentials_;
  std::map<RequestId, std::uint64_t> logins_;  ///< The user of each.
  port::Inbox* inbox_ = nullptr;
  const port::Loop* loop_ = nullptr;
  bool is_out_of_reach_ = false;
  std::uint64_t next_request_ = 1;
  std::uint64_t parts_left_lying_ = 0;
  std::uint64_t backlogs_ = 0;
  std::unique_ptr<Backlog> backlog_;
  std::map<RequestId, std::uint64_t> posted_;
  std::map<RequestId, StreamCall*> streams_;
  std::map<RequestId, std::unique_ptr<Reading>> readings_;         ///< Posted requests whose replies come in chunks.
  std::map<std::uint64_t, std::unique_ptr<Delivery>> deliveries_;  ///< By client.
  std::map<std::uint64_t, std::unique_ptr<Line>> lines_;           ///< By client.
};

/// The transports of all members, in the order of their numbers.
class ClientTransports {
 public:
  ClientTransports(World& world, const Plan& plan, NetworkSim* network);

  ClientTransport& at(std::size_t index) { return *transports_[index]; }
  /// Requires: there is such a member.
  ClientTransport& of(std::uint64_t number) { return *transports_[number - 1]; }
  ClientTransport& first() { return *transports_.front(); }
  /// User 0 is root, or anonymous in a run without users.
  port::Credentials& credentials(std::uint64_t user) { return credentials_[user]; }
  void heal();
  /// Adds the rows of all transports.
  void count(Counts& counts) const;
  /// Picks the member for a client's next connection. It is mostly the `former` one, and sometimes, or if that is down,
  /// any member.
  ClientTransport& next(ClientTransport& former, Prng& prng);

 private:
  std::vector<port::Credentials> credentials_;
  std::vector<std::unique_ptr<ClientTransport>> transports_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLIENTS_CLIENT_TRANSPORT_H_
