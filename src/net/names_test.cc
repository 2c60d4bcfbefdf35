// Name lookups and the race of addresses, with the test's own name server on a loopback port. No other server is asked.
#include <arpa/inet.h>
#include <doctest/doctest.h>
#include <sys/socket.h>

#include <array>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/udp.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "net/network_asio.h"
#include "net/search_domains_posix.h"

namespace metastore::net::names_test {
namespace {

using boost::asio::ip::tcp;
using boost::asio::ip::udp;

constexpr int type_a = 1;
constexpr int type_aaaa = 28;
/// Enough on a busy machine, and less than a lookup takes if it waits for a silent server.
constexpr Duration patience = Duration::seconds(3);

/// Answers with the configured addresses, or that there are none. Questions in `silent` get no answer.
struct NameServer {
  explicit NameServer(LoopAsio& loop) : socket(loop.context(), udp::v4()) {
    // A port that is free for one protocol may be taken for the other.
    for (boost::system::error_code error = boost::asio::error::address_in_use; error;) {
      REQUIRE(error == boost::asio::error::address_in_use);
      stream_acceptor.emplace(loop.context(), tcp::endpoint(boost::asio::ip::address_v4::loopback(), 0));
      socket.bind({boost::asio::ip::address_v4::loopback(), stream_acceptor->local_endpoint().port()}, error);
    }
    receive();
    accept();
  }

  std::string address() const { return "127.0.0.1:" + std::to_string(socket.local_endpoint().port()); }

  void receive() {
    socket.async_receive_from(boost::asio::buffer(buffer), client, [this](const auto& error, std::size_t size) {
      if (error) return;
      const std::string query(buffer.data(), size);
      if (const auto answer = answer_to(query, is_truncating)) socket.send_to(boost::asio::buffer(*answer), client);
      receive();
    });
  }

  /// Answers a query over TCP. c-ares sends one when the answer over UDP was truncated.
  void accept() {
    stream_acceptor->async_accept([this](const auto& error, tcp::socket accepted) {
      if (error) return;
      stream.emplace(std::move(accepted));
      stream->async_receive(boost::asio::buffer(buffer), [this](const auto& failure, std::size_t size) {
        if (failure) return;
        const std::string answer = *answer_to(std::string(buffer.data() + 2, size - 2), false);
        const std::array<char, 2> length = {static_cast<char>(answer.size() >> 8), static_cast<char>(answer.size())};
        boost::asio::write(*stream, boost::asio::buffer(length));
        boost::asio::write(*stream, boost::asio::buffer(answer));
      });
      accept();
    });
  }

  std::optional<std::string> answer_to(const std::string& query, bool is_truncated) {
    std::string name;
    std::size_t at = 12;
    for (; query[at] != 0; at += 1 + static_cast<std::size_t>(query[at])) {
      name += (name.empty() ? "" : ".") + query.substr(at + 1, static_cast<std::size_t>(query[at]));
    }
    const int type = query[at + 2];
    asked.push_back(name);
    if (silent.contains({name, type})) return std::nullopt;
    const bool is_known = addresses.contains({name, type_a}) || addresses.contains({name, type_aaaa});
    const auto known = addresses.find({name, type});
    const auto found = known == addresses.end() || is_truncated ? std::vector<std::string>() : known->second;
    std::string answer = query.substr(0, 2);
    answer += {static_cast<char>(is_truncated ? 0x83 : 0x81),
               static_cast<char>(is_known ? 0x80 : 0x83),
               0,
               1,
               0,
               static_cast<char>(found.size()),
               0,
               0,
               0,
               0};
    answer += query.substr(12, at + 5 - 12);
    for (const std::string& address : found) {
      std::array<char, 16> bytes;
      const int size = type == type_a ? 4 : 16;
      REQUIRE(inet_pton(type == type_a ? AF_INET : AF_INET6, address.c_str(), bytes.data()) == 1);
      answer += {'\xc0', 12, 0, static_cast<char>(type), 0, 1, 0, 0, 0, 5, 0, static_cast<char>(size)};
      answer.append(bytes.data(), static_cast<std::size_t>(size));
    }
    return answer;
  }

  using Question = std::pair<std::string, int>;
  std::map<Question, std::vector<std::string>> addresses;
  std::set<Question> silent;
  bool is_truncating = false;
  std::vector<std::string> asked;

  udp::socket socket;
  udp::endpoint client;
  std::optional<tcp::acceptor> stream_acceptor;
  std::optional<tcp::socket> stream;
  std::array<char, 2048> buffer;
};

/// A local address that drops packets: its listener's queue is full, so the system ignores further connections.
struct SilentAddress {
  SilentAddress(LoopAsio& loop, const std::string& address, unsigned short port)
      : endpoint(boost::asio::ip::make_address(address), port), listening(loop.context()), first(loop.context()) {
    listening.open(endpoint.protocol());
    listening.set_option(tcp::acceptor::reuse_address(true));
    listening.bind(endpoint);
    listening.listen(0);
    first.connect(endpoint);
  }
  tcp::endpoint endpoint;
  tcp::acceptor listening;
  tcp::socket first;
};

bool has_ipv6(LoopAsio& loop) {
  boost::system::error_code error;
  tcp::acceptor acceptor(loop.context());
  acceptor.open(tcp::v6(), error);
  if (!error) acceptor.bind({boost::asio::ip::address_v6::loopback(), 0}, error);
  if (error) MESSAGE("this machine has no IPv6");
  return !error;
}

struct Listening final : port::Acceptor {
  void on_accepted(std::unique_ptr<port::Connection> connection) override { accepted.push_back(std::move(connection)); }
  std::vector<std::unique_ptr<port::Connection>> accepted;
};

struct Caller final : port::Connector {
  void on_connected(std::unique_ptr<port::Connection> made) override { connection = std::move(made); }
  void on_connect_failed(const port::ConnectError& error) override { failure = error; }
  bool knows() const { return connection != nullptr || failure.has_value(); }
  std::unique_ptr<port::Connection> connection;
  std::optional<port::ConnectError> failure;
};

struct Fixture {
  Fixture() : names(loop), network(std::in_place, loop, names.address()) {
    listener = network->listen("127.0.0.1", 0, server).value();
    listener->accept();
    port = static_cast<ListenerAsio&>(*listener).port();
    here = "127.0.0.1:" + std::to_string(port);
  }
  template <typename Condition>
  void run_until(Condition condition) {
    while (!condition()) loop.context().run_one();
  }
  /// Returns how long it took.
  Duration connect(const std::string& name, Caller& caller) {
    const Instant start = loop.now();
    const auto attempt = network->connect(name, port, caller);
    run_until([&] { return caller.knows(); });
    return loop.now() - start;
  }

  LoopAsio loop;
  NameServer names;
  std::optional<NetworkAsio> network;
  Listening server;
  std::unique_ptr<port::Listener> listener;
  int port = 0;
  std::string here;
};

TEST_CASE_FIXTURE(Fixture, "a lookup without an answer delays neither other lookups nor the destructor") {
  names.silent = {{"silent.test", type_a}, {"silent.test", type_aaaa}};
  names.addresses[{"a.test", type_a}] = {"127.0.0.1"};
  Caller silent, caller;
  auto attempt = network->connect("silent.test.", port, silent);
  CHECK(attempt->waits_for() == "the name servers for silent.test.");
  CHECK(connect("a.test.", caller) < patience);
  REQUIRE(caller.connection != nullptr);
  CHECK(caller.connection->remote_address() == here);
  const Instant before = loop.now();
  attempt.reset();
  caller.connection.reset();
  network.reset();
  CHECK(loop.now() - before < patience);
  CHECK(!silent.knows());
}

TEST_CASE_FIXTURE(Fixture, "an address that drops packets delays a connection only briefly") {
  names.addresses[{"a.test", type_a}] = {"127.0.0.2", "127.0.0.3", "127.0.0.1"};
  const SilentAddress one(loop, "127.0.0.2", static_cast<unsigned short>(port));
  const SilentAddress two(loop, "127.0.0.3", static_cast<unsigned short>(port));
  Caller caller;
  const auto attempt = network->connect("a.test.", port, caller);
  run_until([&] { return attempt->waits_for() == describe(one.endpoint) + ", " + describe(two.endpoint); });
  run_until([&] { return caller.knows(); });
  REQUIRE(caller.connection != nullptr);
  CHECK(caller.connection->remote_address() == here);
}

TEST_CASE_FIXTURE(Fixture, "an IPv6 address is tried first, and delays the others only briefly if it drops packets") {
  if (!has_ipv6(loop)) return;
  names.addresses = {{{"a.test", type_a}, {"127.0.0.1"}}, {{"a.test", type_aaaa}, {"::1"}}};
  const SilentAddress silent(loop, "::1", static_cast<unsigned short>(port));
  Caller caller;
  const auto attempt = network->connect("a.test.", port, caller);
  run_until([&] { return attempt->waits_for() == "[::1]:" + std::to_string(port); });
  run_until([&] { return caller.knows(); });
  REQUIRE(caller.connection != nullptr);
  CHECK(caller.connection->remote_address() == here);
}

TEST_CASE_FIXTURE(Fixture, "after a refused address the next one is tried at once") {
  std::vector<std::string>& addresses = names.addresses[{"a.test", type_a}];
  for (int last = 16; last >= 1; --last) addresses.push_back("127.0.0." + std::to_string(last));
  Caller caller;
  CHECK(connect("a.test.", caller) < patience);
  REQUIRE(caller.connection != nullptr);
  CHECK(caller.connection->remote_address() == here);
}

TEST_CASE_FIXTURE(Fixture, "a name server that never answers for one family does not delay the other one") {
  names.addresses[{"a.test", type_a}] = {"127.0.0.1"};
  names.silent = {{"a.test", type_aaaa}};
  Caller caller, refused;
  CHECK(connect("a.test.", caller) < patience);
  REQUIRE(caller.connection != nullptr);
  // A refused connection is reported as early.
  listener.reset();
  CHECK(connect("a.test.", refused) < patience);
  REQUIRE(refused.failure.has_value());
  CHECK(refused.failure->kind == port::ConnectError::Kind::refused);
  CHECK(refused.failure->message == here + ": Connection refused");
}

TEST_CASE_FIXTURE(Fixture, "an answer that arrives after its attempt was given up serves the next attempt") {
  names.addresses[{"slow.test", type_a}] = {"127.0.0.1"};
  names.silent = {{"slow.test", type_a}, {"slow.test", type_aaaa}};
  Caller first, second;
  auto attempt = network->connect("slow.test.", port, first);
  run_until([&] { return names.asked.size() == 2; });
  attempt.reset();
  // The server answers when it is asked again, after half a second.
  names.silent.clear();
  attempt = network->connect("slow.test.", port, second);
  run_until([&] { return second.knows(); });
  CHECK(second.connection != nullptr);
  CHECK(names.asked.size() == 4);
  // Both attempts shared one lookup, and a third one needs no query.
  Caller third;
  connect("slow.test.", third);
  CHECK(third.connection != nullptr);
  CHECK(names.asked.size() == 4);
  CHECK(!first.knows());
}

TEST_CASE_FIXTURE(Fixture, "a truncated answer is fetched again over TCP") {
  names.addresses[{"a.test", type_a}] = {"127.0.0.1"};
  names.is_truncating = true;
  names.silent = {{"a.test", type_aaaa}};
  Caller caller;
  connect("a.test.", caller);
  CHECK(caller.connection != nullptr);
}

TEST_CASE_FIXTURE(Fixture, "search domains are tried in order, and a name with enough dots is tried unchanged first") {
  setenv("LOCALDOMAIN", "one.test two.test", 1);
  setenv("RES_OPTIONS", "ndots:2", 1);
  names.addresses[{"a.two.test", type_a}] = {"127.0.0.1"};
  names.addresses[{"a.b.c", type_a}] = {"127.0.0.1"};
  Caller few, enough;
  connect("a", few);
  connect("a.b.c", enough);
  unsetenv("LOCALDOMAIN");
  unsetenv("RES_OPTIONS");
  CHECK(few.connection != nullptr);
  CHECK(enough.connection != nullptr);
  CHECK(names.asked ==
        std::vector<std::string>{"a.one.test", "a.one.test", "a.two.test", "a.two.test", "a.b.c", "a.b.c"});
}

TEST_CASE("the last list of search domains counts, without comments and the root") {
  using Names = std::vector<std::string>;
  const std::string settings = "domain old\nsearch\tx . y.z # w\n; search v\n\noptions rotate ndots:5\nnameserver ::1";
  CHECK(names_to_ask("a.b", settings) == Names{"a.b.x", "a.b.y.z", "a.b"});
  CHECK(names_to_ask("a.b.", settings) == Names{"a.b."});
  CHECK(names_to_ask("a", "domain x\noptions ndots:0") == Names{"a", "a.x"});
  CHECK(names_to_ask("a", "domain x\noptions ndots:") == Names{"a.x", "a"});
  CHECK(names_to_ask("a", "") == Names{"a"});
}

TEST_CASE_FIXTURE(Fixture, "an unknown name and an unreachable name server give different errors") {
  Caller unknown, lost;
  connect("nowhere.test.", unknown);
  REQUIRE(unknown.failure.has_value());
  CHECK(unknown.failure->kind == port::ConnectError::Kind::unreachable);
  CHECK(unknown.failure->message == "no such host: nowhere.test.");
  names.socket.close();
  connect("a.test.", lost);
  REQUIRE(lost.failure.has_value());
  CHECK(lost.failure->message == "no name server has an answer for a.test.");
}

}  // namespace
}  // namespace metastore::net::names_test
