#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "api/testing/test_member.h"
#include "core/kv/message.h"

namespace metastore::api::http2_exchanges_test {
namespace {

using testing::FrameWriter;
using testing::Headers;
using Frames = std::vector<std::string>;

/// A client that writes its frames by hand.
struct FrameClient {
  explicit FrameClient(SessionOptions options = {}, std::uint32_t window = 65'535) : member(std::move(options)) {
    send(FrameWriter::preface() + FrameWriter::settings({{4, window}}) + FrameWriter::settings_ack());
  }

  Frames send(std::string_view bytes = {}) { return reader.read(member.exchange(socket, bytes)); }
  std::string head(std::int32_t stream, const char* method, const char* path, const Headers& more = {}) {
    Headers headers = {{":method", method}, {":scheme", "http"}, {":authority", "x"}, {":path", path}};
    headers.insert(headers.end(), more.begin(), more.end());
    return writer.headers(stream, headers, method != std::string_view("POST"));
  }
  std::string post(std::int32_t stream, const char* path, std::string_view body, const Headers& more = {}) {
    return head(stream, "POST", path, more) + FrameWriter::data(stream, body, true);
  }
  void stream_created(RequestId id) {
    const Bytes created = kv::build_message([](auto& out) { out.varint(3, true); });
    member.gateway.stream({{id, created.size(), {created}}}, {});
  }

  testing::TestMember member;
  testing::FakeSocket& socket = member.connect();
  FrameWriter writer;
  testing::FrameReader reader;
};

TEST_CASE("one HTTP/2 connection carries gRPC, JSON and pages, each answered when it is ready") {
  FrameClient client;
  std::string bytes = client.post(1, "/v3/kv/put", "{}", {{"authorization", "secret"}});
  bytes += client.writer.call(3, "/etcdserverpb.KV/Range", "");
  bytes += client.head(5, "GET", "/metrics");
  CHECK(client.send(bytes).back() == "DATA 5 10 end");
  CHECK(client.member.inbox.callers == std::vector<port::Credentials>{{"", ""}, {"secret", ""}});
  client.member.answer(RequestId(2), Bytes());
  const Frames json = client.send();
  CHECK(json.front() == "HEADERS 1: :status=200 content-type=application/json content-length=2");
  CHECK(client.reader.body(1) == "{}");
  client.member.answer(RequestId(1), Bytes());
  CHECK(client.send().back() == "HEADERS 3 end: grpc-status=0");
  CHECK(client.member.gateway.is_idle());
}

TEST_CASE("the response to HEAD over HTTP/2 has a length and no body") {
  FrameClient client;
  const Frames frames = client.send(client.head(1, "HEAD", "/metrics"));
  CHECK(frames.front().ends_with(" content-length=10"));
  CHECK(frames.back() == "DATA 1 0 end");
}

TEST_CASE("a watch whose stream is not read gets no more credit, and delays no other stream") {
  FrameClient client({.limits = {.stream_credit_bytes = 8}}, 0);
  client.send(client.post(1, "/v3/watch", R"({"create_request":{}})"));
  auto& events = client.member.inbox.stream_events;
  events.clear();
  const RequestId id(1);
  for (int i = 0; i < 3; ++i) {
    client.stream_created(id);
    client.send();
  }
  CHECK(events == std::vector<Event>{StreamDrained{id, 2}});
  CHECK(client.send(client.head(3, "GET", "/metrics") + FrameWriter::window_update(3, 10)).back() == "DATA 3 10 end");
  client.send(FrameWriter::window_update(1, 1'000));
  CHECK(std::ranges::count(client.reader.body(1), '\n') == 3);
  client.send(FrameWriter::reset(1, 8));
  CHECK(events == std::vector<Event>{StreamDrained{id, 2}, StreamDrained{id, 4}, StreamClosed{id}});
}

TEST_CASE("a list that fails midway resets its stream, so that it does not look complete") {
  FrameClient client;
  client.send(client.post(1, "/v3/kv/range", "{}"));
  const Bytes more = kv::build_message([](auto& out) { out.varint(3, true); });
  client.member.gateway.stream({{RequestId(1), 100, {more}}}, {});
  CHECK(client.send().back() == "DATA 1 12");
  client.member.gateway.stream({}, {{RequestId(1), ErrorCode::compacted}});
  CHECK(client.send() == Frames{"RST_STREAM 1 code=2"});
  CHECK(client.member.gateway.is_idle());
}

TEST_CASE("a request that is reset in the bytes that bring it never reaches the store") {
  FrameClient client;
  CHECK(client.send(client.post(1, "/v3/kv/put", "{}") + FrameWriter::reset(1, 8)).empty());
  CHECK(client.member.inbox.requests.empty());
}

TEST_CASE("the end of an HTTP/2 connection cancels its watches and health checks") {
  FrameClient client;
  client.send(client.head(1, "GET", "/keys/a?watch"));
  client.send(client.head(3, "GET", "/health"));
  client.member.close(client.socket);
  CHECK(std::ranges::count(client.member.inbox.stream_events, Event(StreamClosed{RequestId(1)})) == 1);
  client.member.answer(RequestId(2), Bytes());
  CHECK(client.member.gateway.connections() == 0);
}

TEST_CASE("more requests than a turn's share are all answered") {
  FrameClient client({.limits = {.turn_requests = 2}});
  std::string bytes;
  for (int stream = 1; stream < 20; stream += 2) bytes += client.head(stream, "GET", "/metrics");
  CHECK(client.send(bytes).size() == 20);
}

TEST_CASE("a client that takes no responses gets only so many pages, and its refused streams do not stay") {
  SessionOptions options{.limits = {.connection_write_bytes = 100}};
  std::uint64_t pages = 0;
  SUBCASE("with room for answers") { pages = 40; }
  SUBCASE("without") {
    options.limits.clients_bytes_max = 200'000;
    pages = 11;
  }
  FrameClient client(options, 0);
  client.send();
  client.member.checks_counts = false;
  Account others(client.member.gateway.budget(), 99, "");
  others.add(Pool::answers, 170'000);
  client.member.gateway.clients().at(1)->account().add(Pool::answers, light_bytes);
  std::uint64_t begun = 0;
  for (int stream = 1; stream < 80; stream += 2) begun += client.send(client.head(stream, "GET", "/metrics")).size();
  CHECK(begun == pages);
  others.add(Pool::requests, options.limits.clients_bytes_max);
  if (pages < 40) CHECK(client.send(client.head(99, "GET", "/metrics")) == Frames{"RST_STREAM 99 code=7"});
}

TEST_CASE("one read of thousands of requests does not go far beyond the budget") {
  constexpr std::uint64_t budget_bytes = 4'000'000;
  FrameClient client({.limits = {.clients_bytes_max = budget_bytes}}, 0);
  MemoryBudget& budget = client.member.gateway.budget();
  client.member.checks_counts = false;
  Account others(budget, 99, "");
  others.add(Pool::requests, budget_bytes / 2);
  std::string bytes;
  for (int stream = 1; stream < 8'000; stream += 2) bytes += client.head(stream, "GET", "/metrics");
  client.socket.user->on_bytes(bytes);
  client.member.loop.settle();
  CHECK(budget.bytes(Pool::requests) < 2 * budget_bytes);
  // The rest is read when the socket takes the refusals.
  CHECK(std::ranges::count(client.send(), "RST_STREAM 7999 code=7") == 1);
}

TEST_CASE("large responses over HTTP/2 share a turn's limit on writing") {
  FrameClient client({.limits = {.range_bytes_a_step = 1'000}});
  client.send(client.post(1, "/v3/kv/range", "{}"));
  testing::FakeSocket& other = client.member.connect();
  client.writer = FrameWriter();
  client.member.exchange(other, FrameWriter::opening() + client.post(1, "/v3/kv/range", "{}"));
  const Bytes record = kv::build_message([](auto& out) { out.text(5, std::string(30'000, 'v')); });
  const Bytes list = kv::build_message([&](auto& out) { out.text(2, record.view()); });
  for (const RequestId id : {RequestId(1), RequestId(2)}) client.member.answer(id, list);
  client.member.loop.turn();
  CHECK(client.socket.writing);
  CHECK_FALSE(other.writing);
}

TEST_CASE("an invalid request over HTTP/2 is refused with its reason, and reaches no key") {
  FrameClient client({.limits = {.request_bytes_max = 10, .receive_slack_bytes = 0}, .allowed_hosts = {"x"}});
  std::int32_t stream = -1;
  const auto refusal = [&](const Headers& headers, std::string_view body = "{}") {
    stream += 2;
    const std::string head = client.send(client.post(stream, "/v3/kv/put", body, headers)).front();
    return head.substr(head.find('=') + 1, 4) + client.reader.body(stream);
  };
  CHECK(refusal({}, std::string(21, ' ')) == "413 the body exceeds 20 bytes\n");
  CHECK(refusal({{"content-length", "3"}}) == "400 invalid HTTP request: Content-Length is wrong\n");
  for (const auto& header :
       Headers{{"upgrade", "websocket"}, {"Upgrade", "websocket"}, {"a", "b\nauthorization\nc"}, {"a\n", "b"}}) {
    CHECK(refusal({header}) == "400 invalid HTTP request: a header is missing or not allowed\n");
  }
  const Headers elsewhere = {{":method", "PUT"}, {":authority", "y"}, {":path", "/keys/a"}};
  CHECK(client.send(client.writer.headers(99, elsewhere, true)).front().starts_with("HEADERS 99: :status=421 "));
  CHECK(client.member.inbox.requests.empty());
}

}  // namespace
}  // namespace metastore::api::http2_exchanges_test
