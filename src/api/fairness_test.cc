#include <doctest/doctest.h>

#include <algorithm>

#include "api/testing/frames.h"
#include "api/testing/test_member.h"

namespace metastore::api::fairness_test {
namespace {

using testing::FakeSocket;
using testing::FrameWriter;
using testing::TestClient;
using testing::TestMember;

constexpr std::string_view put = "/etcdserverpb.KV/Put";
constexpr std::string_view range = "/etcdserverpb.KV/Range";
constexpr std::string_view watch = "/etcdserverpb.Watch/Watch";

SessionOptions with_turn_requests(std::uint64_t turn_requests) {
  SessionOptions options;
  options.limits.turn_requests = turn_requests;
  return options;
}

TEST_CASE("many calls at once on one connection are spread over turns, and do not delay another connection") {
  TestMember member(with_turn_requests(10));
  TestClient flood(member);
  TestClient small(member);
  const auto ask = [&] {
    small.http2.call(put, Bytes::copy_of("small"), std::nullopt);
    small.socket.user->on_bytes(small.output());
  };
  ask();
  member.loop.advance(Duration::seconds(1));
  for (int i = 0; i < 25; ++i) flood.http2.call(range, Bytes::copy_of("flood"), std::nullopt);
  flood.socket.user->on_bytes(flood.output());
  CHECK(member.inbox.requests.size() == 11);
  ask();
  REQUIRE(member.inbox.requests.size() == 12);
  CHECK(member.inbox.requests[11].message.view() == "small");
  member.loop.turn();
  CHECK(!small.socket.paused);
  CHECK(member.inbox.requests.size() == 22);
  member.loop.turn();
  CHECK(member.inbox.requests.size() == 27);
  CHECK(!flood.socket.paused);
  for (std::uint64_t id = 1; id <= 27; ++id) member.answer(RequestId(id), Bytes::copy_of("answer"));
  flood.exchange();
  small.exchange();
  CHECK(flood.results.size() == 25);
  CHECK(small.results.size() == 2);
  CHECK(member.gateway.is_idle());
}

/// Clients with much to send, which have made a request before or not, beside one that sends small requests.
struct Crowd {
  explicit Crowd(bool have_asked, int count = 8) {
    send_small();
    send_small();
    for (int i = 0; i < count; ++i) {
      floods.push_back(std::make_unique<TestClient>(member));
      if (have_asked) {
        floods.back()->http2.call(range, Bytes(), std::nullopt);
        floods.back()->exchange();
      }
    }
    send_small();
    for (const auto& flood : floods) {
      for (int j = 0; j < 100; ++j) flood->http2.call(range, Bytes::copy_of(std::string(1'000, 'f')), std::nullopt);
      flood->socket.user->on_bytes(flood->output());
    }
  }

  /// A small request reaches the replica in the next turn.
  void send_small() {
    const std::size_t before = requests();
    small.http2.call(put, Bytes::copy_of("small"), std::nullopt);
    small.socket.user->on_bytes(small.output());
    member.loop.turn();
    CHECK(requests() > before);
    member.loop.settle();
  }
  void send_small_for(int milliseconds) {
    for (int ms = 0; ms < milliseconds; ++ms) {
      member.loop.advance(Duration::milliseconds(1));
      send_small();
    }
  }
  std::size_t requests() const { return member.inbox.requests.size(); }

  TestMember member;
  TestClient small{member};
  std::vector<std::unique_ptr<TestClient>> floods;
};

TEST_CASE("large requests are all read once small ones stop, and dropped if their connections end") {
  Crowd crowd(true);
  SUBCASE("they stay") {
    crowd.member.loop.advance(Duration::seconds(1));
    CHECK(crowd.requests() == 3 + 8 + 8 * 100);
  }
  SUBCASE("they end") {
    const std::size_t before = crowd.requests();
    for (const auto& flood : crowd.floods) flood->socket.user->on_closed();
    crowd.member.loop.advance(Duration::seconds(1));
    CHECK(crowd.requests() == before);
  }
}

TEST_CASE("a turn reads the bodies of many large requests") {
  TestMember member;
  std::vector<std::unique_ptr<TestClient>> writers;
  for (int i = 0; i < 8; ++i) {
    TestClient& writer = *writers.emplace_back(std::make_unique<TestClient>(member));
    writer.http2.call(range, Bytes(), std::nullopt);
    writer.exchange();
  }
  // The first window of each request is sent, and the member opens the rest.
  for (const auto& writer : writers) {
    writer->http2.call(put, Bytes::copy_of(std::string(120'000, 'w')), std::nullopt);
    writer->http2.receive(member.exchange(writer->socket, writer->output()), writer->results);
  }
  for (const auto& writer : writers) writer->socket.user->on_bytes(writer->output());
  CHECK(member.gateway.budget().bytes(Pool::requests) > 8 * 120'000);
  for (const auto& [number, connection] : member.gateway.clients()) CHECK(!connection->has_unread());
}

TEST_CASE("a connection that waits for its turn is read ahead a little, so that its end is seen") {
  Crowd crowd(true, 3);
  TestClient brief(crowd.member);
  for (int i = 0; i < 40; ++i) brief.http2.call(range, Bytes::copy_of(std::string(1'000, 'b')), std::nullopt);
  brief.socket.user->on_bytes(brief.output());
  crowd.member.loop.turn();
  CHECK(crowd.floods.back()->socket.paused);
  CHECK(!brief.socket.paused);
}

TEST_CASE("a new client is served soon although many others have more to read") {
  Crowd crowd(false, 64);
  crowd.send_small_for(20);
  TestClient late(crowd.member);
  late.http2.call(range, Bytes::copy_of("new"), std::nullopt);
  late.socket.user->on_bytes(late.output());
  const auto is_new = [](const ClientRequest& request) { return request.message.view() == "new"; };
  const auto& requests = crowd.member.inbox.requests;
  crowd.send_small_for(1);
  CHECK(std::any_of(requests.begin(), requests.end(), is_new));
}

TEST_CASE("a rejected client's connection is still read, so that its end is seen") {
  TestMember member;
  TestClient small(member);
  for (int i = 0; i < 2; ++i) {
    small.http2.call(put, Bytes(), std::nullopt);
    small.socket.user->on_bytes(small.output());
  }
  FakeSocket& invalid = member.connect();
  invalid.user->on_bytes("nonsense\r\n\r\n" + std::string(20'000, 'x'));
  member.loop.turn();
  invalid.drain();
  member.loop.turn();
  CHECK(invalid.shut_down);
  CHECK(!invalid.paused);
}

TEST_CASE("a client's small requests do not delay its own large ones") {
  TestMember member;
  TestClient client(member);
  client.http2.call(put, Bytes(), std::nullopt);
  client.exchange();
  client.http2.call(put, Bytes(), std::nullopt);
  client.socket.user->on_bytes(client.output());
  client.http2.call(put, Bytes::copy_of(std::string(30'000, 'a')), std::nullopt);
  client.socket.user->on_bytes(client.output());
  CHECK(member.inbox.requests.size() == 3);
}

TEST_CASE("a call that is canceled while it waits for its turn never reaches the replica") {
  TestMember member(with_turn_requests(2));
  FakeSocket& socket = member.connect();
  FrameWriter write;
  std::string asked = FrameWriter::opening();
  asked += write.call(1, range, "1");
  asked += write.headers(3, testing::grpc_headers(watch), false);
  asked += write.call(5, range, "3");
  asked += write.headers(7, testing::grpc_headers(watch), false);
  asked += FrameWriter::data(7, testing::prefixed("create"), false);
  asked += write.call(9, range, "5");
  asked += FrameWriter::reset(5, 8) + FrameWriter::reset(7, 8);
  socket.user->on_bytes(asked);
  member.settle();
  REQUIRE(member.inbox.requests.size() == 2);
  CHECK(member.inbox.requests[1].message.view() == "5");
  CHECK(member.inbox.stream_events == std::vector<Event>{StreamOpened{.id = RequestId(2), .takes_bundles = true}});
  socket.user->on_bytes(FrameWriter::reset(3, 8));
  CHECK(member.inbox.stream_events.back() == Event{StreamClosed{RequestId(2)}});
}

TEST_CASE("a connection that ends while its requests wait leaves nothing behind") {
  TestMember member(with_turn_requests(1));
  FakeSocket& socket = member.connect();
  FrameWriter write;
  std::string asked = FrameWriter::opening();
  for (const std::int32_t stream : {1, 3, 5, 7}) asked += write.call(stream, range, "list");
  asked += write.headers(9, testing::grpc_headers(watch), false);
  asked += FrameWriter::data(9, testing::prefixed("create"), true);
  socket.user->on_bytes(asked);
  member.close(socket);
  CHECK(member.inbox.requests.size() == 1);
  CHECK(member.inbox.stream_events == std::vector<Event>{RequestCanceled{RequestId(1)}});
  member.answer(RequestId(1), Bytes());
  TestClient other(member);
  other.http2.call(range, Bytes(), std::nullopt);
  other.exchange();
  CHECK(member.inbox.requests.size() == 2);
  member.answer(RequestId(6), Bytes());
  other.exchange();
  CHECK(other.results.size() == 1);
  CHECK(member.gateway.is_idle());
}

TEST_CASE("small replies are written first, and a turn writes large ones up to its limit") {
  SessionOptions options;
  options.limits.connection_write_bytes = 100'000;
  options.limits.range_bytes_a_step = 50'000;
  TestMember member(options);
  std::vector<std::unique_ptr<TestClient>> clients;
  for (int i = 0; i < 4; ++i) {
    clients.push_back(std::make_unique<TestClient>(member));
    clients.back()->exchange();
    clients.back()->http2.call(range, Bytes(), std::nullopt);
    clients.back()->exchange();
  }
  const auto writing = [&] {
    std::string which;
    for (const auto& client : clients) which += client->socket.writing ? 'w' : '-';
    return which;
  };
  for (std::uint64_t id = 1; id <= 3; ++id) member.answer(RequestId(id), Bytes::copy_of(std::string(300'000, 'a')));
  member.answer(RequestId(4), Bytes::copy_of("small"));
  member.loop.turn();
  CHECK(writing() == "ww-w");
  clients[0]->socket.drain();
  clients[1]->socket.drain();
  member.loop.turn();
  CHECK(writing() == "w-ww");
  member.loop.turn();
  CHECK(writing() == "wwww");
  for (const auto& client : clients) {
    client->exchange();
    CHECK(client->results.size() == 1);
  }
}

TEST_CASE("on one connection watch events overtake the rest of a large reply") {
  SessionOptions options;
  options.limits.connection_write_bytes = 50'000;
  TestMember member(options);
  FakeSocket& socket = member.connect();
  FrameWriter write;
  std::string asked =
      FrameWriter::preface() + FrameWriter::settings({{4, 10'000'000}}) + FrameWriter::window_update(0, 10'000'000);
  asked += write.call(1, range, "list");
  asked += write.headers(3, testing::grpc_headers(watch), false);
  member.exchange(socket, asked);
  member.answer(RequestId(1), Bytes::copy_of(std::string(400'000, 'a')));
  member.loop.turn();
  member.gateway.stream({{RequestId(2), 100'000, {Bytes::copy_of(std::string(100'000, 'b'))}}}, {});
  member.settle();
  testing::FrameReader read;
  std::string order;
  for (const std::string& frame : read.read(socket.take())) {
    if (frame.starts_with("DATA 1")) order += 'l';
    if (frame.starts_with("DATA 3")) order += 'w';
  }
  CHECK(read.body(1).size() == 400'005);
  CHECK(read.body(3).size() == 100'005);
  const std::size_t first = order.find('w');
  CHECK(first < 6);
  CHECK(std::count(order.begin() + static_cast<std::ptrdiff_t>(first),
                   order.begin() + static_cast<std::ptrdiff_t>(order.rfind('w')), 'l') <= 1);
}

}  // namespace
}  // namespace metastore::api::fairness_test
