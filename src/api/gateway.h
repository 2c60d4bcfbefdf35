// Serves a member's clients. It owns their connections and gives each its share of a turn of the loop. Requests go
// through the call table to the replica. Everything that a turn has for a connection leaves in one write. It also hands
// out the room of the memory budget to the connections that wait for it, and ends those that Evictions chooses.
#ifndef METASTORE_API_GATEWAY_H_
#define METASTORE_API_GATEWAY_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/calls/call_table.h"
#include "api/calls/memory_budget.h"
#include "api/calls/session_options.h"
#include "api/client_connection.h"
#include "api/evictions.h"
#include "api/routes/http_exchange.h"
#include "core/host/port/executors.h"
#include "core/host/port/loop.h"
#include "core/host/port/member_facts.h"
#include "core/host/port/network.h"

namespace metastore::api {

class Gateway final : public port::ClientExecutor, public port::Acceptor, private port::Task {
 public:
  /// `loop`, `inbox` and `facts` outlive the gateway.
  Gateway(const SessionOptions& options, port::Loop& loop, port::Inbox& inbox, const port::MemberFacts& facts)
      : options_(options),
        loop_(loop),
        inbox_(inbox),
        facts_(facts),
        budget_(options_.limits),
        calls_(options_.limits, loop, inbox, facts, budget_),
        evictions_(options_.limits, budget_, connections_) {}
  ~Gateway() override {
    loop_.cancel(*this);
    calls_.drop_waiting();
  }
  Gateway(const Gateway&) = delete;
  Gateway& operator=(const Gateway&) = delete;

  /// Accepts connections from `listeners` once it is told to serve.
  void serve_at(std::vector<std::unique_ptr<port::Listener>> listeners) { listeners_ = std::move(listeners); }
  void serve() override;
  /// Never before serve().
  Instant serves_since() const { return serves_since_; }
  void send_away(bool is_away) override;
  void set_stale(bool is_stale) override { calls_.set_stale(is_stale); }
  void on_turn(const port::Capacity& capacity) override;
  /// Where refusals and closed connections are reported.
  void log_to(port::Logger& log) { budget_.log_to(log); }
  void reply(std::vector<Reply> replies) override;
  void stream(std::vector<Chunk> chunks, std::vector<StreamEnd> ends) override;
  void on_accepted(std::unique_ptr<port::Connection> connection) override {
    accept(std::move(connection), Admission::served);
  }
  /// For listeners whose clients get only metrics and health.
  port::Acceptor& pages() { return pages_; }
  /// For connections to the peer port that speak HTTP/1.
  port::Acceptor& peer_pages() { return peer_pages_; }
  /// For a listener of clients. With `has_local_clients`, those on this machine are never sent away.
  port::Acceptor& acceptor(Admission admission, bool has_local_clients) {
    return acceptors_.emplace_back(*this, admission, has_local_clients);
  }

  /// Accepts no new connections, and asks the clients to make no more calls.
  void begin_shutdown();
  /// Whether a client may still make calls because it does not know of the shutdown.
  bool is_announcing_shutdown() const;
  /// Refuses new calls. Those under way get their answers.
  void end_shutdown();
  /// No client waits for anything.
  bool is_idle() const;
  /// Whether a unary call, a backup or a request of HTTP is under way. A stop waits for these.
  bool has_finite_calls() const;
  std::size_t connections() const { return connections_.size(); }
  const ClientConnections& clients() const { return connections_; }

  const port::MemberFacts& facts() const { return facts_; }
  auto& budget(this auto& self) { return self.budget_; }
  /// Whether all clients have left, and their calls have ended.
  bool is_unused() const { return connections_.empty() && calls_.empty(); }
  /// The first byte count that differs from what is really held, or "". It visits all connections and calls.
  std::string miscount() const;
  auto& calls(this auto& self) { return self.calls_; }
  const CallCounts& call_counts() const { return calls_.counts(); }
  auto& page_counts(this auto& self) { return self.page_counts_; }

  // For connections.

  /// Whether `bytes` that have just arrived may be looked at now. Otherwise they wait, and read_soon() is due.
  bool admits(ClientConnection& connection, bool has_asked, std::uint64_t bytes);
  /// New bytes are served last in, first out, so that a crowd does not keep a new client waiting. They take turns with
  /// those that remain of an earlier share.
  void read_soon(ClientConnection& connection, bool are_bytes_new = false);
  void post(Event event) { inbox_.post(std::move(event)); }
  void flush_soon(ClientConnection& connection);

 private:
  struct LimitedAcceptor final : port::Acceptor {
    LimitedAcceptor(Gateway& gateway_, Admission admission_, bool has_local_clients_ = false)
        : gateway(gateway_), admission(admission_), has_local_clients(has_local_clients_) {}
    void on_accepted(std::unique_ptr<port::Connection> connection) override {
      gateway.accept(std::move(connection), admission, has_local_clients);
    }
    Gateway& gateway;
    const Admission admission;
    const bool has_local_clients;
  };

  void run() override;
  void accept(std::unique_ptr<port::Connection> connection, Admission admission, bool has_local_clients = false);
  void read_waiting();
  void flush_all();
  /// Returns how much was written. A connection that has ended is destroyed.
  std::uint64_t flush(ClientConnection& connection, std::uint64_t bytes_max);
  /// Ends the holder, and frees its memory at once.
  void evict(const Eviction& eviction);
  void make_room_for_backups();
  void hand_out_room();
  void report_memory();

  const SessionOptions options_;
  port::Loop& loop_;
  port::Inbox& inbox_;
  const port::MemberFacts& facts_;
  LimitedAcceptor pages_{*this, Admission::pages};
  LimitedAcceptor peer_pages_{*this, Admission::peers};
  std::deque<LimitedAcceptor> acceptors_;
  Instant serves_since_ = Instant::never();
  PageCounts page_counts_;
  MemoryBudget budget_;
  CallTable calls_;
  std::vector<std::unique_ptr<port::Listener>> listeners_;
  ClientConnections connections_;
  Evictions evictions_;
  std::set<std::uint64_t> probes_;     ///< The connections for health and metrics.
  std::vector<std::uint64_t> parked_;  ///< Connections that are read again once the replica has caught up.
  // Connections with unread bytes. Some may have ended.
  std::vector<std::uint64_t> arrived_;
  std::deque<std::uint64_t> remaining_;
  bool is_arrived_next_ = true;
  std::uint64_t read_bytes_ = 0;  ///< Since the last turn, without small requests.
  std::uint64_t connection_last_ = 0;
  std::uint64_t clients_ = 0;  ///< The connections that are neither probes nor refused.
  std::uint64_t connections_refused_ = 0;
  std::vector<ClientConnection*> to_flush_;
  std::vector<ClientConnection*> flushing_;  ///< Scratch.
  std::vector<ClientConnection*> bulky_;     ///< Scratch.
  bool is_shutting_down_ = false;
};

}  // namespace metastore::api

#endif  // METASTORE_API_GATEWAY_H_
