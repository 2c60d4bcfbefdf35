#include <doctest/doctest.h>

#include <algorithm>

#include "api/testing/test_member.h"
#include "core/base/limit_line.h"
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
  /// A client whose streams have this window gets a response of this size. Its connection's window is the default.
  FakeSocket& add_reader(std::uint32_t window_bytes, std::size_t bytes) {
    FakeSocket& socket = connect();
    exchange(socket,
             FrameWriter::preface() + FrameWriter::settings({{4, window_bytes}}) + FrameWriter().call(1, put, "a"));
    answer_all(bytes);
    settle();
    return socket;
  }
  /// The replica reports a large response that waits to begin.
  void defer() {
    const PoolLevel& level = gateway.budget().level(Pool::answers);
    report(false, {level.size - level.mark() + 1});
  }
  /// This field of each line about a limit.
  std::vector<std::string> all_logged(std::size_t field) const {
    std::vector<std::string> texts;
    for (const LogLine& line : log.lines) {
      if (line.message == limit_message) texts.push_back(get_as<std::string>(line.fields.at(field).value));
    }
    return texts;
  }
  std::string logged(std::size_t field) const { return all_logged(field).at(0); }
  std::vector<std::string> causes() const { return all_logged(2); }

  std::vector<std::unique_ptr<TestClient>> clients;
};

std::ptrdiff_t successes(const TestClient& client) {
  return std::ranges::count(client.results, StatusCode::ok, &CallResult::code);
}

TEST_CASE("large requests wait for room, and small calls on the same connection pass them") {
  SmallMember member;
  TestClient& client = member.client();
  for (int i = 0; i < 6; ++i) client.http2.call(put, filler(150'000), std::nullopt);
  client.exchange();
  CHECK(member.inbox.requests.size() == 1);
  CHECK(member.gateway.budget().has_waiter(Pool::requests));
  client.http2.call(put, Bytes::copy_of("small"), std::nullopt);
  client.exchange();
  CHECK(member.inbox.requests.back().message.view() == "small");
  // Waiting for room is not the client's fault.
  member.loop.advance(Duration::seconds(200));
  for (int i = 0; i < 20; ++i) {
    member.answer_all(0);
    client.exchange();
    CHECK(member.held(Pool::requests) <= budget_bytes);
  }
  CHECK(successes(client) == 7);
  CHECK(member.causes().empty());
}

TEST_CASE("a large request enters the log before the backlog of another connection") {
  TestMember member;
  TestClient busy(member);
  for (int i = 0; i < 30; ++i) busy.http2.call(put, filler(1'000'000), std::nullopt);
  busy.exchange();
  TestClient other(member);
  other.http2.call(put, filler(100'000), std::nullopt);
  other.exchange();
  REQUIRE(member.inbox.requests.size() == 3);
  member.answer(RequestId(1), Bytes());
  member.settle();
  CHECK(member.inbox.requests.at(3).message.size() == 100'000);
  member.close(busy.socket);
  member.loop.settle();
  CHECK(member.gateway.budget().bytes(Pool::requests) < 4'000'000);
}

TEST_CASE("a large write whose response waits for memory holds up no other large write") {
  SmallMember member;
  member.add_large_writers(2);
  REQUIRE(member.inbox.requests.size() == 1);
  member.report(false, {}, {RequestId(1)});
  member.loop.settle();
  CHECK(member.inbox.requests.size() == 2);
}

TEST_CASE("in a nearly full pool, a fast reader still gets writes that it acknowledges at once") {
  const Limits limits = limits_for_memory(128 << 20);
  MemoryBudget budget(limits);
  Account reader(budget, 1, "");
  reader.add(Pool::answers, budget.level(Pool::answers).size - (2 << 20));
  CHECK(budget.write_bytes_max(1'000'000) > 2 * 65'536);
  CHECK(budget.write_bytes_max(50'000) == light_bytes);
  reader.add(Pool::answers, 2 << 20);
  CHECK(budget.write_bytes_max(1'000'000) == light_bytes);
}

TEST_CASE("a connection is full if it holds more than is left, or if much waits for its link") {
  const Limits limits = limits_for_memory(1 << 30);
  MemoryBudget budget(limits);
  const std::uint64_t mark = budget.level(Pool::answers).mark();
  Account proxy(budget, 1, "");
  proxy.add(Pool::answers, mark / 2 - 1);
  CHECK(!proxy.update_fullness(false));
  CHECK(proxy.update_fullness(true));
  {
    Account crowd(budget, 2, "");
    crowd.add(Pool::answers, mark / 2 + 2);
    CHECK(proxy.update_fullness(false));
    CHECK(!budget.relieved());
    Account prompt(budget, 3, "");
    prompt.add(Pool::answers, 300'000);
    CHECK(!prompt.update_fullness(true));
  }
  CHECK(budget.relieved() == 1);
}

TEST_CASE("a large body by HTTP/1.1 is not read until it has room, which a stalled request loses") {
  SmallMember member;
  const std::string head = "POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Length: 800000\r\n\r\n";
  FakeSocket& stalled = member.connect();
  member.exchange(stalled, head);
  member.loop.advance(stall - two_looks);
  FakeSocket& waiting = member.connect();
  CHECK(!stalled.paused);
  member.exchange(waiting, head);
  CHECK(waiting.paused);
  member.loop.advance(two_looks * 2);
  CHECK(stalled.destroyed);
  REQUIRE(!waiting.paused);
  member.exchange(waiting, "{}" + std::string(799'998, ' '));
  CHECK(member.inbox.requests.size() == 1);
  CHECK(member.held(Pool::requests) < 10'000);
}

TEST_CASE("a slow upload gets a status only when another one waits for its room") {
  SmallMember member;
  FakeSocket& slow = member.connect();
  FrameWriter write;
  testing::FrameReader read;
  read.read(member.exchange(slow, FrameWriter::opening() + write.headers(1, testing::grpc_headers(put), false) +
                                      FrameWriter::data(1, '\0' + http2::number_bytes(800'000), false)));
  for (int i = 0; i < 20; ++i) {
    member.loop.advance(Duration::seconds(1));
    CHECK(member.exchange(slow, FrameWriter::data(1, "x", false)).empty());
  }
  member.add_large_writers(1);
  member.loop.advance(two_looks);
  member.clients.back()->exchange();
  CHECK(member.inbox.requests.size() == 1);
  CHECK(read.read(slow.take()).at(0).contains("grpc-status=14"));
  CHECK(member.causes().at(0).starts_with("a stream is reset: it is the slowest"));
}

TEST_CASE("a stalled small request stays if a call waits only for reservations to end") {
  SmallMember member;
  const auto begin_put = [](FrameWriter& write, std::uint32_t stream, std::uint32_t bytes) {
    return write.headers(stream, testing::grpc_headers(put), false) +
           FrameWriter::data(stream, '\0' + http2::number_bytes(bytes), false);
  };
  FrameWriter small_writer;
  member.exchange(member.connect(), FrameWriter::opening() + begin_put(small_writer, 1, 100));
  FakeSocket& large = member.connect();
  FrameWriter large_writer;
  member.exchange(large, FrameWriter::opening() + begin_put(large_writer, 1, 300'000));
  member.exchange(large, begin_put(large_writer, 3, 300'000));
  for (int i = 0; i < 10; ++i) {
    member.loop.advance(Duration::seconds(1));
    member.exchange(large, FrameWriter::data(1, "x", false));
  }
  CHECK(member.causes().empty());
  CHECK(member.gateway.budget().has_waiter(Pool::requests));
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

TEST_CASE("a watch stream that loses its pin between two messages ends so that its client resumes") {
  SmallMember member;
  TestClient& client = member.client();
  client.http2.open(watch, std::nullopt);
  client.exchange();
  member.gateway.stream({{RequestId(1), 1'000, {filler(1'000)}}}, {{RequestId(1), ErrorCode::compacted}});
  client.exchange();
  CHECK(client.results.at(0).code == StatusCode::unavailable);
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

TEST_CASE("an event for many streams of one connection counts once there, and does not fill it") {
  SmallMember member;
  TestClient& proxy = member.client();
  for (int i = 0; i < 50; ++i) proxy.http2.open(watch, std::nullopt);
  proxy.exchange();
  member.inbox.stream_events.clear();
  std::vector<Chunk> chunks;
  const Bytes event = filler(100'000);
  for (std::uint64_t id = 1; id <= 50; ++id) chunks.push_back({RequestId(id), event.size(), {event}});
  member.gateway.stream(std::move(chunks), {});
  member.settle();
  CHECK(member.gateway.clients().at(1)->account().bytes(Pool::answers) < 130'000);
  CHECK(std::ranges::count(member.inbox.stream_events, Event(ConnectionFull{1, true})) == 0);
}

TEST_CASE("a connection that only pings is closed when a call waits, and the log names the holders") {
  SmallMember member;
  TestClient& watcher = member.client();
  watcher.http2.open(watch, std::nullopt);
  watcher.exchange();
  FakeSocket& stalled = member.add_reader(1 << 30, budget_bytes);
  member.gateway.stream({{RequestId(1), 1'000, {filler(1'000)}}}, {});
  watcher.exchange();
  CHECK(watcher.http2.take_received().size() == 1);
  member.defer();
  member.loop.advance(stall - two_looks);
  member.exchange(stalled, FrameWriter::ping());
  CHECK(!stalled.destroyed);
  member.loop.advance(two_looks * 2);
  CHECK(stalled.destroyed);
  CHECK(member.logged(0) == "clients_bytes_max");
  CHECK(member.logged(1) == "127.0.0.1:1");
  CHECK(member.logged(2).starts_with("closed: stalled for 3"));
  const LogLine& holders = member.log.lines.at(0);
  CHECK(holders.message == "clients hold the memory");
  CHECK(get_as<std::string>(holders.fields.back().value).starts_with("127.0.0.1: 10"));
}

TEST_CASE("stalled streams go first, then stalled connections, then the slowest, and no more than is needed") {
  SmallMember member;
  FakeSocket& slow = member.add_reader(0, 200'000);
  FakeSocket& slowest = member.add_reader(0, 100'000);
  FakeSocket& stalled = member.add_reader(1 << 30, 110'000);
  member.add_reader(0, 50'000);
  member.add_reader(0, 60'000);
  for (int i = 0; i < 10; ++i) {
    member.exchange(slow, FrameWriter::window_update(1, 200));
    member.exchange(slowest, FrameWriter::window_update(1, 1));
    member.loop.advance(Duration::seconds(1));
  }
  CHECK(member.causes().empty());
  member.checks_counts = false;
  Account others(member.gateway.budget(), 99, "");
  const auto fill = [&](bool has_waiter) {
    others.add(Pool::answers, member.gateway.budget().level(Pool::answers).room_below_mark());
    has_waiter ? member.defer() : member.report();
    member.loop.advance(two_looks);
    return member.causes().size();
  };
  CHECK(fill(false) == 0);
  REQUIRE(fill(true) == 1);
  CHECK(member.causes().back().ends_with(" 60005 bytes that others need"));
  CHECK(fill(true) == 2);
  CHECK(!stalled.destroyed);
  CHECK(fill(true) == 3);
  CHECK(stalled.destroyed);
  CHECK(fill(false) == 3);
  CHECK(fill(true) == 4);
  CHECK(member.causes().back().starts_with("a stream is reset: it is the slowest, at 1 bytes a second"));
  CHECK(member.held(Pool::answers) - others.bytes(Pool::answers) > 200'000);
}

TEST_CASE("a connection that holds much keeps its streams while it reads fast") {
  SmallMember member;
  FakeSocket& proxy = member.add_reader(0, 20'000'000);
  member.defer();
  for (int i = 0; i < 10; ++i) {
    member.exchange(proxy, FrameWriter::window_update(0, 1'000'000) + FrameWriter::window_update(1, 1'000'000));
    member.loop.advance(Duration::seconds(1));
  }
  CHECK(member.causes().empty());
}

TEST_CASE("a write that the socket takes in part is progress") {
  SmallMember member;
  FakeSocket& socket = member.connect();
  member.exchange(socket, FrameWriter::preface() + FrameWriter::settings({{4, 1 << 30}}) +
                              FrameWriter::window_update(0, 1 << 30) + FrameWriter().call(1, put, "a"));
  socket.unwritten_bytes = 16'000;
  member.answer_all(budget_bytes * 9 / 10);
  member.report(false, {.has_full_connection = true});
  for (int i = 0; i < 20; ++i) {
    socket.unwritten_bytes -= 10;
    member.loop.advance(Duration::seconds(1));
  }
  CHECK(!socket.destroyed);
  member.loop.advance(stall + Duration::seconds(1));
  CHECK(socket.destroyed);
}

TEST_CASE("a new backup ends a stalled one, and none that makes progress") {
  TestMember member({.limits = {.backups_max = 2}});
  const auto begin_backup = [&] {
    FakeSocket& socket = member.connect();
    member.exchange(socket, FrameWriter::preface() + FrameWriter::settings({{4, 0}}) +
                                FrameWriter().call(1, "/etcdserverpb.Maintenance/Snapshot", ""));
    return &socket;
  };
  FakeSocket* const slow = begin_backup();
  begin_backup();
  member.gateway.stream({{RequestId(1), 90'000, {filler(90'000)}}, {RequestId(2), 9'000, {filler(9'000)}}}, {});
  for (int i = 0; i < 5; ++i) {
    member.loop.advance(Duration::seconds(1));
    member.exchange(*slow, FrameWriter::window_update(1, 1));
  }
  member.inbox.stream_events.clear();
  begin_backup();
  CHECK(member.inbox.stream_events.at(1) == Event(StreamClosed{RequestId(2)}));
  CHECK(holds_alternative<StreamRequest>(member.inbox.stream_events.at(2)));
  begin_backup();
  CHECK(member.gateway.calls().backups().size() == 3);
}

TEST_CASE("a backup with a large window may be silent while its client reads a quarter of it") {
  TestMember member({.limits = {.backups_max = 1}});
  constexpr std::uint32_t window_bytes = 8 << 20;
  const auto begin_backup = [&] {
    FakeSocket& socket = member.connect();
    member.exchange(socket, FrameWriter::preface() + FrameWriter::settings({{4, window_bytes}}) +
                                FrameWriter::window_update(0, 1 << 30) +
                                FrameWriter().call(1, "/etcdserverpb.Maintenance/Snapshot", ""));
    return &socket;
  };
  const auto ends_first_after = [&](Duration time) {
    member.loop.advance(time);
    begin_backup();
    return std::ranges::count(member.inbox.stream_events, Event(StreamClosed{RequestId(1)})) > 0;
  };
  FakeSocket& steady = *begin_backup();
  member.gateway.stream({{RequestId(1), window_bytes + 1'000, {filler(window_bytes + 1'000)}}}, {});
  for (int i = 0; i < 200; ++i) member.exchange(steady, "");
  CHECK(!ends_first_after(stall * 7));
  CHECK(ends_first_after(stall * 2));
}

TEST_CASE("a JSON stream without an object is reset when its memory is needed") {
  SmallMember member;
  FakeSocket& socket = member.connect();
  FrameWriter write;
  member.exchange(socket, FrameWriter::opening());
  for (std::int32_t stream = 1; member.held(Pool::requests) < budget_bytes * 17 / 20; stream += 2) {
    REQUIRE(stream < 4'000);
    member.exchange(
        socket,
        write.headers(stream, {{":method", "POST"}, {":scheme", "http"}, {":path", "/v3/watch"}, {":authority", "a"}},
                      false));
  }
  member.loop.advance(stall);
  member.exchange(member.connect(), "POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Length: 100000\r\n\r\n");
  const std::uint64_t held = member.held(Pool::requests);
  member.add_large_writers(1);
  std::string received;
  for (int i = 0; i < 5; ++i) {
    member.loop.advance(Duration::seconds(1));
    received += member.exchange(socket, "");
  }
  CHECK(received.contains("the request arrives too slowly"));
  CHECK(member.held(Pool::requests) < held);
  CHECK(!socket.destroyed);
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
  member.report(false, {.has_full_connection = true});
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

TEST_CASE("stalled streams go if a call waits for their full connection, although the pool is not short") {
  SmallMember member;
  FakeSocket& socket = member.connect();
  // The stream takes a quarter of its response, which counts whole until it has left.
  member.exchange(socket, FrameWriter::preface() + FrameWriter::settings({{4, 100'000}}) +
                              FrameWriter::window_update(0, 1 << 30) + FrameWriter().call(1, put, "a"));
  member.answer_all(budget_bytes * 2 / 5);
  for (int i = 0; i < 10; ++i) member.exchange(socket, "");
  member.loop.advance(stall * 2);
  CHECK(member.causes().empty());
  member.report(false, {.has_full_connection = true});
  member.loop.advance(two_looks);
  CHECK(member.causes().size() == 1);
  CHECK(!member.gateway.budget().has_waiter(Pool::answers));
}

TEST_CASE("once a blocked connection has its room, other stalled clients stay while the pool is not short") {
  SmallMember member;
  FakeSocket& blocked = member.connect();
  member.exchange(blocked, FrameWriter::preface() + FrameWriter::settings({{4, 0}}) + FrameWriter().call(1, put, "a"));
  member.answer_all(budget_bytes * 2 / 5);
  member.add_reader(0, budget_bytes / 10);
  member.report(false, {.has_full_connection = true});
  for (int i = 0; i < 1'000 && member.causes().empty(); ++i) member.loop.advance(Duration::milliseconds(10));
  REQUIRE(member.causes().size() == 1);
  for (int i = 0; i < 5; ++i) member.add_reader(0, budget_bytes / 10);
  REQUIRE(member.held(Pool::answers) > budget_bytes / 2);
  CHECK(member.causes().size() == 1);
}

TEST_CASE("while the engine is behind, large requests wait and small ones do not") {
  SmallMember member;
  TestClient& client = member.client();
  client.http2.call(put, filler(400'000), std::nullopt);
  client.http2.call(put, filler(300'000), std::nullopt);
  client.exchange();
  member.report(true);
  member.answer_all(0);
  client.http2.call(put, filler(10), std::nullopt);
  client.exchange();
  member.loop.advance(Duration::seconds(1));
  CHECK(member.inbox.requests.size() == 1);
  member.report(false);
  client.exchange();
  CHECK(member.inbox.requests.size() == 2);
}

TEST_CASE("a slow reader is not closed while no call waits, although its pool is short") {
  SmallMember member;
  FakeSocket& slow = member.connect();
  FrameWriter write;
  member.exchange(slow, FrameWriter::preface() + FrameWriter::settings({{4, 0}}) + write.call(1, put, "a"));
  member.answer_all(budget_bytes * 9 / 10);
  for (int i = 0; i < 30; ++i) {
    member.exchange(slow, FrameWriter::window_update(1, 1));
    member.loop.advance(stall - two_looks);
    REQUIRE(member.causes().empty());
  }
}

TEST_CASE("a stalled client keeps a full pool until a call needs it, also one that is refused") {
  SmallMember member;
  member.add_reader(0, budget_bytes);
  member.loop.advance(stall * 5);
  REQUIRE(member.causes().empty());
  const std::string ask = "GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n";
  CHECK(member.exchange(member.connect_to(member.gateway.pages()), ask).starts_with("HTTP/1.1 200"));
  FakeSocket& scraper = member.connect();
  CHECK(member.exchange(scraper, ask).starts_with("HTTP/1.1 503"));
  member.loop.advance(two_looks);
  CHECK(member.exchange(scraper, ask).starts_with("HTTP/1.1 200"));
}

TEST_CASE("when memory runs out, the largest holder is closed at once, and connections are refused") {
  SmallMember member;
  member.facts.limits.memory_bytes_max = memory_bytes_min;
  member.report();
  for (int i = 0; i < 2; ++i) {
    TestClient& client = member.client();
    client.http2.call(put, Bytes(), std::nullopt);
    member.send(client);
  }
  member.answer(RequestId(1), filler(budget_bytes * 2));
  member.answer(RequestId(2), filler(budget_bytes * 22));
  member.loop.settle();
  CHECK(member.clients.back()->socket.destroyed);
  CHECK(!member.clients.front()->socket.destroyed);
  CHECK(member.logged(0) == "memory_bytes_max");
  for (int i = 0; i < 1'500 && member.causes().size() == 1; ++i) member.connect();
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
  member.report();
  member.loop.turn();
  CHECK(member.causes().size() > 15);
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
    member.defer();
    for (int look = 0; look < 2; ++look) member.loop.advance(stall + two_looks);
    CHECK(client.socket.destroyed);
    CHECK(client.socket.discards);
  }
  CHECK(member.held(Pool::answers) == 0);
  CHECK(member.gateway.budget().socket_bytes == 0);
}

TEST_CASE("a connection that closes stays and counts until its socket has sent everything") {
  SmallMember member;
  FakeSocket& socket = member.connect();
  member.exchange(socket, "POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: 2\r\n\r\n{}");
  socket.unsent_bytes = 12'000;
  const Bytes record = kv::build_message([](auto& out) { out.text(5, std::string(9'000, 'v')); });
  member.answer(RequestId(1), kv::build_message([&](auto& out) { out.part(2, record.view()); }));
  member.settle();
  REQUIRE(socket.shut_down);
  SUBCASE("the client keeps its side open") {}
  SUBCASE("it closes its side") { member.close(socket); }
  member.loop.advance(Duration::seconds(30));
  REQUIRE(!socket.destroyed);
  CHECK(member.held(Pool::answers) >= 12'000);
  socket.unsent_bytes = 0;
  member.loop.advance(Duration::seconds(6));
  CHECK(socket.destroyed);
  CHECK(!socket.discards);
}

TEST_CASE("while the pool is short, the writes to a client that takes them grow, and others stay small") {
  TestMember member({.limits = {.answers_bytes_max = 100'000'000}});
  member.checks_counts = false;
  Account others(member.gateway.budget(), 99, "");
  others.add(Pool::answers, 75'000'000);
  FakeSocket& socket = member.connect();
  member.exchange(socket, FrameWriter::preface() + FrameWriter::settings({{4, 1 << 30}}) +
                              FrameWriter::window_update(0, 1 << 30) + FrameWriter().call(1, put, "a"));
  member.answer(RequestId(1), filler(1'000'000));
  SUBCASE("it takes them") {
    member.settle();
    CHECK(socket.take().size() > 1'000'000);
    CHECK(socket.writes < 25);
  }
  SUBCASE("it does not") {
    socket.unsent_bytes = 17'000;
    member.settle();
    CHECK(socket.take().size() < 17'000);
  }
}

TEST_CASE("the newest connections are closed when the store has grown into their memory") {
  SmallMember member;
  member.facts.limits.memory_bytes_max = 64 << 20;
  for (int i = 0; i < 1'200; ++i) member.connect();
  member.settle();
  Memory& memory = member.facts.charged;
  memory.charge(Use::store, memory.kept_max());
  REQUIRE(memory.excess_of_clients() > 0);
  member.report();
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

TEST_CASE("large requests get room from both ends of their queue, also beside a connection that can use none") {
  TestMember member({.limits = {.clients_bytes_max = 8 << 20}});
  constexpr std::size_t bytes = 1'400'000;
  std::vector<std::unique_ptr<TestClient>> clients;
  const auto begin_puts = [&](int count) {
    TestClient& client = *clients.emplace_back(std::make_unique<TestClient>(member));
    client.exchange();
    for (int i = 0; i < count; ++i) client.http2.call(put, filler(bytes + clients.size()), std::nullopt);
    client.socket.user->on_bytes(client.output());
    member.settle();
  };
  // The first client keeps two of the three reservations, and waits for more.
  begin_puts(3);
  for (int i = 0; i < 7; ++i) begin_puts(1);
  std::vector<std::size_t> served;
  for (std::size_t turn = 0; turn < 7 * 7; ++turn) {
    clients[1 + turn % 7]->exchange();
    for (const ClientRequest& request : std::exchange(member.inbox.requests, {})) {
      served.push_back(request.message.size() - bytes);
      member.answer(request.id, Bytes());
    }
  }
  CHECK(served == std::vector<std::size_t>{2, 8, 3, 7, 4, 6, 5});
}

TEST_CASE("large requests that begin at once hold their first window only once, so that all can wait") {
  TestMember member({.limits = {.clients_bytes_max = 8 << 20}});
  std::vector<std::unique_ptr<TestClient>> clients;
  for (int i = 0; i < 30; ++i) {
    clients.push_back(std::make_unique<TestClient>(member));
    clients.back()->http2.call(put, filler(1'400'000), std::nullopt);
    // The first one is in the log. The windows of the others are read in turns, and in small shares.
    i == 0 ? clients.back()->exchange() : clients.back()->socket.user->on_bytes(clients.back()->output());
  }
  member.settle();
  CHECK(std::ranges::count(member.log.lines, limit_message, &LogLine::message) == 0);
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

TEST_CASE("a refused connection gets its errors even while the replica has many requests") {
  TestMember member({.limits = {.clients_bytes_max = budget_bytes, .connections_max = 1}});
  TestClient busy(member);
  for (int i = 0; i < 26; ++i) {
    busy.http2.call(put, filler(20'000), std::nullopt);
    busy.exchange();
  }
  REQUIRE(member.gateway.budget().is_replica_behind());
  TestClient refused(member);
  for (int i = 0; i < 10; ++i) refused.http2.call(put, filler(2'000), std::nullopt);
  refused.exchange();
  CHECK(std::ranges::count(refused.results, StatusCode::unavailable, &CallResult::code) == 10);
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

TEST_CASE("a miscount is found by the check, and stops no call") {
  SmallMember member;
  TestClient& client = member.client();
  member.checks_counts = false;
  member.gateway.budget().on_executed(500'000);
  member.gateway.clients().at(1)->account().remove(Pool::connections, 500'000);
  CHECK(member.gateway.miscount() == "connections counts 0 instead of 12288");
  client.http2.call(put, filler(100'000), std::nullopt);
  client.exchange();
  member.answer_all(100'000);
  client.exchange();
  CHECK(successes(client) == 1);
  CHECK(member.log.lines.empty());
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
