#include "net/peer/peer_channel.h"

#include <doctest/doctest.h>

#include <memory>
#include <vector>

#include "net/peer/peer_pair_test.h"

namespace metastore::net::peer_channel_test {
namespace {

/// Both members, with member 2 at the address of this number.
std::vector<Peer> table_with(std::uint64_t address) {
  Peer moved = peer(2, 102);
  moved.urls = peer(address).urls;
  return {peer(1, 101), moved};
}

/// Member 2 runs at its first URL.
struct Moving : Pair {
  explicit Moving(const NetworkFaults& faults = calm, std::uint64_t seed = 1) : Pair(faults, seed) {
    two.reset();
    one.apply(1, table_with(2));
    two = begin_run(1, 2);
  }
  /// A run of member 2 whose flags and table have this address.
  std::unique_ptr<Member> begin_run(std::uint64_t incarnation, std::uint64_t address, std::uint64_t index = 1) {
    auto member = std::make_unique<Member>(world, network, identity(2, incarnation, incarnation), Limits(),
                                           PeerFlags{"two", peer(address).urls});
    member->listen(port_of(address));
    member->apply(index, table_with(address));
    run(Duration::seconds(3));
    return member;
  }
  void update(std::uint64_t address) {
    one.apply(2, table_with(address));
    run(Duration::seconds(10));
  }
  /// How many lanes of `from` lead to `to`.
  std::size_t lanes(Member& from, Member& to) {
    to.messages.clear();
    from.link.send({heartbeat(1, 2, 1), append(1, 2, 1, 300'000)});
    run(Duration::seconds(1));
    return to.messages.size();
  }
};

TEST_CASE("a connection is kept until the new URL works, and the switch loses and reorders nothing") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    Moving pair(slow, seed);
    REQUIRE(pair.lanes(pair.one, *pair.two) == 2);
    pair.update(5);
    pair.two->messages.clear();
    pair.two->listen(port_of(5));
    std::vector<Envelope> sent;
    for (std::uint64_t round = 1; round <= 1'000; ++round) {
      pair.one.link.send({sent.emplace_back(heartbeat(1, 2, round))});
      pair.run(Duration::milliseconds(2));
    }
    pair.run(Duration::seconds(1));
    CHECK(pair.two->messages == sent);
    CHECK(pair.one.events == std::vector<Event>{PeerConnected{MemberId(2)}});
    CHECK(pair.one.reasons("cannot replace the connection to a peer; keeping it").size() == 1);
    CHECK(pair.one.reasons("replaced the connection to a peer") == peer(5).urls);
  }
}

TEST_CASE("the process at the new URL takes both lanes, and the former one never gets them back") {
  Moving pair;
  REQUIRE(pair.lanes(pair.one, *pair.two) == 2);
  pair.update(5);
  pair.two->apply(2, table_with(5));
  // It sleeps through the other process, so it is never refused as a second one.
  pair.two->loop.pause();
  auto moved = pair.begin_run(2, 5);
  CHECK(pair.lanes(pair.one, *moved) == 2);
  moved.reset();
  pair.run(Duration::seconds(1));
  pair.two->loop.resume();
  pair.run(Duration::seconds(10));
  CHECK(pair.lanes(pair.one, *pair.two) == 0);
  CHECK(pair.one.reasons("rejected connection on peer endpoint").back().contains("a later process"));
}

TEST_CASE("a peer that connects anew reaches a member at its former URL, if that has applied the update") {
  Moving pair;
  REQUIRE(pair.lanes(pair.one, *pair.two) == 2);
  pair.one.link.set_peers({});
  pair.update(5);
  CHECK(pair.lanes(pair.one, *pair.two) == 0);
  pair.two->apply(2, table_with(5));
  pair.run(Duration::seconds(10));
  CHECK(pair.lanes(pair.one, *pair.two) == 2);
}

TEST_CASE("a restarted peer accepts a process at its former URL only if the third voter confirms it") {
  enum class Third { confirms, has_met_moved_member, is_down };
  for (const Third third : {Third::confirms, Third::has_met_moved_member, Third::is_down}) {
    CAPTURE(third);
    Moving pair;
    auto three = std::make_unique<Member>(pair.world, pair.network, identity(3));
    three->listen(port_of(3));
    std::vector<Peer> table;
    for (const std::uint64_t address : {2, 5}) {
      table = table_with(address);
      table.push_back(peer(3, 103));
      for (Member* member : {&pair.one, pair.two.get(), three.get()}) member->apply(address, table);
      pair.run(Duration::seconds(1));
      REQUIRE(pair.lanes(pair.one, *pair.two) == 2);
    }
    pair.two->loop.pause();
    // As in a restart, it forgets the runs of its peers.
    pair.one.link.set_peers({});
    if (third == Third::has_met_moved_member) {
      const auto moved = pair.begin_run(2, 5);
      moved->apply(5, table);
      pair.run(Duration::seconds(3));
      REQUIRE(three->link.answering(MemberId(2))->incarnation == Incarnation(2));
    }
    if (third == Third::is_down) three.reset();
    pair.one.apply(5, table);
    pair.run(Duration::seconds(1));
    pair.two->loop.resume();
    pair.run(Duration::seconds(10));
    CHECK(pair.lanes(pair.one, *pair.two) == (third == Third::confirms ? 2 : 0));
  }
}

TEST_CASE("a process at the former URL that no leader has accepted gets no messages") {
  Moving pair;
  pair.update(5);
  CHECK(pair.lanes(pair.one, *pair.two) == 0);
}

TEST_CASE("a new URL is learned from a newer table, and not from flags or an older table") {
  for (const std::uint64_t index : {6, 7, 8}) {
    Moving pair;
    pair.two.reset();
    pair.one.apply(7, table_with(2));
    const auto moved = pair.begin_run(2, 5, index);
    CHECK(pair.lanes(pair.one, *moved) == (index > 7 ? 2 : 0));
  }
}

TEST_CASE("learned URLs outlast older entries of the own log, and give way to newer ones") {
  Moving pair;
  pair.two.reset();
  auto moved = pair.begin_run(2, 5, 8);
  for (const std::uint64_t index : {7, 9}) {
    moved.reset();
    pair.one.apply(index, table_with(6));
    moved = pair.begin_run(index, 5);
    CHECK(pair.lanes(pair.one, *moved) == (index < 8 ? 2 : 0));
  }
}

TEST_CASE("no plain connection is opened to a member whose URL has become https") {
  Moving pair;
  REQUIRE(pair.lanes(pair.one, *pair.two) == 2);
  std::vector<Peer> table = table_with(2);
  table[1].urls[0].insert(4, "s");
  const std::uint64_t before = pair.network.counts().connections;
  pair.one.apply(2, table);
  pair.run(Duration::seconds(10));
  CHECK(pair.lanes(pair.one, *pair.two) == 2);
  CHECK(pair.network.counts().connections == before);
}

TEST_CASE("members connect although that takes up to 11 s, and still notice a dead peer at once") {
  NetworkFaults faults = calm;
  faults.connect_delay_max = Duration::seconds(11);
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    Moving pair(faults, seed);
    pair.run(Duration::seconds(30));
    CHECK(pair.lanes(pair.one, *pair.two) == 2);
    pair.two.reset();
    pair.run(Duration::milliseconds(5));
    CHECK(pair.one.events == std::vector<Event>{PeerConnected{MemberId(2)}, PeerUnreachable{MemberId(2)}});
  }
}

/// Notes when calls arrive, and never answers.
struct CallTimes final : port::Acceptor {
  CallTimes(World& in, bool hangs_up_) : world(in), hangs_up(hangs_up_) {}
  void on_accepted(std::unique_ptr<port::Connection> connection) override {
    if (!hangs_up) held.push_back(std::move(connection));
    times.push_back(world.now());
  }
  World& world;
  bool hangs_up;
  std::vector<std::unique_ptr<port::Connection>> held;
  std::vector<Instant> times;
};

/// The longest time without a call at the first URL of a peer that is down.
Duration longest_gap(const std::vector<std::string>& urls, bool hangs_up) {
  Pair pair;
  pair.two.reset();
  CallTimes calls(pair.world, hangs_up);
  const auto listener = pair.network.listen("", port_of(2), calls).value();
  listener->accept();
  pair.one.link.set_peers({{MemberId(2), urls, DataId(102), false}});
  pair.run(Duration::seconds(600));
  Duration longest;
  for (std::size_t i = 1; i < calls.times.size(); ++i) longest = std::max(longest, calls.times[i] - calls.times[i - 1]);
  return longest;
}

TEST_CASE("each URL of a peer that is down gets a call every second, and an overdue call is soon repeated") {
  CHECK(longest_gap({peer(2).urls.front(), peer(5).urls.front()}, true) < Duration::milliseconds(1'020));
  CHECK(longest_gap(peer(2).urls, false) < Duration::milliseconds(2'340));
}

/// A proxy that holds each connection for five seconds, and passes it on even if the caller has left.
struct SlowProxy final : port::Acceptor, port::Task {
  SlowProxy(World& in, Member& to) : world(in), member(to) {}
  void on_accepted(std::unique_ptr<port::Connection> connection) override {
    held.push_back(std::move(connection));
    world.after(Duration::seconds(5), *this);
  }
  void run() override { member.link.acceptor().on_accepted(std::move(held[passed++])); }
  World& world;
  Member& member;
  std::vector<std::unique_ptr<port::Connection>> held;
  std::size_t passed = 0;
};

TEST_CASE("a late welcome counts, and the hellos of abandoned calls do not close its connection") {
  Pair pair;
  pair.two->listener.reset();
  SlowProxy proxy(pair.world, *pair.two);
  const auto listener = pair.network.listen("", port_of(2), proxy).value();
  listener->accept();
  pair.one.link.set_peers({peer(2, 102)});
  pair.run(Duration::seconds(30));
  CHECK(proxy.passed > 2);
  CHECK(pair.one.events == std::vector<Event>{PeerConnected{MemberId(2)}});
}

}  // namespace
}  // namespace metastore::net::peer_channel_test
