#include <doctest/doctest.h>

#include <cstdlib>
#include <deque>
#include <filesystem>
#include <fstream>
#include <string>
#include <utility>
#include <vector>

#include "net/tls/self_signed_openssl.h"
#include "net/tls/tls_network_openssl.h"
#include "sim/world/loop_sim.h"
#include "sim/world/network_sim.h"
#include "sim/world/world.h"

namespace metastore::net::tls_network_test {
namespace {

/// Runs each job in a turn of its own.
struct TurnWorker final : port::Worker, port::Task {
  explicit TurnWorker(port::Loop& runs_on) : loop(runs_on) {}
  ~TurnWorker() override { loop.cancel(*this); }
  void submit(port::Job& job) override {
    jobs.push_back(&job);
    loop.run_soon(*this);
  }
  void run() override {
    port::Job& job = *jobs.front();
    jobs.pop_front();
    if (!jobs.empty()) loop.run_soon(*this);
    job.run();
    job.done();
  }
  port::Loop& loop;
  std::deque<port::Job*> jobs;
};

struct Log final : port::Logger {
  void log(const std::vector<LogLine>& more) override { lines.insert(lines.end(), more.begin(), more.end()); }
  std::string last_error() const { return lines.empty() ? "" : get_as<std::string>(lines.back().fields.at(1).value); }
  std::vector<LogLine> lines;
};

struct Directory {
  Directory() { REQUIRE(::mkdtemp(path.data()) != nullptr); }
  ~Directory() { std::filesystem::remove_all(path); }
  std::string path = (std::filesystem::temp_directory_path() / "tls-XXXXXX").string();
};

/// One side of a connection.
struct End final : port::Acceptor, port::Connector, port::ConnectionUser {
  void on_accepted(std::unique_ptr<port::Connection> accepted) override { use(std::move(accepted)); }
  void on_connected(std::unique_ptr<port::Connection> connected) override { use(std::move(connected)); }
  void on_connect_failed(const port::ConnectError& error) override { failure = error.message; }
  void use(std::unique_ptr<port::Connection> opened) {
    connection = std::move(opened);
    connection->set_user(*this);
    if (is_paused) connection->pause_reading(true);
    if (!greeting.empty()) connection->write(greeting);
  }
  void on_bytes(BytesView bytes) override { received.append(bytes); }
  void on_drained() override { ++drained; }
  void on_closed() override { is_closed = true; }

  std::string greeting;
  std::unique_ptr<port::Connection> connection;
  std::string received;
  std::string failure;
  int drained = 0;
  bool is_paused = false;
  bool is_closed = false;
};

constexpr sim::NetworkFaults chopping = {
    Duration::microseconds(50), Duration::milliseconds(3), 1'500, 0, Duration(), 65'536};
constexpr int port_number = 2'379;

struct Fixture {
  explicit Fixture(std::uint64_t seed = 1)
      : loop(world, Prng(seed, "loop")), network(world, Prng(seed, "network"), chopping) {}

  TlsNetwork& encrypt(const TlsSettings& settings) {
    auto contexts = TlsContexts::open(settings);
    REQUIRE_MESSAGE(contexts.ok(), (contexts ? "" : contexts.error()));
    std::vector<std::unique_ptr<port::Worker>> workers;
    workers.push_back(std::make_unique<TurnWorker>(loop));
    networks.push_back(std::make_unique<TlsNetwork>(std::move(contexts).value(), TlsPorts{loop, network, log},
                                                    std::move(workers), "rejected connection on client endpoint"));
    return *networks.back();
  }
  /// Stores `pem` as a file. Without an authority, a certificate is trusted by being in the file of authorities.
  std::string file(const std::string& name, const std::string& pem) {
    const std::string path = directory.path + "/" + name;
    std::ofstream(path, std::ios::binary | std::ios::trunc) << pem;
    return path;
  }
  void listen(port::Network& through) {
    listener = through.listen("127.0.0.1", port_number, server).value();
    listener->accept();
  }
  void connect(port::Network& through) { attempt = through.connect("127.0.0.1", port_number, client); }
  void run(Duration duration) {
    const Instant end = loop.now() + duration;
    struct Alarm final : port::Task {
      void run() override {}
    } alarm;
    loop.run_at(alarm, end);
    while (loop.now() < end) REQUIRE(world.step());
    loop.cancel(alarm);
  }

  sim::World world;
  sim::LoopSim loop;
  sim::NetworkSim network;
  Log log;
  const Directory directory;
  std::vector<std::unique_ptr<TlsNetwork>> networks;
  End server;
  End client;
  std::unique_ptr<port::Listener> listener;
  std::unique_ptr<port::ConnectAttempt> attempt;

  const std::string server_pem = make_self_signed({"127.0.0.1", "store.example"}, 1);
  const std::string client_pem = make_self_signed({"127.0.0.1"}, 1);
};

bool names_certificate(const std::string& error, const std::string& reason) {
  return reason.empty() ? error.empty() : error.contains(reason + " (subject \"");
}

TEST_CASE("a connection expects more bytes only after a full record") {
  for (const std::size_t size : {100, 16'384, 20'000}) {
    Fixture test;
    test.client.greeting = std::string(size, 'c');
    test.listen(test.encrypt({.generated = test.server_pem}));
    test.connect(test.encrypt({.authorities_file = test.file("ca", test.server_pem)}));
    test.run(Duration::seconds(2));
    CHECK(dynamic_cast<TlsConnection&>(*test.server.connection).expects_more() == (size == 16'384));
  }
}

TEST_CASE("bytes of every size arrive unchanged both ways, however the network splits them") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    Fixture test(seed);
    TlsNetwork& servers = test.encrypt({.generated = test.server_pem});
    TlsNetwork& clients = test.encrypt({.authorities_file = test.file("ca", test.server_pem)});
    test.server.greeting = std::string(300'000, 's');
    test.client.greeting = "c";
    test.listen(servers);
    test.connect(clients);
    test.run(Duration::seconds(2));
    CHECK(test.client.failure.empty());
    CHECK(test.client.received == test.server.greeting);
    CHECK(test.server.received == "c");
    CHECK(test.server.drained == 1);
    test.client.connection->shut_down();
    test.run(Duration::seconds(1));
    CHECK(test.server.is_closed);
    CHECK(test.log.lines.empty());
  }
}

TEST_CASE("nothing is delivered while reading is paused") {
  Fixture test;
  TlsNetwork& servers = test.encrypt({.generated = test.server_pem});
  TlsNetwork& clients = test.encrypt({.authorities_file = test.file("ca", test.server_pem)});
  test.server.is_paused = true;
  test.client.greeting = "early";
  test.listen(servers);
  test.connect(clients);
  test.run(Duration::seconds(1));
  REQUIRE(test.server.connection != nullptr);
  CHECK(test.server.received.empty());
  test.server.connection->pause_reading(false);
  test.run(Duration::seconds(1));
  CHECK(test.server.received == "early");
}

TEST_CASE("a server that the client does not trust, or that has another name, is refused") {
  Fixture test;
  TlsNetwork& servers = test.encrypt({.generated = make_self_signed({"other.example"}, 1)});
  test.listen(servers);
  TlsNetwork& strict = test.encrypt({.authorities_file = test.file("ca", test.server_pem)});
  test.connect(strict);
  test.run(Duration::seconds(2));
  CHECK(names_certificate(test.client.failure,
                          "tls: failed to verify certificate: x509: certificate signed by unknown authority"));
  CHECK(test.log.last_error() == "remote error: tls: unknown certificate authority");
  CHECK(test.server.connection == nullptr);
}

TEST_CASE("a server whose certificate names other hosts is refused") {
  Fixture test;
  const std::string other = make_self_signed({"other.example", "10.9.9.9"}, 1);
  TlsNetwork& servers = test.encrypt({.generated = other});
  TlsNetwork& clients = test.encrypt({.authorities_file = test.file("ca", other)});
  test.listen(servers);
  test.connect(clients);
  test.run(Duration::seconds(2));
  CHECK(names_certificate(test.client.failure, "x509: certificate is valid for other hosts, not 127.0.0.1"));
}

TEST_CASE("a caller must come from a host that its certificate names, if the settings say so") {
  struct Case {
    std::string host;
    std::string refusal;
  };
  for (const auto& [host, refusal] : {Case{"127.0.0.1", ""}, Case{"localhost", ""},
                                      Case{"10.9.9.9", "x509: certificate is valid for 10.9.9.9, not 127.0.0.1"}}) {
    CAPTURE(host);
    Fixture test;
    const std::string caller = make_self_signed({host}, 1);
    TlsNetwork& servers = test.encrypt({.authorities_file = test.file("callers", caller),
                                        .generated = test.server_pem,
                                        .demands_certificate = true,
                                        .checks_address = true});
    TlsNetwork& clients = test.encrypt({.authorities_file = test.file("ca", test.server_pem), .generated = caller});
    test.listen(servers);
    test.connect(clients);
    // Names are looked up by real threads.
    while (test.server.connection == nullptr && test.log.lines.empty()) test.run(Duration::seconds(1));
    CHECK(names_certificate(test.log.last_error(), refusal));
    CHECK((test.server.connection != nullptr) == refusal.empty());
  }
}

TEST_CASE("a client needs a certificate that the server trusts, if the server demands one") {
  Fixture test;
  const std::string trusted = test.file("clients", test.client_pem);
  const std::string ca = test.file("ca", test.server_pem);
  TlsNetwork& servers =
      test.encrypt({.authorities_file = trusted, .generated = test.server_pem, .demands_certificate = true});
  test.listen(servers);

  TlsNetwork& stranger = test.encrypt({.authorities_file = ca});
  test.connect(stranger);
  test.run(Duration::seconds(2));
  CHECK(test.server.connection == nullptr);
  CHECK(test.log.last_error() == "tls: client didn't provide a certificate");

  TlsNetwork& impostor = test.encrypt({.authorities_file = ca, .generated = make_self_signed({"127.0.0.1"}, 1)});
  test.connect(impostor);
  test.run(Duration::seconds(2));
  CHECK(test.server.connection == nullptr);
  CHECK(names_certificate(test.log.last_error(),
                          "tls: failed to verify certificate: x509: certificate signed by unknown authority"));

  TlsNetwork& known = test.encrypt({.authorities_file = ca, .generated = test.client_pem});
  test.connect(known);
  test.run(Duration::seconds(2));
  CHECK(test.server.connection != nullptr);
}

TEST_CASE("a client whose certificate is not trusted any more is cut off, others stay") {
  Fixture test;
  const std::string trusted = test.file("clients", test.client_pem);
  TlsNetwork& servers =
      test.encrypt({.authorities_file = trusted, .generated = test.server_pem, .demands_certificate = true});
  TlsNetwork& clients =
      test.encrypt({.authorities_file = test.file("ca", test.server_pem), .generated = test.client_pem});
  test.listen(servers);
  test.connect(clients);
  test.run(Duration::seconds(30));
  REQUIRE(test.server.connection != nullptr);
  CHECK_FALSE(test.server.is_closed);
  test.file("clients", "unreadable");
  test.run(Duration::seconds(30));
  CHECK_FALSE(test.server.is_closed);
  REQUIRE(test.log.lines.size() == 1);
  CHECK(test.log.lines.front().message == "kept the former certificates: the new files cannot be used");
  test.file("clients", test.client_pem + make_self_signed({"127.0.0.1"}, 1));
  test.run(Duration::seconds(30));
  CHECK_FALSE(test.server.is_closed);
  test.file("clients", make_self_signed({"127.0.0.1"}, 1));
  test.run(Duration::seconds(30));
  CHECK(test.server.is_closed);
  CHECK(names_certificate(test.log.last_error(), "x509: certificate signed by unknown authority"));
}

TEST_CASE("a removed CA leaves time to replace a connection, and closes it within ten seconds despite other changes") {
  for (int earlier = 0; earlier < 6; ++earlier) {
    Fixture test;
    test.listen(test.encrypt({.generated = test.server_pem}));
    test.connect(test.encrypt({.authorities_file = test.file("ca", test.server_pem)}));
    test.run(Duration::milliseconds(2'100));
    CHECK_FALSE(test.client.connection->has_old_certificates());
    for (int second = -earlier; second < 10; ++second) {
      test.file("ca", (second < 0 ? test.server_pem : "") + test.client_pem +
                          std::string(static_cast<std::size_t>(10 + second), '\n'));
      test.run(Duration::seconds(1));
      CHECK(test.client.connection->has_old_certificates());
      if (second < 4) CHECK_FALSE(test.client.is_closed);
    }
    CHECK(test.client.is_closed);
  }
}

TEST_CASE("one port can serve callers with and without TLS") {
  Fixture test;
  TlsNetwork& servers = test.encrypt({.generated = test.server_pem});
  TlsNetwork& clients = test.encrypt({.authorities_file = test.file("ca", test.server_pem)});
  test.listen(servers.mixed());
  for (port::Network* network : {static_cast<port::Network*>(&test.network), static_cast<port::Network*>(&clients)}) {
    test.client.greeting = "PRI * HTTP/2.0";
    test.server.greeting = "good day";
    test.server.received = test.client.received = "";
    test.connect(*network);
    test.run(Duration::seconds(2));
    CHECK(test.server.received == test.client.greeting);
    CHECK(test.client.received == "good day");
  }
}

TEST_CASE("callers that never complete a handshake do not keep others out, and are closed") {
  Fixture test;
  TlsNetwork& servers = test.encrypt({.generated = test.server_pem});
  TlsNetwork& clients = test.encrypt({.authorities_file = test.file("ca", test.server_pem)});
  test.listen(servers);
  std::vector<std::unique_ptr<End>> callers;
  for (int i = 0; i < 3'000; ++i) {
    callers.push_back(std::make_unique<End>());
    // A third says nothing, a third begins a record and a third sends what is no TLS.
    callers.back()->greeting = i % 3 == 0   ? ""
                               : i % 3 == 1 ? std::string("\x16\x03\x01\x02\x00\x01", 6)
                                            : "GET / HTTP/1.1\r\n\r\n";
    callers.back()->use(test.network.connect(port_number));
  }
  test.run(Duration::seconds(1));
  test.connect(clients);
  test.run(Duration::seconds(1));
  CHECK(test.client.connection != nullptr);
  test.run(Duration::seconds(15));
  for (const auto& caller : callers) CHECK(caller->is_closed);
  CHECK(test.log.lines.size() <= 10);
}

TEST_CASE("a small memory limit allows fewer unfinished handshakes") {
  Fixture test;
  TlsNetwork& servers = test.encrypt({.generated = test.server_pem});
  servers.fit_into(32'000'000);
  test.listen(servers);
  std::vector<End> callers(100);
  for (End& caller : callers) {
    caller.greeting = std::string("\x16\x03\x01\x02\x00\x01", 6);
    caller.use(test.network.connect(port_number));
  }
  test.run(Duration::seconds(1));
  int closed = 0;
  for (const End& caller : callers) closed += caller.is_closed ? 1 : 0;
  CHECK(closed == 20);
}

}  // namespace
}  // namespace metastore::net::tls_network_test
