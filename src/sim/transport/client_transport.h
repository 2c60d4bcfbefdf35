// Carries requests from the clients to one member, and the replies back. In many seeds, decoded requests are posted
// into the member's inbox, and replies come here instead of to its gateway. In the others, requests travel as
// bytes over simulated sockets, through the member's own gateway.
#ifndef METASTORE_SIM_TRANSPORT_CLIENT_TRANSPORT_H_
#define METASTORE_SIM_TRANSPORT_CLIENT_TRANSPORT_H_

#include <algorithm>
#include <cstdint>
#include <list>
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
#include "sim/plan/plan.h"
#include "sim/transport/client_call.h"
#include "sim/transport/sent_calls.h"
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

  /// Sends a request as `user`, on a stream of its own if the method has streams. The reply is ignored, except for the
  /// token of a login. Requires: is_open().
  void submit(kv::Method method, Bytes message, Duration patience, std::uint64_t user = 0);
  /// The number of the member's machine.
  std::uint64_t number() const { return number_; }
  /// The port on which the member listens for clients.
  int port() const { return port_; }
  /// Null if requests are posted.
  NetworkSim* network() const { return network_; }
  const Plan& plan() const { return plan_; }
  World& world() const { return world_; }

  /// Posts a unary request or opens a stream. `call` may be null. Requires, for all three: is_open().
  RequestId post_call(kv::Method method, Bytes message, const CallTerms& terms, ClientCall* call);
  void post(Event event) { inbox_->post(std::move(event)); }
  /// The call receives nothing more.
  void cancel(RequestId id);
  /// The way of an answer to its client; zero if sockets take that time.
  Duration draw_delay();
  /// Half of the long replies are read with pauses.
  Duration draw_reading_pause_max();
  Duration draw_reading_pause(Duration longest);

  /// The member stops, or may evict any client for its memory. This holds until its next start.
  void expect_breaks() { steady_since_ = Instant::never(); }
  /// Whether a call that began then has a cause to lose its connection.
  bool may_have_broken(Instant began) const;
  /// The member has ended a client that its slow network made look slow or stalled.
  void on_eviction() { evicted_at_ = world_.now(); }
  bool has_evicted_since(Instant began) const { return began <= evicted_at_; }
  /// While the member sends its clients away, it closes the connections of calls over HTTP/1.
  void set_away(bool is_away) { away_until_ = is_away ? Instant::never() : std::min(away_until_, world_.now()); }
  bool was_away_since(Instant began) const { return began <= away_until_; }
  bool draws_http1(const Exchange& exchange);
  /// Over sockets, a call carries its user's token, and a connection has its user's certificate.
  CallTerms with_token(CallTerms terms) const;
  std::unique_ptr<port::Connection> connect(std::uint64_t user);
  /// Whether the clients have had so many connections that those can fill their part of the memory limit.
  bool may_refuse_connections() const;
  /// Unary calls use the oldest connection that has room for them.
  Http1Line& http1_line(std::uint64_t user);
  Http2Line& http2_line(std::uint64_t user);
  Http2Variety& variety() { return variety_; }

  /// Calls that are not in the history take so many bytes of the gateway's budget now.
  void on_unlisted(std::uint64_t bytes) { unlisted_bytes_max_ = std::max(unlisted_bytes_max_, bytes); }
  std::uint64_t unlisted_bytes_max() const { return unlisted_bytes_max_; }
  void on_sent(const Exchange& exchange);
  void on_input(const Input& input) {
    if (network_ != nullptr && fault_.empty()) fault_ = sent_.on_input(input);
  }
  /// What the member did wrong on a call of submit(), or in passing a call on; or "".
  const std::string& fault() const { return fault_; }

  /// From now on, all clients read their replies at once.
  void heal() {
    reading_pause_max_ = Duration();
    variety_.heal();
  }
  /// Adds this transport's rows.
  void count(Counts& counts) const;

 private:
  class Backlog;
  class Submitted;

  const std::string& certificate_of(std::uint64_t user) const;
  /// Under a small memory limit, posts what a real host measures.
  void draw_measurements();

  /// Breaks the connections of all posted calls.
  void break_off();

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
  Instant steady_since_ = Instant::never();
  Instant evicted_at_;
  Instant away_until_;
  std::uint64_t next_request_ = 1;
  std::uint64_t parts_left_lying_ = 0;
  std::uint64_t backlogs_ = 0;
  std::unique_ptr<Backlog> backlog_;
  std::map<RequestId, ClientCall*> posted_;
  Http2Variety variety_{plan_, Prng(plan_.seed, numbered("http2 variety", number_))};
  // By certificate.
  std::map<std::string, std::list<Http1Line>> http1_lines_;
  std::map<std::string, std::list<Http2Line>> http2_lines_;
  std::vector<std::unique_ptr<Submitted>> submitted_;
  std::uint64_t unlisted_bytes_max_ = 0;
  std::uint64_t connections_max_ = 0;
  SentCalls sent_;
  std::string fault_;
  std::uint64_t http1_calls_ = 0;
  std::uint64_t http2_calls_ = 0;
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

#endif  // METASTORE_SIM_TRANSPORT_CLIENT_TRANSPORT_H_
