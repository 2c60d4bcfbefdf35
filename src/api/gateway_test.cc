#include "api/gateway.h"

#include <doctest/doctest.h>

#include <array>

#include "api/http2/http2_client.h"
#include "api/testing/fake_ports.h"
#include "api/testing/frames.h"
#include "api/testing/test_member.h"

namespace metastore::api::gateway_test {
namespace {

using testing::FakeSocket;
using testing::TestClient;
using testing::TestMember;
using testing::unlimited;

constexpr std::string_view put = "/etcdserverpb.KV/Put";
constexpr std::string_view range = "/etcdserverpb.KV/Range";

TEST_CASE("a call becomes a request and its reply becomes the answer") {
  TestMember member;
  TestClient client(member);
  client.http2.call(put, Bytes::copy_of("question"), Duration::seconds(2));
  client.exchange();
  REQUIRE(member.inbox.requests.size() == 1);
  const ClientRequest& request = member.inbox.requests[0];
  CHECK(request == ClientRequest{RequestId(1), kv::Method::put, Bytes::copy_of("question"),
                                 member.loop.now() + Duration::seconds(2)});
  CHECK(!member.gateway.is_idle());
  member.answer(request.id, Bytes::copy_of("answer"));
  CHECK(!member.gateway.is_idle());
  client.exchange();
  REQUIRE(client.results.size() == 1);
  CHECK(client.results[0].message.view() == "answer");
  CHECK(member.gateway.is_idle());
}

TEST_CASE("an error code becomes etcd's status and text") {
  TestMember member;
  TestClient client(member);
  client.http2.call(put, Bytes(), std::nullopt);
  client.exchange();
  member.answer(RequestId(1), ErrorCode::too_many_requests);
  client.exchange();
  REQUIRE(client.results.size() == 1);
  CHECK(client.results[0].code == StatusCode::unknown);
  CHECK(client.results[0].text == "etcdserver: too many requests");
}

TEST_CASE("replies reach their connections in any order, and each connection writes once a turn") {
  TestMember member;
  TestClient first(member);
  TestClient second(member);
  for (int i = 0; i < 3; ++i) {
    first.http2.call(put, Bytes::copy_of("first " + std::to_string(i)), std::nullopt);
    second.http2.call(put, Bytes::copy_of("second " + std::to_string(i)), std::nullopt);
  }
  first.exchange();
  second.exchange();
  REQUIRE(member.inbox.requests.size() == 6);
  const int first_writes = first.socket.writes;
  const int second_writes = second.socket.writes;
  std::vector<Reply> replies;
  for (const std::size_t index : {4, 0, 5, 2, 3, 1}) {
    replies.push_back({member.inbox.requests[index].id, member.inbox.requests[index].message});
  }
  member.gateway.reply(std::move(replies));
  first.exchange();
  second.exchange();
  CHECK(first.socket.writes == first_writes + 1);
  CHECK(second.socket.writes == second_writes + 1);
  REQUIRE(first.results.size() == 3);
  REQUIRE(second.results.size() == 3);
  for (const CallResult& result : first.results) CHECK(result.message.view().starts_with("first "));
  for (const CallResult& result : second.results) CHECK(result.message.view().starts_with("second "));
}

TEST_CASE("the reply to a canceled call, or to one of a closed connection, is dropped") {
  TestMember member;
  TestClient client(member);
  TestClient closing(member);
  const StreamId stream = client.http2.call(put, Bytes(), std::nullopt);
  closing.http2.call(put, Bytes(), std::nullopt);
  client.exchange();
  closing.exchange();
  client.http2.cancel(stream, client.results);
  client.exchange();
  member.close(closing.socket);
  CHECK(closing.socket.destroyed);
  CHECK(member.gateway.connections() == 1);
  CHECK(member.gateway.is_idle());
  member.answer(RequestId(1), Bytes());
  member.answer(RequestId(2), Bytes());
  client.exchange();
  CHECK(client.results.size() == 1);
}

TEST_CASE("a call that requires a leader fails at once without one") {
  TestMember member;
  member.facts.leader = false;
  TestClient client(member);
  client.http2.call(put, Bytes(), std::nullopt, {{"hasleader", "true"}});
  client.http2.call(put, Bytes(), std::nullopt);
  client.exchange();
  CHECK(member.inbox.requests.size() == 1);
  REQUIRE(client.results.size() == 1);
  CHECK(client.results[0].code == StatusCode::unavailable);
  CHECK(client.results[0].text == "etcdserver: no leader");

  // The same, with its cancellation in the same bytes.
  const StreamId stream = client.http2.call(put, Bytes(), std::nullopt, {{"hasleader", "true"}});
  std::string bytes;
  client.http2.write_to(bytes, unlimited, client.results);
  client.http2.cancel(stream, client.results);
  client.http2.write_to(bytes, unlimited, client.results);
  member.exchange(client.socket, bytes);
  member.answer(RequestId(2), Bytes());
  CHECK(member.gateway.is_idle() == false);
  client.exchange();
  CHECK(member.gateway.is_idle());
}

constexpr std::string_view get_health = "GET /health HTTP/1.1\r\nHost: x\r\n\r\n";

TEST_CASE("/health reads a key and reports the result") {
  TestMember member;
  FakeSocket& socket = member.connect();
  CHECK(member.exchange(socket, get_health).empty());
  REQUIRE(member.inbox.requests.size() == 1);
  CHECK(member.inbox.requests[0] ==
        ClientRequest{RequestId(1), kv::Method::range, Bytes::copy_of("\x0a\x06health"), Instant::never()});
  CHECK(!member.gateway.is_idle());
  member.answer(RequestId(1), Bytes());
  CHECK(member.exchange(socket) ==
        "HTTP/1.1 200 OK\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Length: 29\r\n\r\n"
        "{\"health\":\"true\",\"reason\":\"\"}");
  member.exchange(socket, get_health);
  member.answer(RequestId(2), ErrorCode::timeout);
  CHECK(member.exchange(socket).ends_with(R"({"health":"false","reason":"RANGE ERROR:etcdserver: request timed out"})"
                                          "\n"));
  member.facts.leader = false;
  CHECK(member.exchange(socket, get_health)
            .ends_with(R"({"health":"false","reason":"RAFT NO LEADER"})"
                       "\n"));
  member.exchange(socket, "GET /health?serializable=true HTTP/1.1\r\nHost: x\r\n\r\n");
  REQUIRE(member.inbox.requests.size() == 3);
  CHECK(member.inbox.requests[2].message.view() == "\x0a\x06health\x38\x01");
  member.close(socket);
  member.answer(RequestId(3), Bytes());
  CHECK(member.gateway.is_idle());
}

TEST_CASE("other paths and methods of HTTP/1.1 get their statuses") {
  TestMember member;
  FakeSocket& socket = member.connect();
  const auto answer = [&](std::string_view request) {
    return member.exchange(socket, std::string(request) + " HTTP/1.1\r\nHost: x\r\n\r\n");
  };
  CHECK(answer("GET /version").ends_with(R"({"etcdserver":"3.7.1","etcdcluster":"3.7.0","storage":"3.7.0"})"));
  CHECK(answer("GET /").starts_with("HTTP/1.1 404 Not Found\r\n"));
  CHECK(answer("GET /healthy").starts_with("HTTP/1.1 404 Not Found\r\n"));
  CHECK(answer("POST /health").starts_with("HTTP/1.1 405 Method Not Allowed\r\n"));
  CHECK(answer("DELETE /version").contains("Allow: GET, HEAD\r\n"));
  CHECK(member.inbox.requests.empty());
}

TEST_CASE("pipelined HTTP/1.1 requests are answered in order") {
  TestMember member;
  FakeSocket& socket = member.connect();
  const std::string version = "GET /version HTTP/1.1\r\nHost: x\r\n\r\n";
  member.exchange(socket, version + std::string(get_health) + version);
  member.answer(RequestId(1), Bytes());
  const std::string rest = member.exchange(socket);
  CHECK(rest.find("\"health\"") < rest.find("etcdserver"));
  CHECK(rest.contains("etcdserver"));
}

TEST_CASE("the protocol is recognized by the first bytes, however few arrive at a time") {
  TestMember member;
  FakeSocket& socket = member.connect();
  std::string out;
  for (const char c : get_health) out += member.exchange(socket, std::string(1, c));
  CHECK(member.inbox.requests.size() == 1);
  FakeSocket& post = member.connect();
  CHECK(member.exchange(post, "P").empty());
  CHECK(member.exchange(post, "RI /x HTTP/1.1\r\nHost: x\r\n\r\n").starts_with("HTTP/1.1 404"));
  TestClient client(member);
  client.http2.call(put, Bytes::copy_of("question"), std::nullopt);
  std::string bytes;
  client.http2.write_to(bytes, unlimited, client.results);
  for (const char c : bytes) member.exchange(client.socket, std::string(1, c));
  REQUIRE(member.inbox.requests.size() == 2);
  CHECK(member.inbox.requests[1].message.view() == "question");
}

TEST_CASE("while the socket takes nothing, reading goes on beside large replies, and pauses for a flood of frames") {
  SessionOptions options;
  options.limits.connection_write_bytes = 10'000;
  TestMember member(options);
  TestClient client(member);
  for (int i = 0; i < 10; ++i) client.http2.call(put, Bytes(), std::nullopt);
  client.exchange();
  for (std::uint64_t id = 1; id <= 10; ++id) member.answer(RequestId(id), Bytes::copy_of(std::string(5'000, 'r')));
  member.loop.settle();
  CHECK(!client.socket.paused);
  CHECK(client.socket.written.size() < 30'000);
  const int writes = client.socket.writes;
  for (int i = 0; i < 600; ++i) client.http2.call("/no.Service/Method", Bytes(), std::nullopt);
  client.socket.user->on_bytes(client.output());
  member.loop.settle();
  CHECK(client.socket.paused);
  CHECK(client.socket.writes == writes);
  client.exchange();
  CHECK(!client.socket.paused);
  CHECK(client.results.size() == 610);
}

TEST_CASE("replies that wait for flow control do not pause reading, because WINDOW_UPDATE must be read") {
  SessionOptions options;
  options.limits.connection_write_bytes = 1'000;
  TestMember member(options);
  TestClient client(member);
  client.http2.call(put, Bytes(), std::nullopt);
  client.exchange();
  member.answer(RequestId(1), Bytes::copy_of(std::string(20'000'000, 'r')));
  member.settle();
  CHECK(!client.socket.paused);
  client.exchange();
  REQUIRE(client.results.size() == 1);
  CHECK(client.results[0].message.size() == 20'000'000);
}

TEST_CASE("a metrics listener serves only metrics and health") {
  TestMember member;
  FakeSocket& socket = member.connect_to(member.gateway.pages());
  const auto get = [&](std::string_view path) {
    return member.exchange(socket, "GET " + std::string(path) + " HTTP/1.1\r\nHost: a\r\n\r\n");
  };
  CHECK(get("/metrics").ends_with("\r\n\r\ncounted 1\n"));
  CHECK(get("/version").starts_with("HTTP/1.1 404 "));
  CHECK(member.gateway.page_counts().metrics == 1);
  FakeSocket& grpc = member.connect_to(member.gateway.pages());
  std::string bytes;
  std::vector<CallResult> results;
  Http2Client client{Http2ClientOptions{}};
  client.call(put, Bytes::copy_of("question"), std::nullopt);
  client.write_to(bytes, unlimited, results);
  client.receive(member.exchange(grpc, bytes), results);
  CHECK(!client.usable());
  CHECK(member.inbox.requests.empty());
  CHECK(grpc.shut_down);
}

TEST_CASE("connections past the limit get an error, further ones are closed, and later ones are served again") {
  SessionOptions options;
  options.limits.connections_max = 2;
  options.limits.connections_refused_max = 2;
  TestMember member(options);
  FakeSocket& first = member.connect();
  member.connect();
  TestClient refused(member);
  refused.http2.call(put, Bytes(), std::nullopt);
  refused.exchange();
  CHECK(refused.http2.usable());
  CHECK(refused.results.at(0).code == StatusCode::unavailable);
  CHECK(refused.results.at(0).text ==
        "metastore: too many connections (--memory-limit, --limits=connections_max, ulimit -n)");
  CHECK(member.inbox.requests.empty());
  FakeSocket& plain = member.connect();
  CHECK(member.exchange(plain, get_health).starts_with("HTTP/1.1 503 Service Unavailable\r\n"));
  CHECK(plain.shut_down);
  CHECK(member.connect().destroyed);
  member.loop.advance(Duration::seconds(10));
  CHECK(refused.socket.destroyed);
  CHECK(plain.destroyed);
  CHECK(member.gateway.connections() == 2);
  member.close(first);
  TestClient served(member);
  served.http2.call(put, Bytes(), std::nullopt);
  served.exchange();
  CHECK(member.inbox.requests.size() == 1);
}

TEST_CASE("a client may repeat a call elsewhere only if a stopping member has not processed it") {
  TestMember member;
  TestClient client(member);
  for (int call = 0; call < 3; ++call) client.http2.call(put, Bytes(), std::nullopt);
  client.exchange();
  const auto outcome_of = [&](std::uint64_t call, ErrorCode error) {
    member.answer(RequestId(call), error);
    client.exchange();
    REQUIRE(client.results.size() == call);
    return client.results.back().outcome;
  };
  CHECK(outcome_of(1, ErrorCode::no_leader) == Outcome::unknown);
  member.gateway.begin_shutdown();
  CHECK(outcome_of(2, ErrorCode::stopped) == Outcome::unknown);
  CHECK(outcome_of(3, ErrorCode::no_leader) == Outcome::refused);
  CHECK(client.socket.shut_down);
}

TEST_CASE("a shutdown sends GOAWAY to all clients and ends when all answers are sent") {
  TestMember member;
  TestClient busy(member);
  TestClient quiet(member);
  FakeSocket& plain = member.connect();
  FakeSocket& silent = member.connect();
  busy.http2.call(put, Bytes(), std::nullopt);
  busy.exchange();
  quiet.exchange();
  member.exchange(plain, get_health);
  member.gateway.begin_shutdown();
  busy.exchange();
  quiet.exchange();
  // A client without calls need not answer the announcement: it may just close the connection.
  CHECK(member.gateway.is_announcing_shutdown());
  member.gateway.end_shutdown();
  quiet.exchange();
  CHECK(!member.gateway.is_announcing_shutdown());
  CHECK(!busy.http2.usable());
  CHECK(!quiet.http2.usable());
  CHECK(quiet.socket.shut_down);
  CHECK(silent.destroyed);
  CHECK(member.connect().destroyed);
  CHECK(!member.gateway.is_idle());
  member.answer(RequestId(1), Bytes());
  busy.exchange();
  CHECK(busy.results.size() == 1);
  CHECK(busy.socket.shut_down);
  CHECK(!member.gateway.is_idle());
  member.answer(RequestId(2), Bytes());
  CHECK(member.exchange(plain).contains("Connection: close\r\n"));
  CHECK(plain.shut_down);
  CHECK(member.gateway.is_idle());
  member.loop.advance(Duration::seconds(10));
  CHECK(member.gateway.connections() == 0);
}

TEST_CASE("a connection whose first bytes are incomplete times out") {
  TestMember member;
  FakeSocket& socket = member.connect();
  member.exchange(socket, "PRI");
  member.loop.advance(Duration::seconds(59));
  CHECK(!socket.destroyed);
  member.loop.advance(Duration::seconds(2));
  CHECK(socket.destroyed);
}

TEST_CASE("a silent client is pinged, and closed if it does not answer") {
  TestMember member;
  TestClient alive(member);
  TestClient dead(member);
  alive.exchange();
  dead.exchange();
  member.loop.advance(Duration::seconds(7'201));
  alive.exchange();
  member.loop.advance(Duration::seconds(20));
  CHECK(!alive.socket.destroyed);
  CHECK(dead.socket.destroyed);
  member.loop.advance(Duration::seconds(7'100));
  CHECK(!alive.socket.destroyed);
  member.loop.advance(Duration::seconds(300));
  CHECK(alive.socket.destroyed);
}

TEST_CASE("without an interval or a timeout a silent client is left alone") {
  for (const SessionOptions& options :
       {SessionOptions{.keepalive_interval = Duration()}, SessionOptions{.keepalive_timeout = Duration()}}) {
    TestMember member(options);
    TestClient silent(member);
    silent.exchange();
    member.loop.advance(Duration::seconds(100'000));
    silent.exchange();
    CHECK(!silent.socket.destroyed);
  }
}

TEST_CASE("a connection that breaks HTTP/2 is closed and its calls are dropped") {
  TestMember member;
  TestClient client(member);
  client.http2.call(put, Bytes(), std::nullopt);
  client.exchange();
  member.exchange(client.socket, std::string(9, '\xff'));
  CHECK(client.socket.shut_down);
  member.answer(RequestId(1), Bytes());
  CHECK(member.gateway.is_idle());
  member.close(client.socket);
  CHECK(client.socket.destroyed);
}

TEST_CASE("a stream's requests reach the replica and its chunks the client, until either ends it") {
  TestMember member({.limits = {.stream_credit_bytes = 8}});
  TestClient client(member);
  const auto watch = [&] { return client.http2.open("/etcdserverpb.Watch/Watch", std::nullopt); };
  const auto taken = [&] { return std::exchange(member.inbox.stream_events, {}); };
  const StreamId first = watch();
  const StreamId second = watch();
  client.http2.send(first, Bytes::copy_of("create"));
  client.exchange();
  CHECK(taken() == std::vector<Event>{StreamOpened{.id = RequestId(1), .takes_bundles = true},
                                      StreamOpened{.id = RequestId(2), .takes_bundles = true},
                                      StreamRequest{RequestId(1), Bytes::copy_of("create")}});
  member.gateway.stream({{RequestId(1), 7, {Bytes::copy_of("cre"), Bytes::copy_of("ated")}}}, {});
  client.exchange();
  CHECK(client.http2.take_received() == std::vector<StreamMessage>{{first, Bytes::copy_of("created")}});
  CHECK(taken() == std::vector<Event>{StreamDrained{RequestId(1), 7}});

  client.http2.cancel(second, client.results);
  client.exchange();
  CHECK(taken() == std::vector<Event>{StreamClosed{RequestId(2)}});
  // A chunk that was on its way to a canceled stream is dropped.
  member.gateway.stream({{RequestId(2), 1, {Bytes::copy_of("x")}}, {RequestId(1), 1, {Bytes::copy_of("y")}}},
                        {{RequestId(2), std::nullopt}, {RequestId(1), ErrorCode::stopped}});
  client.exchange();
  CHECK(client.http2.take_received().size() == 1);
  REQUIRE(client.results.size() == 2);
  CHECK(client.results[1].text == "etcdserver: server stopped");
  CHECK(member.gateway.is_idle());
}

TEST_CASE("a unary call may be answered in chunks, and the replica learns how much was sent") {
  TestMember member;
  TestClient client(member);
  const auto taken = [&] { return std::exchange(member.inbox.stream_events, {}); };
  client.http2.call(range, Bytes(), std::nullopt);
  const StreamId canceled_late = client.http2.call(range, Bytes(), std::nullopt);
  const StreamId canceled = client.http2.call(range, Bytes(), std::nullopt);
  client.exchange();
  CHECK(member.inbox.requests.size() == 3);
  member.gateway.stream({{RequestId(1), 7, {Bytes::copy_of("ans")}}, {RequestId(2), 7, {Bytes::copy_of("an")}}}, {});
  client.exchange();
  CHECK(taken() == std::vector<Event>{StreamDrained{RequestId(1), 3}, StreamDrained{RequestId(2), 2}});
  CHECK(client.results.empty());
  CHECK(!member.gateway.is_idle());
  client.http2.cancel(canceled_late, client.results);
  client.http2.cancel(canceled, client.results);
  client.results.clear();
  client.exchange();
  CHECK(taken() == std::vector<Event>{StreamClosed{RequestId(2)}, RequestCanceled{RequestId(3)}});
  // The third had no chunk before it was canceled. If it gets one all the same, it is closed.
  member.gateway.stream({{RequestId(3), 7, {Bytes::copy_of("ans")}}, {RequestId(1), 0, {Bytes::copy_of("wer!")}}},
                        {{RequestId(1), std::nullopt}, {RequestId(3), std::nullopt}});
  client.exchange();
  CHECK(taken() == std::vector<Event>{StreamClosed{RequestId(3)}});
  REQUIRE(client.results.size() == 1);
  CHECK(client.results[0].message.view() == "answer!");
  CHECK(member.gateway.is_idle());
}

}  // namespace
}  // namespace metastore::api::gateway_test
