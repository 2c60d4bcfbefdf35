#include "net/peer/peer_link.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "net/peer/peer_pair_test.h"

namespace metastore::net::peer_link_test {
namespace {

TEST_CASE("all messages arrive unchanged, however the network splits the bytes") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Pair pair(chopping, seed);
    pair.meet();
    Prng prng(seed, "sizes");
    std::vector<Envelope> sent;
    for (std::uint64_t index = 1; index <= 30; ++index) {
      sent.push_back(append(1, 2, index, prng.below(prng.chance(1, 10) ? 300'000 : 300)));
      pair.one.link.send({sent.back()});
      if (prng.chance(1, 3)) pair.run(prng.between(Duration(), Duration::milliseconds(20)));
    }
    pair.run(Duration::seconds(2));
    // Messages of different sizes use different connections, so their order may differ.
    std::vector<std::uint64_t> order;
    for (const Envelope& message : pair.two->messages) {
      order.push_back(get_as<raft::AppendRequest>(message.message).entries.front().index.value());
    }
    CHECK(pair.two->messages.size() == sent.size());
    std::sort(order.begin(), order.end());
    CHECK(order.back() == 30);
    for (const Envelope& message : pair.two->messages) {
      CHECK(std::ranges::contains(sent, message));
    }
    pair.two->link.send({heartbeat(2, 1, 7)});
    pair.run(Duration::milliseconds(100));
    CHECK(pair.one.messages == std::vector<Envelope>{heartbeat(2, 1, 7)});
    CHECK(pair.one.lines.size() == 2);
  }
}

TEST_CASE("small entries do not overtake large ones, and later use the urgent connection again") {
  // Each connection has a latency of 1 to 20 ms, so messages on different connections often overtake each other.
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Pair pair(slow, seed);
    pair.meet();
    for (std::uint64_t index = 1; index <= 40; ++index) {
      pair.one.link.send({append(1, 2, index, index % 20 == 1 ? 500'000 : 10)});
      pair.run(Duration::milliseconds(index % 20 == 0 ? 200 : 2));
    }
    REQUIRE(pair.two->messages.size() == 40);
    for (std::uint64_t index = 1; index <= 40; ++index) {
      CHECK(get_as<raft::AppendRequest>(pair.two->messages[index - 1].message).entries.front().index.value() == index);
    }
  }
}

TEST_CASE("a check for lost entries does not overtake them") {
  Pair pair(slow);
  pair.meet();
  const Envelope check{MemberId(1), MemberId(2), raft::AppendRequest{Term(1), LogIndex(2), Term(1)}};
  pair.one.link.send({append(1, 2, 1, 1'000'000), append(1, 2, 2, 1'000'000), check});
  pair.run(Duration::seconds(2));
  REQUIRE(pair.two->messages.size() == 3);
  CHECK(pair.two->messages.back() == check);
}

TEST_CASE("heartbeats are not delayed behind 10 MB of bulk") {
  Pair pair(slow);
  pair.meet();
  for (std::uint64_t index = 1; index <= 10; ++index) pair.one.link.send({append(1, 2, index, 1'000'000)});
  std::uint64_t in_time = 0;
  for (std::uint64_t round = 1; round <= 20; ++round) {
    const std::size_t before = pair.two->messages.size();
    pair.one.link.send({heartbeat(1, 2, round)});
    pair.run(Duration::milliseconds(5));
    for (std::size_t i = before; i < pair.two->messages.size(); ++i) {
      const auto& append = get_as<raft::AppendRequest>(pair.two->messages[i].message);
      // Heartbeats keep their order, and are delayed by the network's latency only.
      if (!append.entries.empty()) continue;
      CHECK(append.read_round == ++in_time);
      CHECK(round - append.read_round <= 4);
    }
  }
  CHECK(in_time >= 16);
  CHECK(pair.two->messages.size() < 28);
  pair.run(Duration::seconds(1));
  CHECK(pair.two->messages.size() == 30);
}

TEST_CASE("the parts of a snapshot keep their order, however small, and do not delay heartbeats") {
  Pair pair(slow);
  pair.meet();
  for (std::uint64_t number = 0; number < 20; ++number) {
    const SnapshotPart part{.number = number, .rows = Bytes::copy_of(std::string(number < 10 ? 1'000'000 : 9, 'r'))};
    pair.one.link.send({{MemberId(1), MemberId(2), part}});
  }
  pair.one.link.send({heartbeat(1, 2, 1)});
  pair.run(Duration::milliseconds(20));
  CHECK(pair.two->messages.size() < 10);
  CHECK(std::any_of(pair.two->messages.begin(), pair.two->messages.end(),
                    [](const Envelope& message) { return holds_alternative<raft::AppendRequest>(message.message); }));
  pair.run(Duration::seconds(2));
  std::uint64_t next = 0;
  for (const Envelope& message : pair.two->messages) {
    if (const auto* part = get_if<SnapshotPart>(&message.message)) CHECK(part->number == next++);
  }
  CHECK(next == 20);
}

TEST_CASE("the end of a peer's process is reported once, and the peer is connected again after its restart") {
  Pair pair;
  pair.meet();
  pair.two.reset();
  pair.run(Duration::seconds(10));
  CHECK(pair.one.events == std::vector<Event>{PeerConnected{MemberId(2)}, PeerUnreachable{MemberId(2)}});
  CHECK(pair.one.reasons("peer became inactive") == std::vector<std::string>{"the connection broke"});
  CHECK(!pair.one.link.is_connected(MemberId(2)));
  const std::uint64_t calls = pair.network.counts().refused;
  CHECK(calls >= 20);
  CHECK(calls <= 60);
  pair.begin_two(2);
  pair.run(Duration::seconds(2));
  REQUIRE(pair.one.events.size() == 3);
  CHECK(pair.one.events.back() == Event{PeerConnected{MemberId(2)}});
  CHECK(pair.one.link.is_connected(MemberId(2)));
}

TEST_CASE("a peer that comes back is called at once, and a forwarded proposal does not fall into the backoff") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    for (const bool forwards : {true, false}) {
      Pair pair(calm, seed);
      pair.meet();
      pair.two.reset();
      pair.run(Duration::milliseconds(10'000 + 97 * static_cast<std::int64_t>(seed)));
      pair.begin_two(2);
      if (forwards) pair.one.link.send({{MemberId(1), MemberId(2), ProposalForward{.term = Term(2), .sequence = 1}}});
      pair.run(Duration::milliseconds(50));
      CHECK(pair.one.link.is_connected(MemberId(2)));
      CHECK(pair.two->messages.size() == (forwards ? 1 : 0));
    }
  }
}

TEST_CASE("connections that break all the time are opened again each time") {
  NetworkFaults faults = chopping;
  faults.reset_chance = 1'000;
  faults.reset_after_max = Duration::milliseconds(300);
  Pair pair(faults, 4);
  pair.one.link.set_peers({peer(2, 102)});
  for (std::uint64_t round = 1; round <= 500; ++round) {
    pair.one.link.send({heartbeat(1, 2, round)});
    pair.run(Duration::milliseconds(10));
  }
  CHECK(pair.two->messages.size() > 300);
  pair.network.heal();
  pair.run(Duration::seconds(2));
  CHECK(pair.one.link.is_connected(MemberId(2)));
  CHECK(pair.two->link.is_connected(MemberId(1)));
}

/// Accepts connections, writes `says`, and ignores all input.
struct SilentPeer final : port::Acceptor, port::ConnectionUser {
  void on_accepted(std::unique_ptr<port::Connection> accepted) override {
    connections.push_back(std::move(accepted));
    connections.back()->set_user(*this);
    if (!says.empty()) connections.back()->write(says);
    if (is_reading_paused) connections.back()->pause_reading(true);
  }
  void on_bytes(BytesView) override {}
  void on_drained() override {}
  void on_closed() override {}
  std::vector<std::unique_ptr<port::Connection>> connections;
  std::string says;
  bool is_reading_paused = false;
};

TEST_CASE("a peer whose clock is off gets a warning twice a minute") {
  Pair pair(chopping, 1);
  pair.meet();
  const auto warnings = [&] {
    return std::ranges::count(pair.one.lines, "prober found high clock drift", &LogLine::message);
  };
  pair.run(Duration::seconds(5));
  CHECK(warnings() == 0);
  pair.two->loop.jump(Duration::seconds(2));
  pair.run(Duration::seconds(55));
  CHECK(warnings() == 2);
}

TEST_CASE("a silent peer is reported as lost, not as unreachable") {
  World world;
  NetworkSim network(world, Prng(1, "network"), calm);
  SilentPeer silent;
  append_frame(silent.says, FrameKind::welcome, encode(Welcome{identity(2)}));
  append_frame(silent.says, FrameKind::pong, encode(Ping()));
  const auto listener = network.listen("", port_of(2), silent).value();
  listener->accept();
  Member one(world, network, identity(1));
  one.link.set_peers({peer(2)});
  while (one.reasons("peer became inactive").empty()) REQUIRE(world.step());
  CHECK(one.events == std::vector<Event>{PeerConnected{MemberId(2)}, PeerLost{MemberId(2)}});
  CHECK(one.reasons("peer became inactive") == std::vector<std::string>{"no word for too long"});
}

TEST_CASE("the queue for a peer that reads nothing is bounded") {
  const Limits limits = {
      .peer_urgent_bytes_max = 10'000, .peer_bulk_bytes_max = 3'000'000, .peer_silence_ms = 1'000'000};
  World world;
  NetworkSim network(world, Prng(1, "network"), calm);
  SilentPeer silent;
  silent.is_reading_paused = true;
  append_frame(silent.says, FrameKind::welcome, encode(Welcome{identity(2)}));
  append_frame(silent.says, FrameKind::pong, encode(Ping()));
  const auto listener = network.listen("", port_of(2), silent).value();
  listener->accept();
  Member one(world, network, identity(1), limits);
  one.link.set_peers({peer(2)});
  while (!one.link.is_connected(MemberId(2))) REQUIRE(world.step());
  for (std::uint64_t i = 1; i <= 200; ++i) {
    one.link.send({heartbeat(1, 2, i), append(1, 2, i, 1'000'000)});
    for (int event = 0; event < 100; ++event) world.step();
  }
  CHECK(one.link.counts().messages_dropped >= 200 - 1 - 5 - 100);
  CHECK(one.link.counts().messages_sent + one.link.counts().messages_dropped <= 400);
  CHECK(one.link.counts().messages_sent + one.link.counts().messages_dropped >= 400 - 80 - 4);
}

TEST_CASE("a full queue keeps the first entries, so a peer that lacks many catches up") {
  for (const std::size_t bytes : {100u, 100'000u}) {
    Pair pair(calm, 1, {.peer_urgent_bytes_max = 1'000, .peer_bulk_bytes_max = 400'000});
    pair.meet();
    std::uint64_t arrived = 0;
    for (int round = 0; round < 40 && arrived < 50; ++round) {
      for (std::uint64_t i = arrived + 1; i <= 50; ++i) pair.one.link.send({append(1, 2, i, bytes)});
      pair.run(Duration::milliseconds(200));
      for (const Envelope& message : std::exchange(pair.two->messages, {})) {
        const auto& entries = get_as<raft::AppendRequest>(message.message).entries;
        if (entries.front().index.value() == arrived + 1) ++arrived;
      }
    }
    CHECK(arrived == 50);
    CHECK(pair.one.link.counts().messages_dropped > 0);
  }
}

TEST_CASE("a replica learns the memory limit of a peer once, and again when it changes") {
  Pair pair;
  pair.meet();
  pair.one.memory_limit = 256;
  pair.run(Duration::seconds(3));
  pair.one.memory_limit = 128;
  pair.run(Duration::seconds(3));
  const auto limits_at = [](const Member& member) {
    std::vector<std::uint64_t> limits;
    for (const Event& event : member.events) {
      if (const auto* told = get_if<PeerMemoryLimit>(&event)) limits.push_back(told->bytes);
    }
    return limits;
  };
  CHECK(limits_at(*pair.two) == std::vector<std::uint64_t>{256, 128});
  CHECK(limits_at(pair.one).empty());
}

}  // namespace
}  // namespace metastore::net::peer_link_test
