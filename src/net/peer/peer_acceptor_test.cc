#include "net/peer/peer_acceptor.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "net/peer/peer_pair_test.h"

namespace metastore::net::peer_acceptor_test {
namespace {

struct RefusalCase {
  std::string sentence;
  PeerIdentity caller;
  std::uint64_t called = 1;
};

TEST_CASE("a caller that is not a member is refused with a reason, which both sides log once") {
  const std::vector<RefusalCase> cases = {
      {"member 2 is of cluster 8, and this is cluster 9; correct its --initial-cluster or its --data-dir",
       {MemberId(2), ClusterId(8), DataId(102), Incarnation(1)}},
      {other_data_sentence(MemberId(2), MemberId(1)), {MemberId(2), ClusterId(9), DataId(55), Incarnation(1)}},
      {"member 7 is not in the member list of member 1", {MemberId(7), ClusterId(9), DataId(107), Incarnation(1)}},
      {"member 3 has been removed for good, by the log of member 1",
       {MemberId(3), ClusterId(9), DataId(103), Incarnation(1)}},
      {"member 2 calls member 5, and this is 1; unless a replacement is under way, correct the peer URLs of one of "
       "them",
       {MemberId(2), ClusterId(9), DataId(102), Incarnation(1)},
       5},
  };
  for (const RefusalCase& refused : cases) {
    World world;
    NetworkSim network(world, Prng(1, "network"), chopping);
    Member one(world, network, identity(1));
    one.listen(port_of(1));
    Peer removed = peer(3);
    removed.is_removed = true;
    one.link.set_peers({peer(2, 102), removed});
    Member caller(world, network, refused.caller);
    Peer called = peer(1);
    called.id = MemberId(refused.called);
    caller.link.set_peers({called});
    const Instant end = one.loop.now() + Duration::seconds(130);
    while (one.loop.now() < end) REQUIRE(world.step());
    CHECK(caller.reasons("no connection to a peer: refused") == std::vector<std::string>{refused.sentence});
    CHECK(one.reasons("rejected connection on peer endpoint") == std::vector<std::string>{refused.sentence});
    // A removed member is told, so that it can stop.
    const bool is_removed = refused.caller.member == removed.id;
    CHECK(caller.events == (is_removed ? std::vector<Event>{Expelled{MemberId(1)}} : std::vector<Event>()));
    CHECK(one.messages.empty());
  }
}

TEST_CASE("a member that is removed while it is connected is refused at once") {
  Pair pair;
  pair.meet();
  Peer removed = peer(2, 102);
  removed.is_removed = true;
  pair.one.link.set_peers({removed});
  pair.run(Duration::seconds(1));
  CHECK(pair.two->reasons("no connection to a peer: refused").size() == 1);
  CHECK(std::count(pair.two->events.begin(), pair.two->events.end(), Event{Expelled{MemberId(1)}}) == 1);
  pair.two->link.send({heartbeat(2, 1, 1)});
  pair.run(Duration::seconds(1));
  CHECK(pair.one.messages.empty());
}

TEST_CASE("a member that was added while this one was down is accepted once a known peer confirms it") {
  Pair pair;
  pair.meet();
  Member third(pair.world, pair.network, identity(3));
  third.listen(port_of(3));
  pair.two->link.set_peers({peer(1, 101), peer(3, 103)});
  third.link.set_peers({peer(1, 101), peer(2, 102)});
  pair.run(Duration::seconds(3));
  CHECK(pair.one.link.is_connected(MemberId(3)));
  CHECK(third.link.is_connected(MemberId(1)));
  CHECK(pair.one.reasons("rejected connection on peer endpoint").size() == 1);

  // This member's own replica overrides the answer.
  Peer removed = peer(3, 103);
  removed.is_removed = true;
  pair.one.link.set_peers({peer(2, 102), removed});
  pair.run(Duration::seconds(3));
  CHECK_FALSE(pair.one.link.is_connected(MemberId(3)));
  CHECK_FALSE(third.link.is_connected(MemberId(1)));
}

TEST_CASE("a member that was added while this one was down introduces itself if no known peer is left") {
  Pair pair;
  pair.meet();
  pair.two.reset();
  Member third(pair.world, pair.network, identity(3));
  third.listen(port_of(3));
  third.link.set_peers({peer(1, 101), peer(3, 103)});
  pair.run(Duration::seconds(3));
  CHECK(pair.one.link.is_connected(MemberId(3)));
  CHECK(third.link.is_connected(MemberId(1)));
}

TEST_CASE("a member of the cluster that was left by --force-new-cluster cannot introduce itself") {
  Pair pair;
  Peer removed = peer(2, 102);
  removed.is_removed = true;
  pair.one.link.set_peers({peer(1, 101), removed});
  Member third(pair.world, pair.network, identity(3));
  third.listen(port_of(3));
  third.link.set_peers({peer(1, 101), peer(2, 102), peer(3, 103)});
  pair.run(Duration::seconds(3));
  CHECK_FALSE(third.link.is_connected(MemberId(1)));
  CHECK(pair.one.link.counts().connections == 0);
}

TEST_CASE("a lone member calls the cluster that has replaced its id only if its log is empty") {
  bool is_restored = false;
  SUBCASE("with an empty log") {}
  SUBCASE("restored") { is_restored = true; }
  Pair pair;
  pair.two.reset();
  if (is_restored) pair.one.link.set_peers({peer(1, 101)});
  Peer removed = peer(1, 101);
  removed.is_removed = true;
  Peer successor = peer(4, 104);
  successor.urls = removed.urls;
  Member third(pair.world, pair.network, identity(3));
  third.listen(port_of(3));
  third.link.set_peers({removed, peer(3, 103), successor});
  pair.run(Duration::seconds(3));
  CHECK(pair.one.link.introduction().has_value());
  CHECK(std::ranges::count(pair.one.events, Event{Expelled{MemberId(3)}}) == (is_restored ? 0 : 1));
}

TEST_CASE("a lone member gets the roster and the token of another cluster, and both sides log the mismatch") {
  Pair pair;
  pair.two.reset();
  pair.one.link.set_peers({peer(1, 101)});
  Member caller(pair.world, pair.network, {MemberId(2), ClusterId(8), DataId(102), Incarnation(1)}, {},
                {.name = "two", .urls = {}, .token = TokenHash(7)});
  caller.link.set_peers({peer(1, 55), peer(2, 102)});
  pair.run(Duration::seconds(3));
  REQUIRE(pair.one.link.introduction().has_value());
  CHECK(pair.one.link.introduction()->roster.from.cluster == ClusterId(8));
  CHECK(pair.one.link.introduction()->token == TokenHash(7));
  CHECK(pair.one.link.channels().empty());
  CHECK(pair.one.reasons("request cluster ID mismatch").size() == 1);
  CHECK(caller.reasons("request sent was ignored by remote peer due to cluster ID mismatch").size() == 1);
}

TEST_CASE("a member that lost its data is refused on incoming and outgoing connections") {
  Pair pair;
  pair.one.link.set_peers({peer(2, 99)});
  pair.run(Duration::seconds(5));
  CHECK(pair.one.reasons("no connection to a peer: refused") ==
        std::vector<std::string>{other_data_sentence(MemberId(2), MemberId(1))});
  CHECK(pair.two->reasons("no connection to a peer: refused").size() == 1);
  CHECK(pair.one.messages.empty());
}

TEST_CASE("a second process on a copy is refused, and the run that answers keeps its connections") {
  for (const PeerIdentity& second : {identity(2, 4, 8), identity(2, 5, 8), identity(2, 6, 8), identity(2, 6, 0)}) {
    Pair pair(chopping);
    pair.begin_two(5, 7);
    pair.meet();
    Member copy(pair.world, pair.network, second);
    copy.link.set_peers({peer(1, 101)});
    pair.run(Duration::seconds(20));
    copy.link.send({heartbeat(2, 1, 1)});
    pair.two->link.send({heartbeat(2, 1, 2)});
    pair.run(Duration::seconds(1));
    CHECK(pair.one.messages == std::vector<Envelope>{heartbeat(2, 1, 2)});
    CHECK(pair.two->link.counts().connections == 2);
    CHECK(copy.link.counts().connections == 0);
    CHECK(pair.one.reasons("rejected connection on peer endpoint").size() == 1);
    CHECK(copy.reasons("no connection to a peer: refused").size() == 1);
  }
}

TEST_CASE("a copy that was admitted while the member was down gives way to it") {
  Pair pair;
  pair.meet();
  pair.two.reset();
  Member copy(pair.world, pair.network, identity(2, 9, 8));
  copy.link.set_peers({peer(1, 101)});
  pair.run(Duration::seconds(1));
  pair.begin_two(2, 7);
  pair.run(Duration::seconds(3));
  CHECK(pair.two->link.is_connected(MemberId(1)));
  CHECK_FALSE(copy.link.is_connected(MemberId(1)));
}

TEST_CASE("the next run of a member is admitted at its first call, whatever its incarnation") {
  for (const std::uint64_t incarnation : {4, 5, 6}) {
    Pair pair;
    pair.begin_two(5, 7);
    pair.meet();
    pair.begin_two(incarnation, 8);
    pair.run(Duration::milliseconds(5));
    CHECK(pair.two->link.is_connected(MemberId(1)));
    CHECK(pair.one.reasons("rejected connection on peer endpoint").empty());
  }
}

/// A connection to the peer port from a process that is not a peer.
struct UnknownCaller final : port::ConnectionUser {
  UnknownCaller(NetworkSim& network, int port, std::string says)
      : UnknownCaller(network.connect(port), std::move(says)) {}
  UnknownCaller(std::unique_ptr<port::Connection> opened, std::string says) : connection(std::move(opened)) {
    connection->set_user(*this);
    if (!says.empty()) connection->write(std::move(says));
  }
  void on_bytes(BytesView bytes) override { heard.append(bytes); }
  void on_drained() override {}
  void on_closed() override { is_closed = true; }
  std::string heard;
  bool is_closed = false;
  std::unique_ptr<port::Connection> connection;
};

/// The first frame of a member of 0.9, and the ping or pong behind it, which lacks the memory limit.
std::string greeting_of_0_9(FrameKind kind, std::string first, FrameKind ping) {
  std::string frames;
  append_frame(frames, kind, first);
  const std::string whole = encode(Ping{.run_id = RunId(7)});
  append_frame(frames, ping, whole.substr(0, whole.size() - 1));
  return frames;
}

TEST_CASE("a caller that is too old is told what to do, and none of its messages passes") {
  const std::string hello = encode(Hello{identity(2), MemberId(1), Lane::urgent});
  for (const bool pings_first : {true, false}) {
    Pair pair;
    pair.two.reset();
    pair.one.link.set_peers({peer(2, 102)});
    Rope says;
    if (pings_first) says.tail() = greeting_of_0_9(FrameKind::hello, hello, FrameKind::ping);
    if (!pings_first) append_frame(says.tail(), FrameKind::hello, hello);
    append_message(says, heartbeat(2, 1, 1));
    const UnknownCaller caller(pair.network, port_of(1), std::move(says).join());
    pair.run(Duration::seconds(1));
    CHECK(pair.one.messages.empty());
    CHECK(caller.is_closed);
    CHECK((caller.heard.contains("first run 0.10 on all members")) == pings_first);
  }
}

TEST_CASE("a called member that is too old gets no message, and is logged once") {
  struct TooOld final : port::Acceptor {
    void on_accepted(std::unique_ptr<port::Connection> connection) override {
      calls.emplace_back(std::move(connection),
                         greeting_of_0_9(FrameKind::welcome, encode(Welcome{identity(2)}), FrameKind::pong));
    }
    std::deque<UnknownCaller> calls;
  };
  Pair pair;
  pair.two.reset();
  TooOld too_old_member;
  const auto listener = pair.network.listen("127.0.0.1", port_of(2), too_old_member).value();
  listener->accept();
  pair.one.link.set_peers({peer(2, 102)});
  for (int i = 0; i < 1'000; ++i) {
    pair.one.link.send({heartbeat(1, 2, 1)});
    pair.run(Duration::milliseconds(10));
  }
  CHECK(pair.one.link.counts().messages_sent == 0);
  CHECK(pair.one.events.empty());
  CHECK(pair.one.lines.size() == 1);
  CHECK(pair.one.reasons("no connection to a peer: refused") == std::vector{too_old(MemberId(2)).sentence});
}

TEST_CASE("invalid bytes, clients and forged hellos are refused, and logged once a minute") {
  Pair pair;
  pair.meet();
  std::string lie;
  append_frame(lie, FrameKind::hello, std::string(2'000, 'x'));
  std::string hello;
  append_frame(hello, FrameKind::hello,
               encode(Hello{{MemberId(2), ClusterId(9), DataId(102), Incarnation(1)}, MemberId(1), Lane::bulk}));
  append_frame(hello, FrameKind::ping, encode(Ping()));
  std::string long_message(frame_header_bytes, '\0');
  long_message[3] = '\x7f';
  std::string invalid_message;
  append_frame(invalid_message, FrameKind::message, "no message");
  const std::vector<std::string> says = {
      "GET /version HTTP/1.1\r\nHost: x\r\n\r\n",
      "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
      std::string("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", 11) + std::string(500, '\x01'),
      std::string(100'000, '\0'),
      lie,
      hello + long_message,
      hello + invalid_message,
      "",
  };
  std::uint64_t made = 0;
  const std::size_t lines_before = pair.one.lines.size();
  for (int second = 0; second < 180; ++second) {
    std::vector<std::unique_ptr<UnknownCaller>> callers;
    for (const std::string& words : says)
      callers.push_back(std::make_unique<UnknownCaller>(pair.network, port_of(1), words));
    for (std::uint64_t invented = 0; invented < 3; ++invented) {
      std::string other;
      append_frame(other, FrameKind::hello,
                   encode(Hello{{MemberId(1'000 + ++made), ClusterId(1'000 + made), DataId(1), Incarnation(1)},
                                MemberId(1),
                                Lane::urgent}));
      callers.push_back(std::make_unique<UnknownCaller>(pair.network, port_of(1), other));
    }
    pair.run(Duration::seconds(1));
    CHECK(pair.one.link.counts().sent_bytes < 10'000'000);
    for (const auto& caller : callers) {
      if (caller->heard.empty()) continue;
      CHECK(caller->is_closed);
    }
  }
  // The impersonated peer reconnects each time. Refusals of unknown callers are logged once a minute.
  std::uint64_t rejected = pair.one.reasons("rejected connection on peer endpoint").size();
  CHECK(rejected >= 3);
  CHECK(rejected <= 4);
  // Two kinds of refusal also get a line in etcd's words.
  const std::size_t mismatches = pair.one.reasons("request cluster ID mismatch").size() +
                                 pair.one.reasons("ignored streaming request; ID mismatch").size();
  CHECK(pair.one.lines.size() - lines_before == rejected + mismatches);
  CHECK(pair.one.link.is_connected(MemberId(2)));
  pair.two->link.send({heartbeat(2, 1, 5)});
  pair.run(Duration::milliseconds(100));
  CHECK(pair.one.messages == std::vector<Envelope>{heartbeat(2, 1, 5)});
}

TEST_CASE("connections without a hello are limited in number and closed after a timeout") {
  Pair pair;
  pair.one.link.set_peers({peer(2, 102)});
  std::vector<std::unique_ptr<UnknownCaller>> callers;
  for (int i = 0; i < 100; ++i) callers.push_back(std::make_unique<UnknownCaller>(pair.network, port_of(1), ""));
  pair.run(Duration::milliseconds(100));
  const auto closed = [&] {
    return std::count_if(callers.begin(), callers.end(), [](const auto& caller) { return caller->is_closed; });
  };
  CHECK(closed() >= 68);
  CHECK(closed() <= 70);
  pair.run(Duration::seconds(6));
  CHECK(closed() == 100);
  CHECK(pair.two->link.is_connected(MemberId(1)));
}

}  // namespace
}  // namespace metastore::net::peer_acceptor_test
