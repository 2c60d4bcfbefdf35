#include "sim/world/world.h"

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <vector>

#include "sim/world/network_sim.h"
#include "sim/world/note_test.h"

namespace metastore::sim::world_test {
namespace {

TEST_CASE("events happen in the order of their times, then of their scheduling, and time jumps between them") {
  World world;
  std::string log;
  Note a(log, 'a'), b(log, 'b'), c(log, 'c'), d(log, 'd');
  world.at(at_ms(20), a);
  world.at(at_ms(10), b);
  const World::Ticket forgotten = world.at(at_ms(5), d);
  world.at(at_ms(10), c);
  world.cancel(forgotten);
  CHECK_FALSE(world.is_pending(forgotten));
  CHECK(world.step());
  CHECK(world.now() == at_ms(10));
  while (world.step()) {
  }
  CHECK(log == "bca");
  CHECK(world.now() == at_ms(20));
  CHECK(world.events() == 3);
}

TEST_CASE("a ticket whose time has passed cancels no other event") {
  World world;
  std::string log;
  Note a(log, 'a'), b(log, 'b');
  const World::Ticket first = world.at(at_ms(1), a);
  world.step();
  const World::Ticket second = world.at(at_ms(2), b);
  CHECK(first.slot == second.slot);
  world.cancel(first);
  CHECK(world.is_pending(second));
  world.step();
  CHECK(log == "ab");
}

TEST_CASE("a timer cancels its run when it gets another one, and when it is destroyed") {
  World world;
  std::string log;
  Note a(log, 'a'), b(log, 'b');
  {
    const Timer destroyed(world.at(at_ms(1), a));
  }
  Timer timer(world.at(at_ms(2), a));
  timer = world.at(at_ms(3), b);
  world.step();
  CHECK(log == "b");
  CHECK_FALSE(timer.is_pending());
}

/// A user of a connection that stores what it receives.
struct Talker final : port::ConnectionUser {
  void on_bytes(BytesView bytes) override { got.append(bytes); }
  void on_drained() override { ++drained; }
  void on_closed() override { ++closed; }
  std::string got;
  int drained = 0;
  int closed = 0;
};

struct ClientTransport final : port::Acceptor {
  void on_accepted(std::unique_ptr<port::Connection> accepted) override {
    connection = std::move(accepted);
    connection->set_user(talker);
  }
  std::unique_ptr<port::Connection> connection;
  Talker talker;
};

constexpr NetworkFaults chopping = {
    .delay_min = Duration::microseconds(20), .delay_max = Duration::milliseconds(3), .piece_bytes_max = 7};

TEST_CASE("bytes arrive once and in order, in pieces, in both directions, and the end arrives after them") {
  for (std::uint64_t seed = 0; seed < 50; ++seed) {
    World world;
    NetworkSim network(world, Prng(seed, "network"), chopping);
    ClientTransport transport;
    const auto listener = network.listen("127.0.0.1", 2379, transport).value();
    listener->accept();
    CHECK_FALSE(network.listen("127.0.0.1", 2379, transport).ok());
    Talker client;
    auto connection = network.connect(2379);
    connection->set_user(client);
    const std::string request(100, 'q');
    connection->write(request + "end");
    while (world.step()) {
    }
    CHECK(transport.talker.got == request + "end");
    CHECK(client.drained == 1);
    transport.connection->write("reply");
    transport.connection->shut_down();
    while (world.step()) {
    }
    CHECK(client.got == "reply");
    CHECK(client.closed == 1);
    CHECK(transport.talker.closed == 0);
    connection.reset();
    while (world.step()) {
    }
    CHECK(transport.talker.closed == 1);
    CHECK(network.counts().pieces > 14);
  }
}

TEST_CASE("a paused reader stops the writer, and nothing is lost") {
  World world;
  NetworkFaults faults = chopping;
  faults.window_bytes = 50;
  NetworkSim network(world, Prng(1, "network"), faults);
  ClientTransport transport;
  const auto listener = network.listen("127.0.0.1", 2379, transport).value();
  listener->accept();
  Talker client;
  auto connection = network.connect(2379);
  connection->set_user(client);
  while (world.step()) {
  }
  transport.connection->pause_reading(true);
  connection->write(std::string(200, 'x'));
  while (world.step()) {
  }
  CHECK(transport.talker.got.empty());
  CHECK(client.drained == 0);
  transport.connection->pause_reading(false);
  while (world.step()) {
  }
  CHECK(transport.talker.got == std::string(200, 'x'));
  CHECK(client.drained == 1);
}

TEST_CASE("a connection without a listener closes; a reset closes both sides, and only the first bytes may arrive") {
  World world;
  NetworkFaults faults = chopping;
  faults.reset_chance = 1000;
  faults.reset_after_max = Duration::milliseconds(20);
  NetworkSim network(world, Prng(3, "network"), faults);
  Talker refused;
  auto nowhere = network.connect(1);
  nowhere->set_user(refused);
  while (world.step()) {
  }
  CHECK(refused.closed == 1);
  CHECK(network.counts().refused == 1);

  bool is_cut = false;
  ClientTransport transport;
  const auto listener = network.listen("127.0.0.1", 2379, transport).value();
  listener->accept();
  for (int round = 0; round < 50; ++round) {
    transport.talker = Talker();
    Talker client;
    auto connection = network.connect(2379);
    connection->set_user(client);
    std::string text;
    for (int i = 0; i < 100; ++i) text += static_cast<char>('a' + i % 26);
    connection->write(text);
    while (world.step()) {
    }
    CHECK(client.closed == 1);
    CHECK(transport.talker.got == text.substr(0, transport.talker.got.size()));
    is_cut = is_cut || (!transport.talker.got.empty() && transport.talker.got.size() < text.size());
  }
  CHECK(is_cut);
  CHECK(network.counts().resets > 40);
}

TEST_CASE("a connection waits until the listener accepts it, and is refused when the listener closes") {
  World world;
  NetworkSim network(world, Prng(4, "network"), chopping);
  ClientTransport transport;
  auto listener = network.listen("127.0.0.1", 2379, transport).value();
  Talker early;
  auto connection = network.connect(2379);
  connection->set_user(early);
  connection->write("early");
  while (world.step()) {
  }
  CHECK(transport.connection == nullptr);
  listener->accept();
  while (world.step()) {
  }
  CHECK(transport.talker.got == "early");
  CHECK(early.closed == 0);

  listener = network.listen("127.0.0.1", 2380, transport).value();
  Talker late;
  auto other = network.connect(2380);
  other->set_user(late);
  while (world.step()) {
  }
  CHECK(late.closed == 0);
  listener.reset();
  while (world.step()) {
  }
  CHECK(late.closed == 1);
}

struct Asker final : port::Connector {
  void on_connected(std::unique_ptr<port::Connection> made) override { connection = std::move(made); }
  void on_connect_failed(const port::ConnectError& error) override { failure = error.kind; }
  std::unique_ptr<port::Connection> connection;
  std::optional<port::ConnectError::Kind> failure;
};

TEST_CASE("a connection attempt reports success, or that there is no listener, after some time") {
  World world;
  NetworkSim network(world, Prng(5, "network"), chopping);
  Asker alone;
  auto attempt = network.connect("127.0.0.1", 2380, alone);
  CHECK_FALSE(alone.failure.has_value());
  while (world.step()) {
  }
  CHECK(alone.failure == port::ConnectError::Kind::refused);
  CHECK(alone.connection == nullptr);

  ClientTransport transport;
  const auto listener = network.listen("127.0.0.1", 2380, transport).value();
  listener->accept();
  Asker asker;
  attempt = network.connect("127.0.0.1", 2380, asker);
  CHECK(asker.connection == nullptr);
  while (asker.connection == nullptr) REQUIRE(world.step());
  attempt.reset();
  Talker client;
  asker.connection->set_user(client);
  asker.connection->write("hello");
  transport.connection->write("who is there?");
  while (world.step()) {
  }
  CHECK(client.got == "who is there?");
  CHECK(transport.talker.got == "hello");
}

/// One machine listens at port 2380, and another one connects to it.
struct TwoMachines {
  explicit TwoMachines(std::uint64_t seed) : network(world, Prng(seed, "network"), {}, chopping) {
    listener = second->listen("127.0.0.1", 2380, transport).value();
    listener->accept();
  }
  void connect() {
    attempt = first->connect("127.0.0.1", 2380, asker);
    settle();
    attempt.reset();
    REQUIRE(asker.connection != nullptr);
    asker.connection->set_user(caller);
  }
  void settle() {
    while (world.step()) {
    }
  }

  World world;
  NetworkSim network;
  std::unique_ptr<port::Network> first = network.at(1);
  std::unique_ptr<port::Network> second = network.at(2);
  ClientTransport transport;
  std::unique_ptr<port::Listener> listener;
  Asker asker;
  std::unique_ptr<port::ConnectAttempt> attempt;
  Talker caller;
};

TEST_CASE("a link that is cut delivers nothing until it is restored, and the other direction still works") {
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    TwoMachines machines(seed);
    machines.connect();
    machines.asker.connection->write("on its way");
    machines.network.cut(1, 2);
    machines.settle();
    machines.transport.connection->write("heard");
    machines.settle();
    CHECK(machines.transport.talker.got.empty());
    CHECK(machines.caller.got == "heard");
    CHECK(machines.network.counts_between_machines().held > 0);
    machines.network.mend_all();
    machines.settle();
    CHECK(machines.transport.talker.got == "on its way");
  }
}

TEST_CASE("a paused process neither accepts connections nor receives data, and loses nothing") {
  World world;
  NetworkSim network(world, Prng(6, "network"), chopping, chopping);
  const auto here = network.at(1);
  const auto there = network.at(2);
  ClientTransport transport;
  const auto listener = there->listen("127.0.0.1", 2380, transport).value();
  listener->accept();
  network.freeze(2);
  Asker asker;
  auto attempt = here->connect("127.0.0.1", 2380, asker);
  while (world.step()) {
  }
  // The operating system accepts the connection.
  REQUIRE(asker.connection != nullptr);
  CHECK(transport.connection == nullptr);
  Talker client;
  asker.connection->set_user(client);
  asker.connection->write("hello");
  while (world.step()) {
  }
  network.thaw(2);
  while (world.step()) {
  }
  REQUIRE(transport.connection != nullptr);
  CHECK(transport.talker.got == "hello");
  network.freeze(1);
  transport.connection->write("who is there?");
  transport.connection->shut_down();
  while (world.step()) {
  }
  CHECK(client.got.empty());
  CHECK(client.closed == 0);
  network.thaw(1);
  while (world.step()) {
  }
  CHECK(client.got == "who is there?");
  CHECK(client.closed == 1);
  // The link of a client is never cut, but the process at the other end may be paused.
  network.freeze(2);
  Talker far;
  auto connection = network.connect(2380);
  connection->set_user(far);
  connection->write("ping");
  transport.talker.got.clear();
  while (world.step()) {
  }
  CHECK(transport.talker.got.empty());
  network.thaw(2);
  while (world.step()) {
  }
  CHECK(transport.talker.got == "ping");
}

TEST_CASE("a side that is accepted while the other one leaves learns that it has left") {
  World world;
  NetworkSim network(world, Prng(7, "network"), chopping, chopping);
  const auto here = network.at(1);
  ClientTransport transport;
  const auto listener = network.at(2)->listen("127.0.0.1", 2380, transport).value();
  listener->accept();
  network.freeze(2);
  Asker asker;
  auto attempt = here->connect("127.0.0.1", 2380, asker);
  while (world.step()) {
  }
  REQUIRE(asker.connection != nullptr);
  network.thaw(2);
  asker.connection.reset();
  attempt.reset();
  while (world.step()) {
  }
  REQUIRE(transport.connection != nullptr);
  transport.connection->write("is anybody there?");
  while (world.step()) {
  }
  CHECK(transport.talker.closed == 1);
}

TEST_CASE("a connection attempt across a cut succeeds once the link is restored, unless it was canceled") {
  TwoMachines machines(1);
  machines.network.cut(1, 2);
  Asker impatient;
  machines.attempt = machines.first->connect("127.0.0.1", 2380, impatient);
  machines.settle();
  machines.attempt.reset();
  machines.attempt = machines.first->connect("127.0.0.1", 2380, machines.asker);
  machines.settle();
  CHECK(machines.asker.connection == nullptr);
  CHECK(machines.transport.connection == nullptr);
  machines.network.mend_all();
  machines.settle();
  CHECK(machines.asker.connection != nullptr);
  CHECK(machines.transport.connection != nullptr);
  CHECK(impatient.connection == nullptr);

  // The answer may have to wait as well.
  TwoMachines deaf(2);
  deaf.network.cut(2, 1);
  deaf.attempt = deaf.first->connect("127.0.0.1", 2380, deaf.asker);
  deaf.settle();
  CHECK(deaf.transport.connection != nullptr);
  CHECK(deaf.asker.connection == nullptr);
  deaf.network.heal();
  deaf.settle();
  CHECK(deaf.asker.connection != nullptr);
}

TEST_CASE("a process that dies closes its connections; a machine without power sends nothing until it is back") {
  TwoMachines machines(3);
  machines.connect();
  machines.transport.connection.reset();
  machines.settle();
  CHECK(machines.caller.closed == 1);

  TwoMachines dark(4);
  dark.connect();
  dark.network.darken(2);
  dark.transport.connection.reset();
  dark.listener.reset();
  dark.settle();
  CHECK(dark.caller.closed == 0);
  // The machine does not answer, not even with a refusal.
  Asker late;
  dark.attempt = dark.first->connect("127.0.0.1", 2380, late);
  dark.settle();
  CHECK_FALSE(late.failure.has_value());
  dark.network.light(2);
  dark.settle();
  CHECK(dark.caller.closed == 1);
  CHECK(late.failure == port::ConnectError::Kind::refused);
}

TEST_CASE("a write that waits ends a paused connection when the other side goes") {
  for (const bool writes_first : {true, false}) {
    TwoMachines machines(5);
    machines.connect();
    machines.asker.connection->pause_reading(true);
    machines.transport.connection->pause_reading(true);
    machines.transport.connection->write("unread");
    const std::string more_than_a_window(chopping.window_bytes + 1, 'x');
    if (writes_first) machines.asker.connection->write(more_than_a_window);
    machines.transport.connection.reset();
    machines.settle();
    CHECK(machines.caller.closed == (writes_first ? 1 : 0));
    if (!writes_first) machines.asker.connection->write(more_than_a_window);
    machines.settle();
    CHECK(machines.caller.closed == 1);
    CHECK(machines.caller.got.empty());
  }
}

TEST_CASE("a canceled connection attempt reports nothing, and the other side sees the connection end") {
  World world;
  NetworkSim network(world, Prng(6, "network"), chopping);
  ClientTransport transport;
  const auto listener = network.listen("127.0.0.1", 2380, transport).value();
  listener->accept();
  Asker early;
  network.connect("127.0.0.1", 2380, early).reset();
  while (world.step()) {
  }
  CHECK(transport.talker.closed == 1);

  transport.connection.reset();
  Asker late;
  auto attempt = network.connect("127.0.0.1", 2380, late);
  while (transport.connection == nullptr) REQUIRE(world.step());
  attempt.reset();
  while (world.step()) {
  }
  CHECK(transport.talker.closed == 2);
  CHECK(early.connection == nullptr);
  CHECK(late.connection == nullptr);
}

}  // namespace
}  // namespace metastore::sim::world_test
