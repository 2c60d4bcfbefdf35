// The peer link on real sockets: two members in one process, on ports that the kernel chooses.
#include <doctest/doctest.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "net/network_asio.h"
#include "net/peer/peer_link.h"

namespace metastore::net::peer_link_asio_test {
namespace {

struct Member final : port::Inbox, port::Logger {
  Member(LoopAsio& loop, std::uint64_t number, std::uint64_t incarnation = 1, const Limits& limits = {})
      : network(loop),
        id(number),
        link({MemberId(number), ClusterId(9), DataId(number), Incarnation(incarnation)}, limits, number,
             {loop, network, *this, *this}) {}
  void listen(int at = 0) {
    listener = network.listen("127.0.0.1", at, link.acceptor()).value();
    listener->accept();
    port = static_cast<ListenerAsio&>(*listener).port();
  }
  Peer as_peer() const { return {MemberId(id), {"http://127.0.0.1:" + std::to_string(port)}, DataId(id), false}; }
  void post(Event event) override {
    if (auto* message = get_if<Envelope>(&event)) {
      messages.push_back(std::move(*message));
    } else {
      events.push_back(std::move(event));
    }
  }
  void storage_failed(const port::StorageError&) override { UNREACHABLE(); }
  void log(const std::vector<LogLine>& more) override { lines.insert(lines.end(), more.begin(), more.end()); }

  NetworkAsio network;
  std::uint64_t id;
  std::vector<Envelope> messages;
  std::vector<Event> events;
  std::vector<LogLine> lines;
  PeerLink link;
  std::unique_ptr<port::Listener> listener;
  int port = 0;
};

TEST_CASE("two members exchange large and small messages over real sockets, and reconnect after a restart") {
  LoopAsio loop;
  const auto run_until = [&](const std::function<bool()>& condition) {
    while (!condition()) loop.context().run_one();
  };
  Member one(loop, 1);
  auto two = std::make_unique<Member>(loop, 2);
  one.listen();
  two->listen();
  one.link.set_peers({two->as_peer()});
  two->link.set_peers({one.as_peer()});
  run_until([&] { return one.link.is_connected(MemberId(2)) && two->link.is_connected(MemberId(1)); });

  raft::AppendRequest large{.term = Term(1)};
  for (std::uint64_t index = 1; index <= 4; ++index) {
    large.entries.push_back(
        {Term(1), LogIndex(index), raft::EntryType::normal, Bytes::copy_of(std::string(1'000'000, 'x'))});
  }
  const Envelope bulk{MemberId(1), MemberId(2), large};
  const Envelope vote{MemberId(2), MemberId(1), raft::VoteRequest{.term = Term(3)}};
  // A message sent before the bulk connection is up is dropped, so it is sent again.
  while (two->messages.empty()) {
    one.link.send({bulk});
    for (int handlers = 0; handlers < 200 && two->messages.empty(); ++handlers) loop.context().run_one();
  }
  CHECK(two->messages.front() == bulk);
  two->link.send({vote});
  run_until([&] { return !one.messages.empty(); });
  CHECK(one.messages == std::vector<Envelope>{vote});

  const int port = two->port;
  two.reset();
  run_until([&] { return one.events.size() == 2; });
  CHECK(one.events.back() == Event{PeerUnreachable{MemberId(2)}});
  two = std::make_unique<Member>(loop, 2, 2);
  two->listen(port);
  two->link.set_peers({one.as_peer()});
  run_until([&] { return one.link.is_connected(MemberId(2)) && two->link.is_connected(MemberId(1)); });
}

TEST_CASE("the log names the address of a failed connection, refused or silent") {
  using boost::asio::ip::tcp;
  LoopAsio loop;
  tcp::acceptor acceptor(loop.context());
  acceptor.open(tcp::v4());
  acceptor.bind({boost::asio::ip::address_v4::loopback(), 0});
  const std::string address = describe(acceptor.local_endpoint());
  const Peer peer{MemberId(2), {"http://" + address}, DataId(2), false};
  const auto line_of = [&](Member& member) {
    member.link.set_peers({peer});
    while (member.lines.empty()) loop.context().run_one();
    return member.lines.front();
  };
  const auto expected = [&](const std::string& error) {
    return std::vector<LogField>{{"remote-peer-id", "2"}, {"error", error}, {"remote-peer-url", "http://" + address}};
  };
  Member one(loop, 1);
  CHECK(line_of(one).fields == expected(address + ": Connection refused"));
  // With a full queue, the system drops further connections.
  acceptor.listen(0);
  tcp::socket first(loop.context());
  first.connect(acceptor.local_endpoint());
  Member other(loop, 1, 1, {.peer_hello_ms = 20});
  CHECK(line_of(other).fields == expected("no answer in time from " + address));
}

}  // namespace
}  // namespace metastore::net::peer_link_asio_test
