#include <doctest/doctest.h>

#include <algorithm>
#include <deque>

#include "api/testing/test_member.h"
#include "core/base/scheduler.h"
#include "core/kv/message.h"

namespace metastore::api::budget_test {
namespace {

using testing::FakeSocket;
using testing::FrameWriter;
using testing::TestClient;
using testing::TestMember;

constexpr std::string_view put = "/etcdserverpb.KV/Put";
constexpr std::string_view range = "/etcdserverpb.KV/Range";
constexpr std::string_view watch = "/etcdserverpb.Watch/Watch";
constexpr std::uint64_t budget_bytes = 1'000'000;
constexpr Duration stall = Duration::seconds(3);
constexpr Duration two_looks = Duration::milliseconds(200);

Bytes filler(std::size_t bytes) { return Bytes::copy_of(std::string(bytes, 'x')); }
Bytes key() {
  return kv::build_message([](auto& out) { out.text(1, "key"); });
}

struct SmallMember : TestMember {
  SmallMember() : TestMember({.limits = {.clients_bytes_max = budget_bytes, .streams_max = 1'000}}) {}

  TestClient& client() {
    TestClient& added = *clients.emplace_back(std::make_unique<TestClient>(*this));
    added.exchange();
    return added;
  }
  /// Each is a new client that begins one large put.
  void add_large_writers(int count) {
    for (int i = 0; i < count; ++i) {
      TestClient& writer = client();
      writer.http2.call(put, filler(100'000), std::nullopt);
      writer.exchange();
    }
  }
  /// The client sends what it has. No socket takes anything.
  void send(TestClient& client) {
    client.socket.user->on_bytes(client.output());
    loop.advance(Duration::milliseconds(20));
  }
  void answer_all(std::size_t bytes) {
    for (const ClientRequest& request : std::exchange(inbox.requests, {})) answer(request.id, filler(bytes));
    loop.settle();
  }
  std::uint64_t held(Pool pool) { return gateway.budget().bytes(pool); }
  std::string logged(std::size_t field) const { return get_as<std::string>(log.lines.at(0).fields.at(field).value); }

  std::vector<std::unique_ptr<TestClient>> clients;
};

std::ptrdiff_t successes(const TestClient& client) {
  return std::ranges::count(client.results, StatusCode::ok, &CallResult::code);
}

TEST_CASE("large requests wait for room, and small calls on the same connection pass them") {
  SmallMember member;
  TestClient& client = member.client();
  for (int i = 0; i < 6; ++i) client.http2.call(put, filler(100'000), std::nullopt);
  client.exchange();
  CHECK(member.inbox.requests.size() == 1);
  client.http2.call(put, Bytes::copy_of("small"), std::nullopt);
  client.exchange();
  CHECK(member.inbox.requests.back().message.view() == "small");
  // Waiting for room is not the client's fault.
  member.loop.advance(Duration::seconds(200));
  for (int i = 0; i < 20; ++i) {
    member.answer_all(0);
    client.exchange();
    CHECK(member.held(Pool::reserved) <= budget_bytes / 4 + 100'000);
  }
  CHECK(successes(client) == 7);
  CHECK(member.log.lines.empty());
}

TEST_CASE("a large write whose response waits for memory holds up no other large write") {
  SmallMember member;
  member.add_large_writers(2);
  REQUIRE(member.inbox.requests.size() == 1);
  member.facts.executed = RequestId(1);
  member.loop.advance(two_looks);
  CHECK(member.inbox.requests.size() == 2);
}

TEST_CASE("many slow readers have their share before the replica must stop the answers of all clients") {
  const Limits limits;
  MemoryBudget budget(limits);
  {
    Account lone(budget, 1, "");
    lone.add(Pool::answers, budget.bytes_max(Pool::answers) / 2 - 1);
    CHECK(lone.has_room(Pool::answers));
  }
  std::deque<Account> readers;
  for (std::uint64_t number = 1; number <= 40; ++number) readers.emplace_back(budget, number, "");
  for (int round = 0; round < 10; ++round) {
    for (Account& reader : readers) {
      if (reader.has_room(Pool::answers)) reader.add(Pool::answers, 1'400'000);
    }
  }
  Memory memory(limits);
  memory.charge(Use::answers, budget.bytes(Pool::answers));
  CHECK(Scheduler(limits, memory).has_credit(41));
  CHECK(Account(budget, 41, "").has_room(Pool::answers));
}

TEST_CASE("a large body by HTTP/1.1 is not read until it has room, which a stalled request loses") {
  SmallMember member;
  const std::string head = "POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Length: 300000\r\n\r\n";
  FakeSocket& stalled = member.connect();
  member.exchange(stalled, head);
  member.loop.advance(stall * 2);
  FakeSocket& waiting = member.connect();
  CHECK(!stalled.paused);
  member.exchange(waiting, head);
  CHECK(waiting.paused);
  member.loop.advance(two_looks);
  CHECK(stalled.destroyed);
  REQUIRE(!waiting.paused);
  member.exchange(waiting, "{}" + std::string(299'998, ' '));
  CHECK(member.inbox.requests.size() == 1);
  CHECK(member.held(Pool::reserved) == 0);
}

TEST_CASE("the replica is told what answers hold, and when a connection has its share") {
  SmallMember member;
  TestClient& client = member.client();
  for (int i = 0; i < 2; ++i) client.http2.call(range, key(), std::nullopt);
  client.exchange();
  member.answer(RequestId(1), filler(300'000));
  member.loop.settle();
  CHECK(member.facts.charged.charged(Use::answers) >= 300'000);
  CHECK(member.inbox.stream_events.empty());
  member.answer(RequestId(2), filler(300'000));
  client.exchange();
  CHECK(successes(client) == 2);
  CHECK(member.inbox.stream_events == std::vector<Event>{ConnectionFull{1, true}, ConnectionFull{1, false}});
  CHECK(member.facts.charged.charged(Use::answers) <= budget_bytes / 16);
}

TEST_CASE("a call that ends within a message is reset, and gets no trailers") {
  for (const auto& [error, reset] :
       {std::pair(ErrorCode::deadline_exceeded, "CANCEL"), std::pair(ErrorCode::compacted, "INTERNAL_ERROR")}) {
    SmallMember member;
    TestClient& client = member.client();
    client.http2.call(range, key(), std::nullopt);
    client.exchange();
    member.gateway.stream({{RequestId(1), 2'000, {filler(1'000)}}}, {{RequestId(1), error}});
    client.exchange();
    CHECK(client.results.at(0).text == std::string("stream closed: ") + reset);
  }
}

TEST_CASE("a watch returns its credit once that is worth a turn of the replica") {
  SmallMember member;
  TestClient& client = member.client();
  client.http2.open(watch, std::nullopt);
  client.exchange();
  const auto credit_after = [&](std::size_t bytes) {
    member.inbox.stream_events.clear();
    member.gateway.stream({{RequestId(1), bytes, {filler(bytes)}}}, {});
    client.exchange();
    return member.inbox.stream_events;
  };
  CHECK(credit_after(32'767).empty());
  CHECK(credit_after(1) == std::vector<Event>{StreamDrained{RequestId(1), 32'768}});
  CHECK(credit_after(1).empty());
}

TEST_CASE("an event for many watchers counts once") {
  SmallMember member;
  std::vector<Chunk> chunks;
  const Bytes event = filler(500'000);
  for (std::uint64_t id = 1; id <= 50; ++id) {
    TestClient& client = member.client();
    client.http2.open(watch, std::nullopt);
    client.exchange();
    chunks.push_back({RequestId(id), event.size(), {event}});
  }
  member.gateway.stream(std::move(chunks), {});
  CHECK(member.held(Pool::answers) < 510'000);
  for (const auto& client : member.clients) {
    client->exchange();
    CHECK(client->http2.take_received().size() == 1);
  }
  CHECK(member.held(Pool::answers) == 0);
}

TEST_CASE("a stalled connection whose memory is needed is closed, and named in the log") {
  SmallMember member;
  TestClient& watcher = member.client();
  watcher.http2.open(watch, std::nullopt);
  watcher.exchange();
  FakeSocket& stalled = member.connect();
  FrameWriter write;
  member.exchange(stalled, FrameWriter::preface() + FrameWriter::settings({{4, 0}}) + write.call(1, put, "a"));
  member.answer_all(budget_bytes);
  member.gateway.stream({{RequestId(1), 1'000, {filler(1'000)}}}, {});
  watcher.exchange();
  CHECK(watcher.http2.take_received().size() == 1);
  // Neither a ping nor a trickle is progress.
  member.loop.advance(stall - two_looks);
  member.exchange(stalled, FrameWriter::ping() + FrameWriter::window_update(1, 100));
  CHECK(!stalled.destroyed);
  member.loop.advance(two_looks * 2);
  CHECK(stalled.destroyed);
  CHECK(member.logged(0) == "clients_bytes_max");
  CHECK(member.logged(1) == "127.0.0.1:1");
  CHECK(member.logged(2).starts_with("closed: stalled for 3"));
}

TEST_CASE("a stream that stalls on a busy connection is reset when its memory is needed, and the others go on") {
  SmallMember member;
  FakeSocket& socket = member.connect();
  FrameWriter write;
  std::string asked = FrameWriter::preface() + FrameWriter::settings({{4, 0}}) + FrameWriter::window_update(0, 1 << 30);
  for (const std::int32_t stream : {1, 3}) asked += write.call(stream, put, "a");
  testing::FrameReader read;
  read.read(member.exchange(socket, asked));
  member.answer_all(budget_bytes * 3 / 4);
  std::vector<std::string> resets;
  for (int i = 0; i < 5; ++i) {
    for (const std::string& frame : read.read(member.exchange(socket, FrameWriter::window_update(3, 50'000)))) {
      if (frame.starts_with("RST_STREAM")) resets.push_back(frame);
    }
    member.loop.advance(Duration::seconds(1));
  }
  CHECK(resets == std::vector<std::string>{"RST_STREAM 1 code=2"});
  CHECK(!socket.destroyed);
  CHECK(member.held(Pool::answers) < budget_bytes);
}

TEST_CASE("while the engine is behind, large requests wait and small ones do not") {
  SmallMember member;
  TestClient& client = member.client();
  client.http2.call(put, filler(400'000), std::nullopt);
  client.http2.call(put, filler(300'000), std::nullopt);
  client.exchange();
  member.facts.engine_behind = true;
  member.answer_all(0);
  client.http2.call(put, filler(10), std::nullopt);
  client.exchange();
  member.loop.advance(Duration::seconds(1));
  CHECK(member.inbox.requests.size() == 1);
  member.facts.engine_behind = false;
  member.loop.advance(Duration::milliseconds(10));
  client.exchange();
  CHECK(member.inbox.requests.size() == 2);
}

TEST_CASE("a slow reader is not closed, although it holds more than the budget") {
  SmallMember member;
  FakeSocket& slow = member.connect();
  FrameWriter write;
  member.exchange(slow, FrameWriter::preface() + FrameWriter::settings({{4, 0}}) + write.call(1, put, "a"));
  member.answer_all(budget_bytes * 3 / 2);
  for (int i = 0; i < 30; ++i) {
    member.exchange(slow, FrameWriter::window_update(1, 10'000) + FrameWriter::window_update(0, 10'000));
    member.loop.advance(stall - two_looks);
    REQUIRE(!slow.destroyed);
  }
}

TEST_CASE("when memory runs out, the largest holder is closed at once, and connections are refused") {
  SmallMember member;
  member.facts.limits.memory_bytes_max = memory_bytes_min;
  for (int i = 0; i < 2; ++i) {
    TestClient& client = member.client();
    client.http2.call(put, Bytes(), std::nullopt);
    member.send(client);
  }
  member.answer(RequestId(1), filler(budget_bytes * 2));
  member.answer(RequestId(2), filler(budget_bytes * 9));
  member.loop.settle();
  CHECK(member.clients.back()->socket.destroyed);
  CHECK(!member.clients.front()->socket.destroyed);
  CHECK(member.logged(0) == "memory_bytes_max");
  for (int i = 0; i < 900 && member.log.lines.size() == 1; ++i) member.connect();
  CHECK(member.exchange(*member.sockets.back(), "GET /version HTTP/1.0\r\n\r\n").starts_with("HTTP/1.1 503"));
}

TEST_CASE("one turn closes as many holders as exceed the memory") {
  SmallMember member;
  for (int i = 0; i < 40; ++i) {
    TestClient& client = member.client();
    client.http2.call(put, Bytes(), std::nullopt);
    member.send(client);
  }
  member.answer_all(budget_bytes);
  member.facts.limits.memory_bytes_max = memory_bytes_min;
  member.gateway.run_soon();
  member.loop.turn();
  CHECK(member.log.lines.size() > 25);
  member.loop.settle();
  CHECK(!member.clients.front()->socket.destroyed);
}

TEST_CASE("the queue of a socket counts, bounds its writes, and is dropped with a stalled client") {
  SmallMember member;
  TestClient& client = member.client();
  client.http2.call(put, Bytes(), std::nullopt);
  client.exchange();
  client.socket.unsent_bytes = budget_bytes;
  const int writes = client.socket.writes;
  member.answer(RequestId(1), filler(60'000));
  member.settle();
  CHECK(client.socket.writes == writes + 1);
  CHECK(member.held(Pool::answers) > budget_bytes);
  SUBCASE("the client reads") {
    client.socket.unsent_bytes = 0;
    member.loop.advance(two_looks);
    client.exchange();
    CHECK(successes(client) == 1);
  }
  SUBCASE("it stalls") {
    for (int look = 0; look < 2; ++look) member.loop.advance(stall + two_looks);
    CHECK(client.socket.destroyed);
    CHECK(client.socket.discards);
  }
  CHECK(member.held(Pool::answers) == 0);
  CHECK(member.gateway.budget().socket_bytes() == 0);
}

TEST_CASE("with a full pool, a write waits for no acknowledgement while the sockets hold little") {
  SmallMember member;
  FrameWriter write;
  const std::string asked = FrameWriter::preface() + FrameWriter::settings({{4, 1 << 30}}) +
                            FrameWriter::window_update(0, 1 << 30) + write.call(1, put, "a");
  const auto is_served_with = [&](std::uint64_t unacknowledged_bytes) {
    FakeSocket& socket = member.connect();
    member.exchange(socket, asked);
    socket.unsent_bytes = unacknowledged_bytes;
    member.answer_all(budget_bytes);
    member.settle();
    return member.held(Pool::answers) < budget_bytes;
  };
  CHECK(is_served_with(25'000));
  CHECK(!is_served_with(25'000));
}

TEST_CASE("the newest connections are closed when the store has grown into their memory") {
  SmallMember member;
  member.facts.limits.memory_bytes_max = 64 << 20;
  for (int i = 0; i < 1'200; ++i) member.connect();
  member.settle();
  Memory& memory = member.facts.charged;
  memory.charge(Use::store, memory.kept_max());
  REQUIRE(memory.excess_of_clients() > 0);
  member.gateway.run_soon();
  member.settle();
  CHECK(memory.excess_of_clients() == 0);
  CHECK(member.sockets.back()->destroyed);
  CHECK(!member.sockets[600]->destroyed);
}

TEST_CASE("a crowd of large requests gets a status before its first parts overflow, and no connection is closed") {
  SmallMember member;
  member.add_large_writers(400);
  CHECK(member.held(Pool::requests) < 2 * budget_bytes);
  CHECK(member.clients.back()->results.at(0).code == StatusCode::unavailable);
  CHECK(std::ranges::none_of(member.clients, [](const auto& client) { return client->socket.destroyed; }));
  const std::size_t served = member.inbox.requests.size();
  TestClient& small = member.client();
  small.http2.call(put, Bytes(), std::nullopt);
  member.send(small);
  CHECK(member.inbox.requests.size() == served + 1);
}

TEST_CASE("the replica is told when a list is canceled") {
  SmallMember member;
  TestClient& client = member.client();
  client.http2.call(put, Bytes(), std::nullopt);
  client.http2.call(range, key(), std::nullopt);
  client.exchange();
  client.socket.user->on_closed();
  CHECK(member.inbox.stream_events == std::vector<Event>{RequestCanceled{RequestId(2)}});
}

TEST_CASE("past the limits new calls are refused with a status, and a small client is still served") {
  SmallMember member;
  TestClient& crowd = member.client();
  for (int i = 0; i < 1'001; ++i) crowd.http2.open(watch, std::nullopt);
  crowd.exchange();
  REQUIRE(crowd.results.size() == 1);
  CHECK(crowd.results[0].text == "metastore: too many open calls (--limits=streams_max)");
  CHECK(member.held(Pool::requests) < budget_bytes / 8);
  for (int i = 0; i < 10; ++i) {
    for (int j = 0; j < 100; ++j) crowd.http2.call(put, Bytes(), std::nullopt);
    crowd.exchange();
  }
  const std::size_t served = member.inbox.requests.size();
  CHECK(served == 500);
  CHECK(crowd.results.back().code == StatusCode::unavailable);
  CHECK(crowd.results.back().text == "metastore: too many open calls (--limits=clients_bytes_max)");
  TestClient& small = member.client();
  small.http2.call(put, Bytes(), std::nullopt);
  member.send(small);
  CHECK(member.inbox.requests.size() == served + 1);
  CHECK(crowd.http2.usable());
}

TEST_CASE("while the replica has many requests, a connection that sends much is not read") {
  SmallMember member;
  TestClient& client = member.client();
  for (int i = 0; i < 60; ++i) {
    client.http2.call(put, filler(20'000), std::nullopt);
    if (client.socket.paused) break;
    member.send(client);
  }
  CHECK(member.inbox.requests.size() == 26);
  CHECK(client.socket.paused);
  for (int i = 0; i < 2; ++i) {
    member.answer_all(0);
    client.exchange();
  }
  CHECK(successes(client) == 31);
}

TEST_CASE("a connection that sends much is read all the same while its answers wait for a window") {
  SmallMember member;
  TestClient& writer = member.client();
  for (int i = 0; i < 26; ++i) {
    writer.http2.call(put, filler(20'000), std::nullopt);
    member.send(writer);
  }
  member.inbox.requests.clear();
  FakeSocket& socket = member.connect();
  FrameWriter write;
  member.exchange(socket, FrameWriter::preface() + FrameWriter::settings({{4, 1'000}}) + write.call(1, range, "a"));
  member.exchange(socket, write.call(3, put, std::string(10'000, 'x')));
  REQUIRE(member.inbox.requests.size() == 1);
  // The requests of the writer may need the memory of this answer.
  member.answer_all(50'000);
  member.settle();
  member.exchange(socket, FrameWriter::window_update(1, 50'000));
  CHECK(member.held(Pool::answers) < 1'000);
}

TEST_CASE("probes are answered at the limit of connections, and make room for each other") {
  TestMember member({.limits = {.connections_max = 1, .probe_connections_max = 2}});
  member.connect();
  FakeSocket& oldest = member.connect_to(member.gateway.pages());
  FakeSocket& second = member.connect_to(member.gateway.pages());
  FakeSocket& third = member.connect_to(member.gateway.pages());
  CHECK(member.exchange(third, "GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n").starts_with("HTTP/1.1 200"));
  CHECK(oldest.destroyed);
  CHECK(!second.destroyed);
}

}  // namespace
}  // namespace metastore::api::budget_test
