// Members and their clients on one thread, over in-memory ports. Callgrind counts the instructions of the members, and
// none of the clients. Time stands still unless a test moves it, so the counts do not depend on the machine's load.
#ifndef METASTORE_TESTS_GUARDS_COUNTED_CLUSTER_H_
#define METASTORE_TESTS_GUARDS_COUNTED_CLUSTER_H_

#include <doctest/doctest.h>
#include <valgrind/callgrind.h>

#include <cstdlib>
#include <deque>
#include <fstream>
#include <list>
#include <set>

#include "net/tls/tls_connection_openssl.h"
#include "server/member.h"
#include "sim/world/crypto_sim.h"
#include "storage/engine_memory.h"
#include "storage/files_memory.h"
#include "tests/guards/hand_ports.h"
#include "tests/guards/tls_client.h"
#include "tools/bench/lean_client_openssl.h"

namespace metastore::guards {

/// Starts counting for its lifetime, or stops it if it is on.
struct CountingSwitch {
  CountingSwitch() { CALLGRIND_TOGGLE_COLLECT; }
  ~CountingSwitch() { CALLGRIND_TOGGLE_COLLECT; }
};

/// What the members execute during `work`.
inline double instructions_of(const std::function<void()>& work) {
  static int dumps = 0;
  const char* const path = std::getenv("CALLGRIND_OUT");
  REQUIRE_MESSAGE(path != nullptr, "run this program by tests/guards/count_instructions");
  CALLGRIND_ZERO_STATS;
  work();
  CALLGRIND_DUMP_STATS;
  std::ifstream dump(std::string(path) + '.' + std::to_string(++dumps));
  for (std::string word; dump >> word && word != "summary:";) {
  }
  double count = 0;
  dump >> count;
  REQUIRE(count > 0);
  return count;
}

/// Like the real loop, it runs each task at most once between two reads of the sockets, and never searches for a task.
class TurnLoop final : public port::Loop {
 public:
  Instant now() const override { return time; }
  WallTime wall_now() const override { return {}; }
  std::array<std::uint64_t, 2> entropy() override { return {++draws_, 1}; }
  void run_soon(port::Task& task) override {
    if (task.place.soon != 0) return;
    soon_.push_back(&task);
    task.place.soon = soon_.size();
  }
  void run_at(port::Task& task, Instant at) override {
    later_.erase({std::exchange(task.place.deadline, at), &task});
    if (at != Instant::never()) later_.emplace(at, &task);
  }
  void cancel(port::Task& task) override {
    if (task.place.soon != 0) soon_[std::exchange(task.place.soon, 0) - 1] = nullptr;
    run_at(task, Instant::never());
  }

  /// Returns whether a task was due.
  bool turn() {
    while (!later_.empty() && later_.begin()->first <= time) {
      run_soon(*later_.begin()->second);
      run_at(*later_.begin()->second, Instant::never());
    }
    if (soon_.empty()) return false;
    ++turns;
    for (std::size_t i = 0; i < soon_.size(); ++i) {
      if (soon_[i] == nullptr || std::exchange(soon_[i]->place.batch, turns) == turns) continue;
      soon_[i]->place.soon = 0;
      std::exchange(soon_[i], nullptr)->run();
    }
    std::erase(soon_, nullptr);
    for (std::size_t i = 0; i < soon_.size(); ++i) soon_[i]->place.soon = i + 1;
    return true;
  }

  Instant time = Instant::from_nanoseconds(1'000'000'000);
  std::uint64_t turns = 0;

 private:
  std::vector<port::Task*> soon_;
  std::set<std::pair<Instant, port::Task*>> later_;
  std::uint64_t draws_ = 0;
};

/// It has the certificate of root, and reads all that is sent to it at once. Each of its calls must succeed.
struct Client {
  bench::LeanClient http2;
  port::ConnectionUser* server = nullptr;  ///< Null once the connection is closed.
  std::optional<Rope> written;
  std::optional<TlsClient> tls;
  port::Borrower* borrower = nullptr;  ///< It has yet to encode `written`.
  bool is_paused = false;
  bool is_leaving = false;
  std::size_t answers = 0;
};

class CountedCluster final : private port::PeerExecutor {
 public:
  explicit CountedCluster(std::uint64_t size = 1, const Limits& limits = {},
                          const std::vector<mvcc::QuotaRule>& quotas = {}) {
    std::vector<Member> members;
    for (std::uint64_t id = 1; id <= size; ++id) {
      const std::string name = "m" + std::to_string(id);
      members.push_back({.id = MemberId(id), .name = name, .peer_urls = {"http://" + name + ":2380"}});
    }
    for (const Member& member : members) boot(member, members, limits, quotas);
    for (Node& node : nodes_) {
      while (!node.member->replica().status().is_published) wait(Duration::milliseconds(10));
      if (node.member->replica().status().is_leader) leader_ = &node;
    }
    REQUIRE(leader_ != nullptr);
    wait(Duration::milliseconds(10));
  }

  const Replica& leader() const { return leader_->member->replica(); }

  Client& connect() {
    Client& client = clients_.emplace_back();
    const CountingSwitch on;
    leader_->network.accept(std::make_unique<Socket>(client));
    return client;
  }

  /// The member's encryption is not counted if it lends the connection, as it would to an I/O thread.
  Client& connect_with_tls() {
    Client& client = clients_.emplace_back();
    leader_->network.accept(std::make_unique<net::TlsConnection>(
        loop, std::make_unique<Socket>(client), client.tls.emplace().shake_hands(), false, [](net::TlsConnection&) {}));
    return client;
  }

  /// Carries bytes, messages and jobs one way, and runs the loop once. Returns whether anything has happened.
  bool turn() {
    for (Client& client : clients_) exchange(client);
    const CountingSwitch on;
    for (Envelope& envelope : std::exchange(envelopes_, {})) {
      port::Inbox& inbox = nodes_[envelope.to.value() - 1].member->inbox();
      inbox.post(std::move(envelope));
    }
    for (const auto& [job, is_counted] : std::exchange(jobs_, {})) {
      std::optional<CountingSwitch> off;
      if (!is_counted || counts_only_loop) off.emplace();
      job->run();
      off.reset();
      job->done();
    }
    return loop.turn() || !jobs_.empty();
  }
  void settle() {
    while (turn()) {
    }
  }
  void wait(Duration duration) {
    loop.time = loop.time + duration;
    settle();
  }

  TurnLoop loop;
  std::uint64_t peer_messages = 0;
  bool counts_only_loop = false;

 private:
  struct Socket final : port::Connection {
    explicit Socket(Client& of) : client(of) {}
    ~Socket() override { client.server = nullptr; }
    void set_user(port::ConnectionUser& user) override { client.server = &user; }
    void write(Rope bytes) override { client.written = std::move(bytes); }
    bool lend(port::Borrower& borrower, Rope& bytes) override {
      client.borrower = &borrower;
      write(std::move(bytes));
      return true;
    }
    void pause_reading(bool is_paused) override { client.is_paused = is_paused; }
    void shut_down() override { FAIL("the member closes a connection"); }
    std::string_view remote_address() const override { return "127.0.0.1:1"; }
    std::string_view common_name() const override { return "root"; }
    Client& client;
  };
  struct Queue final : port::Worker {
    Queue(CountedCluster& of, bool counts) : cluster(of), is_counted(counts) {}
    void submit(port::Job& job) override { cluster.jobs_.emplace_back(&job, is_counted); }
    CountedCluster& cluster;
    const bool is_counted;
  };
  struct Node {
    storage::MemoryFiles files;
    storage::EnginesMemory engines;
    HandNetwork network;
    std::unique_ptr<server::LocalMember> member;
  };

  void boot(const Member& self, const std::vector<Member>& members, const Limits& limits,
            const std::vector<mvcc::QuotaRule>& quotas) {
    server::MemberOptions options;
    options.config.name = self.name;
    options.config.prefix_quotas = quotas;
    options.config.client_urls = {"http://" + self.name + ":2379"};
    options.config.limits = options.sessions.limits = limits;
    // Zeros ahead of the log would only make the test slower.
    options.config.limits.wal_zeroed_entries_min = no_bound;
    options.new_cluster = server::MemberOptions::NewCluster{self.id, ClusterId(1), members};
    options.client_addresses = {{"127.0.0.1", 2379}};
    options.logins.trusts_common_names = true;
    Node& node = nodes_.emplace_back();
    // Writes of files and tables are not counted, because these are the test's own.
    const auto worker = [this](bool is_counted) { return std::make_unique<Queue>(*this, is_counted); };
    server::MemberPorts ports{.loop = loop,
                              .crypto = {crypto_},
                              .network = node.network,
                              .logger = silence_,
                              .supervisor = silence_,
                              .peers = this};
    ports.storage.emplace(
        server::StoragePorts{node.files, node.engines, worker(false), worker(false), worker(true), worker(true)});
    ports.crypto.workers.push_back(worker(false));
    auto booted = server::LocalMember::boot(options, std::move(ports));
    REQUIRE(booted.ok());
    node.member = std::move(booted).value();
  }

  static void exchange(Client& client) {
    if (client.server == nullptr) return;
    std::vector<bench::LeanClient::Result> results;
    const std::optional<Rope> written = std::exchange(client.written, std::nullopt);
    const auto receive = [&](BytesView part) {
      client.tls ? client.http2.receive(client.tls->decrypt(part), results) : client.http2.receive(part, results);
    };
    if (port::Borrower* const borrower = std::exchange(client.borrower, nullptr)) {
      receive(borrower->encode(*written));
      borrower->on_returned();
    } else if (written) {
      written->each_part(receive);
    }
    for (const bench::LeanClient::Result& result : results) {
      if (!result.is_ok) FAIL(result.text);
    }
    client.answers += results.size();
    std::string requests;
    if (!client.is_paused) client.http2.write_to(requests, SIZE_MAX, results);
    if (client.tls) requests = client.tls->encrypt(requests);
    if (!written && requests.empty() && !client.is_leaving) return;
    const CountingSwitch on;
    if (client.is_leaving) return std::exchange(client.server, nullptr)->on_closed();
    if (written) client.server->on_drained();
    if (!requests.empty()) client.server->on_bytes(requests);
  }

  void send(std::vector<Envelope> messages) override {
    peer_messages += messages.size();
    for (Envelope& message : messages) envelopes_.push_back(std::move(message));
  }
  void set_peers(std::vector<Peer>) override {}

  sim::CryptoSim crypto_;
  Silence silence_;
  std::vector<std::pair<port::Job*, bool>> jobs_;
  std::vector<Envelope> envelopes_;
  std::list<Client> clients_;
  std::deque<Node> nodes_;
  Node* leader_ = nullptr;
};

}  // namespace metastore::guards

#endif  // METASTORE_TESTS_GUARDS_COUNTED_CLUSTER_H_
