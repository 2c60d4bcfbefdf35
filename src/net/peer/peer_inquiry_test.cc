#include "net/peer/peer_inquiry.h"

#include <doctest/doctest.h>

#include <functional>
#include <utility>

#include "core/replica/stored/members.h"
#include "net/peer/peer_frame.h"
#include "net/peer/peer_link.h"
#include "sim/world/loop_sim.h"
#include "sim/world/network_sim.h"
#include "sim/world/world.h"

namespace metastore::net::peer_inquiry_test {
namespace {

constexpr sim::NetworkFaults chopping = {
    Duration::microseconds(50), Duration::milliseconds(3), 700, 0, Duration(), 65'536};

std::string url(std::uint64_t member) { return "http://127.0.0.1:" + std::to_string(2'380 + member); }

Peer peer(std::uint64_t member, std::uint64_t data_id) {
  Peer made{.id = MemberId(member), .urls = {url(member)}};
  made.data_id = DataId(data_id);
  return made;
}

struct Done final : port::Task {
  void run() override { ++times; }
  int times = 0;
};

TEST_CASE("the call of an etcd member names its cluster and the member that it calls") {
  const std::string call =
      "GET /raft/stream/message/2a HTTP/1.1\r\nHost: a\r\nX-Etcd-Cluster-Id: 9f\r\nX-Raft-To: 1b\r\n\r\n";
  const Roster roster{{.cluster = ClusterId(0x9f)}, {{MemberId(0x1b), {}, DataId::under_etcd()}}};
  CHECK(decode_etcd_call(call) == roster);
  for (std::size_t size = 0; size < call.size() - 2; ++size) CHECK_FALSE(decode_etcd_call(call.substr(0, size)));
}

/// A member that answers inquiries, in a simulated world.
struct Asked final : port::Inbox, port::Logger {
  Asked() : link({MemberId(1), ClusterId(9), DataId(101), Incarnation(1)}, {}, 1, {loop, network, *this, *this}) {
    listener = network.listen("127.0.0.1", 2'381, link.acceptor()).value();
    listener->accept();
  }
  void post(Event event) override { CHECK_FALSE(holds_alternative<Envelope>(event)); }
  void storage_failed(const port::StorageError&) override {}
  void log(const std::vector<LogLine>& more) override { lines += more.size(); }

  std::optional<Roster> ask(PeerInquiry::Subject subject) {
    Done done;
    PeerInquiry inquiry(loop, network, std::move(subject), done);
    while (done.times == 0) REQUIRE(world.step());
    CHECK(done.times == 1);
    return inquiry.roster();
  }

  sim::World world;
  sim::NetworkSim network{world, Prng(1, "network"), chopping};
  sim::LoopSim loop{world, Prng(1, "member")};
  std::size_t lines = 0;
  PeerLink link;
  std::unique_ptr<port::Listener> listener;
};

TEST_CASE("an inquiry is answered with the members, without removed ones") {
  Asked asked;
  Peer removed = peer(3, 7);
  removed.is_removed = true;
  asked.link.set_peers({peer(2, 102), removed});
  // The second URL refuses connections.
  const auto roster = asked.ask({.urls = {url(1), url(2)}, .wanted = {url(2)}, .patience = Duration::seconds(10)});
  REQUIRE(roster.has_value());
  CHECK(roster->from == PeerIdentity{MemberId(1), ClusterId(9), DataId(101), Incarnation(1)});
  CHECK(roster->peers == std::vector<Peer>{peer(2, 102), peer(1, 101)});
}

TEST_CASE("an answer without members counts as no answer") {
  Asked asked;
  CHECK(!asked.ask({.urls = {url(1)}, .wanted = {url(2)}, .patience = Duration::seconds(1)}).has_value());
}

TEST_CASE("an inquiry repeats until the wanted member is in the answer, or until its timeout") {
  Asked asked;
  asked.link.set_peers({peer(2, 102)});
  struct Addition final : port::Task {
    explicit Addition(PeerLink& changed) : link(changed) {}
    void run() override { link.set_peers({peer(2, 102), peer(3, 0)}); }
    PeerLink& link;
  } addition(asked.link);
  PeerInquiry::Subject subject{.urls = {url(1)}, .wanted = {url(3)}, .patience = Duration::seconds(2)};
  const auto former = asked.ask(subject);
  REQUIRE(former.has_value());
  CHECK(former->peers.size() == 2);
  CHECK(asked.loop.now() >= Instant::from_nanoseconds(2'000'000'000));

  asked.world.after(Duration::seconds(1), addition);
  CHECK(asked.ask(subject)->peers.size() == 3);
}

TEST_CASE("a peer that lists the wanted member as started is asked again, and no other peer overrules it") {
  Asked asked;
  asked.link.set_peers({peer(3, 103)});
  PeerLink second({MemberId(2), ClusterId(9), DataId(102), Incarnation(1)}, {}, 1,
                  {asked.loop, asked.network, asked, asked});
  const auto listener = asked.network.listen("127.0.0.1", 2'382, second.acceptor()).value();
  const Peer successor{.id = MemberId(4), .urls = {url(3)}};
  second.set_peers({successor});
  struct Later final : port::Task {
    explicit Later(std::function<void()> action) : act(std::move(action)) {}
    void run() override { act(); }
    std::function<void()> act;
  } accept([&] { listener->accept(); }), replace([&] { asked.link.set_peers({successor}); });
  const PeerInquiry::Subject subject{
      .urls = {url(1), url(2)}, .wanted = {url(3)}, .patience = Duration::seconds(20), .doubt = Duration::seconds(2)};
  asked.world.after(Duration::seconds(1), accept);
  const Instant began = asked.loop.now();
  CHECK(asked.ask(subject)->peers.front() == peer(3, 103));
  CHECK(asked.loop.now() < began + Duration::seconds(3));

  asked.world.after(Duration::seconds(1), replace);
  CHECK(asked.ask({.urls = {url(1)}, .wanted = {url(3)}, .patience = subject.patience, .doubt = subject.doubt})
            ->peers.front() == successor);
}

TEST_CASE("an answer of another cluster counts only if the wanted cluster gives none") {
  Asked asked;
  struct Other final : port::Inbox, port::Logger {
    void post(Event) override {}
    void storage_failed(const port::StorageError&) override {}
    void log(const std::vector<LogLine>&) override {}
  } other;
  PeerLink second({MemberId(2), ClusterId(8), DataId(102), Incarnation(1)}, {}, 1,
                  {asked.loop, asked.network, other, other});
  const auto listener = asked.network.listen("127.0.0.1", 2'382, second.acceptor()).value();
  listener->accept();
  asked.link.set_peers({peer(1, 101)});
  second.set_peers({peer(2, 102)});
  PeerInquiry::Subject subject{
      .urls = {url(1), url(2)}, .wanted = {}, .patience = Duration::seconds(3), .asks_again = false};
  for (const std::uint64_t cluster : {8, 9, 8, 9}) {
    subject.cluster = ClusterId(cluster);
    CHECK(asked.ask(subject)->from.cluster == subject.cluster);
  }
  subject.cluster = ClusterId(7);
  CHECK(asked.ask(subject).has_value());
}

TEST_CASE("without any listener an inquiry ends at once, or at its timeout if it asks again") {
  Asked asked;
  const Instant began = asked.loop.now();
  PeerInquiry::Subject subject{.urls = {url(7)}, .wanted = {}, .patience = Duration::seconds(3), .asks_again = false};
  CHECK_FALSE(asked.ask(subject).has_value());
  CHECK(asked.loop.now() < began + Duration::seconds(1));
  subject.asks_again = true;
  CHECK_FALSE(asked.ask(subject).has_value());
  CHECK(asked.loop.now() >= began + Duration::seconds(3));
  subject.urls = {"https://h:1"};
  CHECK_FALSE(asked.ask(subject).has_value());
}

TEST_CASE("etcd's page of members answers an inquiry, although etcd closes no connection") {
  struct Etcd final : port::Acceptor, port::ConnectionUser {
    void on_accepted(std::unique_ptr<port::Connection> accepted) override {
      connections.emplace_back(std::move(accepted))->set_user(*this);
      connections.back()->write(page);
    }
    void on_bytes(BytesView) override {}
    void on_drained() override {}
    void on_closed() override {}
    std::string page;
    std::vector<std::unique_ptr<port::Connection>> connections;
  };
  Asked asked;
  Etcd etcd;
  const auto listener = asked.network.listen("127.0.0.1", 2'382, etcd).value();
  listener->accept();
  const std::string rest =
      "\r\nX-Etcd-Cluster-Id: 1f\r\n\r\n"
      R"([{"id":2,"peerURLs":["http://127.0.0.1:2382"],"clientURLs":["http://c"]},)"
      R"({"id":3,"peerURLs":["http://127.0.0.1:2383"]}])"
      "\n";
  const PeerInquiry::Subject subject{.urls = {url(2)}, .patience = Duration::seconds(3), .asks_etcd = true};
  etcd.page = "HTTP/1.0 200 OK" + rest;
  CHECK(asked.ask(subject) ==
        Roster{{.cluster = ClusterId(0x1f)}, {peer(2, DataId::under_etcd().value()), peer(3, 0)}});
  etcd.page = "HTTP/1.0 500 Internal Server Error" + rest;
  CHECK_FALSE(asked.ask(subject).has_value());
}

TEST_CASE("a roster survives encoding and decoding; other bytes are refused") {
  const Roster roster{{MemberId(1), ClusterId(9), DataId(101), Incarnation(1)}, {peer(2, 102), peer(3, 0)}};
  const std::string bytes = encode(roster);
  CHECK(decode_roster(bytes) == roster);
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    const auto shorter = decode_roster(BytesView(bytes).substr(0, size));
    CHECK((!shorter.has_value() || shorter->peers.size() < 2));
  }
  CHECK_FALSE(decode_roster(bytes + "x").has_value());
  CHECK(is_inquiry(encode_inquiry()));
  CHECK_FALSE(is_inquiry(encode_inquiry() + "x"));
}

}  // namespace
}  // namespace metastore::net::peer_inquiry_test
