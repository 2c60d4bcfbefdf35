#include <doctest/doctest.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <boost/asio/connect.hpp>
#include <boost/asio/local/connect_pair.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
#include <cerrno>
#include <deque>
#include <functional>
#include <optional>
#include <string>

#include "net/network_asio.h"
#include "net/read_ahead.h"

namespace metastore::net::network_test {
namespace {

using boost::asio::ip::tcp;

/// The accepting side: it keeps the latest connection and counts its callbacks.
struct Server final : port::Acceptor, port::ConnectionUser {
  void on_accepted(std::unique_ptr<port::Connection> accepted) override {
    connection = std::move(accepted);
    ++connections;
    connection->set_user(*this);
  }
  void on_bytes(BytesView bytes) override {
    received += bytes;
    if (act_on_bytes) act_on_bytes();
  }
  bool expects_more() const override { return is_expecting; }
  void on_drained() override { ++drained; }
  void on_closed() override { ++closed; }

  std::unique_ptr<port::Connection> connection;
  std::string received;
  std::function<void()> act_on_bytes;
  bool is_expecting = false;
  int connections = 0;
  int drained = 0;
  int closed = 0;
};

struct Fixture {
  LoopAsio loop;
  NetworkAsio network{loop};
  Server server;
  std::unique_ptr<port::Listener> listener;
  boost::asio::io_context client_context;
  tcp::socket client{client_context};

  void listen(const char* host = "127.0.0.1") {
    auto listening = network.listen(host, 0, server);
    REQUIRE(listening.ok());
    listener = std::move(listening).value();
    listener->accept();
  }
  unsigned short port() const { return static_cast<unsigned short>(static_cast<ListenerAsio&>(*listener).port()); }
  void connect(const char* host = "127.0.0.1") {
    client.connect(tcp::endpoint(boost::asio::ip::make_address(host), port()));
  }
  void say(const std::string& bytes) { boost::asio::write(client, boost::asio::buffer(bytes)); }
  template <typename Condition>
  void run_until(Condition condition) {
    while (!condition()) loop.context().run_one();
  }
};

TEST_CASE_FIXTURE(Fixture, "a connection that was read ahead reports its queues, and can discard them") {
  listen();
  connect();
  run_until([&] { return server.connections == 1; });
  server.connection = std::make_unique<ReadAhead>(loop, std::move(server.connection), "first");
  CHECK(server.connection->unread_bytes() == 5);
  server.connection->write(std::string(16 << 20, 'x'));
  CHECK(server.connection->unsent_bytes() > 0);
  server.connection->discard_on_close();
  server.connection.reset();
  std::string received;
  boost::system::error_code error;
  boost::asio::read(client, boost::asio::dynamic_buffer(received), error);
  CHECK((error == boost::asio::error::connection_reset));
}

TEST_CASE_FIXTURE(Fixture, "after the peer has closed its side, the queue is reported until the peer resets") {
  listen();
  connect();
  run_until([&] { return server.connections == 1; });
  server.connection->write(std::string(16 << 20, 'x'));
  client.shutdown(tcp::socket::shutdown_send);
  run_until([&] { return server.closed == 1; });
  CHECK(server.connection->unsent_bytes() > 0);
  client.close();
  while (server.connection->unsent_bytes() > 0) loop.context().poll();
  CHECK(server.closed == 1);
}

TEST_CASE_FIXTURE(Fixture, "a reset empties the queue, also if a write has taken its error") {
  listen();
  connect();
  run_until([&] { return server.connections == 1; });
  port::Connection& connection = *server.connection;
  for (int writes = 1; connection.unsent_bytes() < 100'000; ++writes) {
    connection.write(std::string(10'000, 'x'));
    run_until([&] { return server.drained == writes; });
  }
  client.close();
  connection.write("late");
  run_until([&] { return server.closed == 1; });
  CHECK(connection.unsent_bytes() == 0);
}

TEST_CASE_FIXTURE(Fixture, "bytes go both ways, and on_drained follows a write") {
  listen();
  connect();
  say("hello");
  run_until([&] { return server.received == "hello"; });
  CHECK(server.connection->remote_address() == "127.0.0.1:" + std::to_string(client.local_endpoint().port()));
  server.connection->write("good day");
  CHECK(server.drained == 0);
  run_until([&] { return server.drained == 1; });
  std::array<char, 8> answer;
  boost::asio::read(client, boost::asio::buffer(answer));
  CHECK(std::string(answer.data(), answer.size()) == "good day");
}

TEST_CASE_FIXTURE(Fixture, "localhost and both wildcards listen on IPv4 and IPv6, on the same port") {
  for (const char* host : {"localhost", "0.0.0.0", "::"}) {
    server.connections = 0;
    listen(host);
    tcp::socket ipv4(client_context), ipv6(client_context);
    ipv4.connect(tcp::endpoint(boost::asio::ip::address_v4::loopback(), port()));
    run_until([&] { return server.connections == 1; });
    CHECK(server.connection->remote_address() == describe(ipv4.local_endpoint()));
    CHECK(server.connection->remote_address().substr(0, 10) == "127.0.0.1:");
    boost::system::error_code error;
    ipv6.connect(tcp::endpoint(boost::asio::ip::address_v6::loopback(), port()), error);
    if (error == boost::asio::error::address_family_not_supported ||
        error == boost::system::errc::address_not_available) {
      MESSAGE("this machine has no IPv6");
      continue;
    }
    REQUIRE(!error);
    run_until([&] { return server.connections == 2; });
    CHECK(server.connection->remote_address().substr(0, 6) == "[::1]:");
  }
}

TEST_CASE_FIXTURE(Fixture, "a connection made before accept() waits, and loses no bytes") {
  auto listening = network.listen("127.0.0.1", 0, server);
  REQUIRE(listening.ok());
  listener = std::move(listening).value();
  connect();
  say("early");
  for (int turn = 0; turn < 10; ++turn) loop.context().poll();
  CHECK(server.connections == 0);
  listener->accept();
  run_until([&] { return server.received == "early"; });
  CHECK(server.connections == 1);
}

TEST_CASE_FIXTURE(Fixture, "the error for a port in use has the address and the system's message") {
  listen();
  const auto second = network.listen("127.0.0.1", port(), server);
  REQUIRE(!second.ok());
  CHECK(second.error().message == "cannot listen on 127.0.0.1:" + std::to_string(port()) + ": Address already in use");
  const auto everywhere = network.listen("0.0.0.0", port(), server);
  REQUIRE(!everywhere.ok());
  CHECK(everywhere.error().message ==
        "cannot listen on 0.0.0.0:" + std::to_string(port()) + ": Address already in use");
  const auto nowhere = network.listen("192.0.2.1", 1, server);
  REQUIRE(!nowhere.ok());
  CHECK(nowhere.error().message == "cannot listen on 192.0.2.1:1: Cannot assign requested address");
}

TEST_CASE_FIXTURE(Fixture, "while reading is paused the sender is blocked, and no bytes are lost") {
  listen();
  connect();
  run_until([&] { return server.connections == 1; });
  server.connection->pause_reading(true);
  client.non_blocking(true);
  const std::string piece(65536, 'x');
  std::size_t sent = 0;
  boost::system::error_code error;
  // The kernel's buffers fill up.
  while (!error) {
    sent += client.write_some(boost::asio::buffer(piece), error);
    loop.context().poll();
  }
  CHECK(error == boost::asio::error::would_block);
  CHECK(server.received.empty());
  server.connection->pause_reading(false);
  CHECK(server.received.empty());
  run_until([&] { return server.received.size() == sent; });
}

TEST_CASE_FIXTURE(Fixture, "a write of shared and copied parts arrives in order, however little the socket takes") {
  listen();
  connect();
  run_until([&] { return server.connections == 1; });
  std::string letters;
  for (int i = 0; i < 100'000; ++i) letters += static_cast<char>('a' + i % 23);
  const Bytes block = Bytes::copy_of(letters);
  client.non_blocking(true);
  // Three cases: one system call is enough; there are too many parts for one; the socket takes only some bytes.
  for (const auto& [parts, bytes] : {std::pair{3U, 3'000U}, {300U, 2'048U}, {100U, 90'000U}}) {
    Rope rope;
    std::string sent;
    for (std::size_t part = 0; part < parts; ++part) {
      rope.append(block, part, bytes);
      rope.append(block, part, part % 3);
      sent += letters.substr(part, bytes) + letters.substr(part, part % 3);
    }
    const int drained = server.drained;
    server.connection->write(std::move(rope));
    std::string got;
    std::array<char, 65536> part;
    boost::system::error_code error;
    while (got.size() < sent.size() || server.drained == drained) {
      got.append(part.data(), client.read_some(boost::asio::buffer(part), error));
      loop.context().poll();
    }
    CHECK(got == sent);
  }
}

TEST_CASE_FIXTURE(Fixture,
                  "shut_down sends the last write completely, and the connection closes when the peer closes") {
  listen();
  connect();
  run_until([&] { return server.connections == 1; });
  const std::string much(4 << 20, 'y');
  server.connection->write(much);
  server.connection->shut_down();
  std::string got;
  std::array<char, 65536> part;
  client.non_blocking(true);
  boost::system::error_code error;
  while (error != boost::asio::error::eof) {
    got.append(part.data(), client.read_some(boost::asio::buffer(part), error));
    loop.context().poll();
  }
  CHECK(got == much);
  CHECK(server.closed == 0);
  client.close();
  run_until([&] { return server.closed == 1; });
}

TEST_CASE_FIXTURE(Fixture, "a connection may be destroyed from within its own callback") {
  listen();
  connect();
  server.act_on_bytes = [&] { server.connection.reset(); };
  say("bye");
  run_until([&] { return server.connection == nullptr && server.connections == 1; });
  std::array<char, 1> part;
  boost::system::error_code error;
  client.read_some(boost::asio::buffer(part), error);
  CHECK(error);
  loop.context().poll();
  CHECK(server.closed == 0);
}

/// A connection on a pair of unix sockets, on which bytes arrive within the call that sends them.
struct Pair {
  explicit Pair(LoopAsio& loop) : client(loop.context()) {
    boost::asio::local::stream_protocol::socket accepted(loop.context());
    boost::asio::local::connect_pair(client, accepted);
    server.on_accepted(std::make_unique<ConnectionAsio>(loop, std::move(accepted)));
  }
  void say(const std::string& bytes) { boost::asio::write(client, boost::asio::buffer(bytes)); }

  boost::asio::local::stream_protocol::socket client;
  Server server;
};

TEST_CASE_FIXTURE(Fixture, "a ready connection gets no bytes once another one's callback has destroyed or paused it") {
  for (const bool destroys : {true, false}) {
    Pair one(loop), other(loop);
    const auto stop = [destroys](Pair& pair) {
      destroys ? pair.server.connection.reset() : pair.server.connection->pause_reading(true);
    };
    one.server.act_on_bytes = [&] { stop(other); };
    other.server.act_on_bytes = [&] { stop(one); };
    one.say("x");
    other.say("x");
    loop.context().poll();
    CHECK(one.server.received + other.server.received == "x");
  }
}

TEST_CASE_FIXTURE(Fixture, "a paused connection whose peer has gone leaves the loop idle, and ends after its bytes") {
  Pair pair(loop);
  pair.server.connection->pause_reading(true);
  pair.say("last");
  pair.client.close();
  CHECK(loop.context().poll_one() == 0);
  pair.server.connection->pause_reading(false);
  run_until([&] { return pair.server.closed == 1; });
  CHECK(pair.server.received == "last");
}

TEST_CASE_FIXTURE(Fixture, "a write that waits ends a paused connection when the peer goes") {
  Pair pair(loop);
  pair.server.connection->pause_reading(true);
  pair.server.connection->write(std::string(16 << 20, 'x'));
  pair.client.close();
  run_until([&] { return pair.server.closed == 1; });
  CHECK(pair.server.drained == 0);
}

TEST_CASE_FIXTURE(Fixture, "a connection that has ended makes no system call") {
  const auto uses_closed_socket = [](auto call) {
    errno = 0;
    call();
    return errno == EBADF;
  };
  for (const bool is_writing : {false, true}) {
    Pair pair(loop);
    port::Connection& connection = *pair.server.connection;
    if (is_writing) connection.write(std::string(16 << 20, 'x'));
    pair.client.close();
    CHECK_FALSE(uses_closed_socket([&] { run_until([&] { return pair.server.closed == 1; }); }));
    CHECK_FALSE(uses_closed_socket([&] { connection.discard_on_close(); }));
    CHECK_FALSE(uses_closed_socket([&] { CHECK(connection.unsent_bytes() + connection.unread_bytes() == 0); }));
    CHECK_FALSE(uses_closed_socket([&] { connection.pause_reading(false); }));
    CHECK_FALSE(uses_closed_socket([&] { connection.shut_down(); }));
  }
  Pair pair(loop);
  pair.client.close();
  run_until([&] { return pair.server.closed == 1; });
  CHECK_FALSE(uses_closed_socket([&] { pair.server.connection->write("late"); }));
}

TEST_CASE_FIXTURE(Fixture, "connections that are always ready take turns, also if one poll cannot report all") {
  std::deque<Pair> pairs;
  int reads = 0;
  for (int i = 0; i < 200; ++i) {
    Pair& pair = pairs.emplace_back(loop);
    pair.server.act_on_bytes = [&pair, &reads] {
      ++reads;
      pair.say("x");
    };
    pair.say("x");
  }
  run_until([&] { return reads >= 1'000; });
  for (const Pair& pair : pairs) CHECK(pair.server.received.size() >= 5);
}

TEST_CASE_FIXTURE(Fixture, "a user that expects more gets it in the same turn, up to the size of one read") {
  for (const bool is_expecting : {false, true}) {
    Pair pair(loop);
    pair.server.is_expecting = is_expecting;
    pair.server.act_on_bytes = [&] { pair.say(std::string(10'000, 'x')); };
    pair.say("x");
    run_until([&] { return !pair.server.received.empty(); });
    CHECK(pair.server.received.size() == (is_expecting ? loop.read_buffer().size() : 1));
  }
}

TEST_CASE_FIXTURE(Fixture, "a destroyed listener accepts no connection") {
  listen();
  const unsigned short old_port = port();
  listener.reset();
  boost::system::error_code error;
  client.connect(tcp::endpoint(boost::asio::ip::address_v4::loopback(), old_port), error);
  CHECK(error == boost::asio::error::connection_refused);
}

TEST_CASE_FIXTURE(Fixture,
                  "without descriptors the listener pauses instead of spinning, then accepts the waiting connection") {
  listen();
  client.open(tcp::v4());
  rlimit before;
  REQUIRE(getrlimit(RLIMIT_NOFILE, &before) == 0);
  const int next_free = dup(0);
  REQUIRE(next_free >= 0);
  close(next_free);
  rlimit none_left = before;
  none_left.rlim_cur = static_cast<rlim_t>(next_free);
  REQUIRE(setrlimit(RLIMIT_NOFILE, &none_left) == 0);

  connect();
  const Instant start = loop.now();
  // Each round is a failed accept and a pause.
  for (int handlers = 0; handlers < 4; ++handlers) loop.context().run_one();
  const Duration taken = loop.now() - start;
  CHECK(server.connections == 0);
  REQUIRE(setrlimit(RLIMIT_NOFILE, &before) == 0);
  CHECK(taken >= Duration::milliseconds(190));
  run_until([&] { return server.connections == 1; });
}

struct Caller final : port::Connector {
  void on_connected(std::unique_ptr<port::Connection> made) override { connection = std::move(made); }
  void on_connect_failed(const port::ConnectError& error) override { failure = error; }
  bool knows() const { return connection != nullptr || failure.has_value(); }
  std::unique_ptr<port::Connection> connection;
  std::optional<port::ConnectError> failure;
};

TEST_CASE_FIXTURE(Fixture, "connect works with an address and with localhost") {
  listen();
  for (const std::string host : {"127.0.0.1", "localhost"}) {
    Caller caller;
    const auto attempt = network.connect(host, port(), caller);
    CHECK(!caller.knows());
    run_until([&] { return caller.knows(); });
    REQUIRE(caller.connection != nullptr);
    CHECK(caller.connection->remote_address() == "127.0.0.1:" + std::to_string(port()));
    server.received.clear();
    caller.connection->set_user(server);
    caller.connection->write("hello");
    run_until([&] { return server.received == "hello"; });
  }
}

TEST_CASE_FIXTURE(Fixture, "connections start at the local address, if one is given") {
  listen();
  NetworkAsio bound(loop, {}, {.local_address = "127.0.0.9"});
  Caller caller;
  const auto attempt = bound.connect("127.0.0.1", port(), caller);
  run_until([&] { return server.connections == 1; });
  CHECK(server.connection->remote_address().starts_with("127.0.0.9:"));
}

TEST_CASE_FIXTURE(Fixture, "an unreachable machine is noticed after 165 s, on accepted and on outgoing connections") {
  listen();
  Caller caller;
  const auto attempt = network.connect("127.0.0.1", port(), caller);
  run_until([&] { return caller.connection != nullptr && server.connections == 1; });
  int ends = 0;
  for (int descriptor = 0; descriptor < 256; ++descriptor) {
    tcp::endpoint remote;
    socklen_t size = static_cast<socklen_t>(remote.capacity());
    if (getpeername(descriptor, remote.data(), &size) != 0) continue;
    const auto option = [&](int level, int name) {
      int value = 0;
      socklen_t value_size = sizeof value;
      REQUIRE(getsockopt(descriptor, level, name, &value, &value_size) == 0);
      return value;
    };
    ++ends;
    CHECK(option(SOL_SOCKET, SO_KEEPALIVE) == 1);
    CHECK(option(IPPROTO_TCP, TCP_KEEPIDLE) == 30);
    CHECK(option(IPPROTO_TCP, TCP_KEEPINTVL) == 15);
    CHECK(option(IPPROTO_TCP, TCP_KEEPCNT) == 9);
    CHECK(option(IPPROTO_TCP, TCP_USER_TIMEOUT) == 165'000);
  }
  CHECK(ends == 2);
}

TEST_CASE_FIXTURE(Fixture, "a refused connection and an unknown host give different errors") {
  listen();
  const unsigned short old_port = port();
  listener.reset();
  Caller refused, refused_twice, nameless;
  const auto first = network.connect("127.0.0.1", old_port, refused);
  const auto second = network.connect("localhost", old_port, refused_twice);
  // A label of 64 characters is invalid, so no name server is asked.
  const auto third = network.connect(std::string(64, 'x'), 1, nameless);
  run_until([&] { return refused.knows() && refused_twice.knows() && nameless.knows(); });
  CHECK(refused.failure->kind == port::ConnectError::Kind::refused);
  CHECK(refused.failure->message == "127.0.0.1:" + std::to_string(old_port) + ": Connection refused");
  CHECK(nameless.failure->kind == port::ConnectError::Kind::unreachable);
}

TEST_CASE_FIXTURE(Fixture, "an attempt that is given up calls no callback") {
  listen();
  Caller given_up, caller;
  network.connect("127.0.0.1", port(), given_up).reset();
  const auto attempt = network.connect("127.0.0.1", port(), caller);
  run_until([&] { return caller.knows(); });
  loop.context().poll();
  CHECK(!given_up.knows());
}

}  // namespace
}  // namespace metastore::net::network_test
