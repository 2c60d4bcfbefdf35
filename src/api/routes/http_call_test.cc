#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <string_view>

#include "api/grpc/rpc.h"
#include "api/json/json_gateway.h"
#include "api/json/json_reader.h"
#include "api/json/json_writer.h"
#include "api/testing/frames.h"
#include "api/testing/test_member.h"
#include "core/base/base64.h"
#include "core/base/text.h"
#include "core/kv/message.h"

namespace metastore::api::http_call_test {
namespace {

/// `json` after its way to protobuf and back, or the error.
std::string round_trip(kv::Method method, std::string_view json) {
  const MessageType& type = rpc_type(method).request;
  const auto message = TRY(take_json_message(type, json));
  std::string out;
  JsonWriter writer(type);
  writer.add(message.view());
  while (writer.has_input()) writer.write(out, out.size() + 1);
  writer.end(out);
  return out;
}

std::string http_post(const std::string& path, const std::string& body, const std::string& headers = "Host: x\r\n") {
  return "POST " + path + " HTTP/1.1\r\n" + headers + "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" +
         body;
}

TEST_CASE("every RPC has a JSON route, except those that have none in etcd") {
  for (const RpcType& rpc : rpc_types()) {
    const bool has_none = rpc.path.ends_with("/RangeStream") || rpc.path.starts_with("/grpc.health");
    CHECK((std::ranges::count(json_routes(), rpc.path, &JsonRoute::rpc) == 0) == has_none);
  }
}

TEST_CASE("a JSON number is accepted exactly if it is an integer in the field's range") {
  const auto id = [](kv::Method method, const std::string& number) {
    return round_trip(method, R"({"ID":)" + number + "}");
  };
  for (const char* twelve : {"12", R"("12")", "12.00", "1.2e1", "1200E-2", R"("0.12e+2")"}) {
    CHECK(id(kv::Method::lease_revoke, twelve) == R"({"ID":"12"})");
  }
  for (const char* zero : {"0", "-0", "0e99999999999999999999", "null"})
    CHECK(id(kv::Method::member_remove, zero) == "{}");
  for (const char* bad : {"1.5", "01", "+1", "1e", "1e99999999999999999999", R"("")", R"(" 1")", R"("0x1")", "true",
                          "[1]", "9223372036854775808", "-9223372036854775809"}) {
    CHECK(id(kv::Method::lease_revoke, bad).starts_with("proto: (line 1:7): "));
  }
  CHECK(id(kv::Method::member_remove, "18446744073709551615") == R"({"ID":"18446744073709551615"})");
  CHECK(id(kv::Method::member_remove, "18446744073709551616").starts_with("proto: "));
  CHECK(id(kv::Method::member_remove, "-1").starts_with("proto: "));
}

TEST_CASE("JSON strings, lists, enumerations and nested messages keep their meaning") {
  CHECK(round_trip(kv::Method::member_add, R"({"peerURLs":["","\"\/\n\u00e4\ud83d\ude00"],"isLearner":false})") ==
        "{\"peerURLs\":[\"\",\"\\\"/\\u000a\xc3\xa4\xf0\x9f\x98\x80\"]}");
  CHECK(round_trip(kv::Method::watch, R"({"createRequest":{"key":"YW\nJj","filters":["NOPUT","what",1,-7]}})") ==
        R"({"create_request":{"key":"YWJj","filters":["NOPUT","NODELETE",-7]}})");
  const std::string txn = R"({"compare":[{"version":"0"},{}],"success":[{"request_txn":{"failure":[{"request_put":)"
                          R"({"key":")" +
                          std::string(400, 'A') + R"("}}]}},{"request_range":{}}]})";
  CHECK(round_trip(kv::Method::txn, txn) == txn);
}

TEST_CASE("invalid JSON is refused with its place") {
  const auto error = [](const std::string& json) { return round_trip(kv::Method::txn, json); };
  CHECK(error("{\"compare\":[],\n \"compare\":[]}") == R"(proto: (line 2:2): duplicate field "compare")");
  CHECK(error(R"({"compare":[{"version":1,"lease":1}]})").ends_with("its oneof is already set"));
  CHECK(error(R"({"compare":[{"key":[256]}]})").ends_with("invalid value for bytes field key"));
  CHECK(error("{key:1}") == "proto: (line 1:2): syntax error, expected a name in double quotes");
  CHECK(error(R"({"a":)" + std::string(100'000, '[')).ends_with("exceeded max recursion depth"));
  for (const char* bad : {"[]", R"({"a":1,})", R"({"a":"\udc00"})", R"({"a":"\ud800"})", "{\"a\":\"\xff\"}"}) {
    CHECK(error(bad).starts_with("proto: "));
  }
}

TEST_CASE("headers of a JSON request become its credentials, deadline and need of a leader") {
  testing::TestMember member({.allowed_origins = {"*"}});
  const auto ask = [&](const std::string& header) {
    testing::FakeSocket& socket = member.connect();
    socket.common_name = "ann";
    return member.exchange(socket, http_post("/v3/kv/put", "", "Host: x\r\n" + header + "\r\n"));
  };
  ask("Authorization: Bearer a\r\nGrpc-Timeout: 2S");
  ask("Authorization: b\r\nOrigin: http://any.example");
  CHECK(member.inbox.callers == std::vector<port::Credentials>{{"a", "ann"}, {"b", ""}});
  CHECK(member.inbox.requests.at(0).deadline == member.loop.now() + Duration::seconds(2));
  member.facts.leader = false;
  CHECK(ask("Grpc-Metadata-Hasleader: true").starts_with("HTTP/1.1 503 "));
}

TEST_CASE("pipelined JSON requests are answered in order") {
  testing::TestMember member;
  testing::FakeSocket& socket = member.connect();
  member.exchange(socket, http_post("/v3/kv/put", "") + http_post("/v3/kv/put", "?") + http_post("/v3/kv/range", ""));
  REQUIRE(member.inbox.requests.size() == 1);
  member.answer(RequestId(1), Bytes());
  CHECK(member.exchange(socket).contains("\r\n\r\n{}HTTP/1.1 400 "));
  CHECK(member.inbox.requests.at(1).method == kv::Method::range);
}

TEST_CASE("a JSON watch may be silent for days, gets credit only as its client reads, and ends with the connection") {
  testing::TestMember member({.limits = {.stream_credit_bytes = 8}});
  testing::FakeSocket& socket = member.connect();
  member.exchange(socket, http_post("/v3/watch", R"({"create_request":{}})"));
  member.loop.advance(Duration::seconds(200'000));
  REQUIRE(!socket.destroyed);
  member.inbox.stream_events.clear();
  const RequestId id(1);
  const Bytes created = kv::build_message([](auto& out) { out.varint(3, true); });
  for (int i = 0; i < 3; ++i) {
    member.gateway.stream({{id, created.size(), {created}}}, {});
    member.loop.settle();
  }
  CHECK(member.inbox.stream_events.size() == 1);
  member.settle();
  member.close(socket);
  CHECK(member.inbox.stream_events == std::vector<Event>{StreamDrained{id, 2}, StreamDrained{id, 4}, StreamClosed{id}});
}

TEST_CASE("JSON watchers share a long event, and each gets it as one chunk or one frame") {
  const std::string value(1'000'001, 'v');
  const Bytes record = kv::build_message([&](auto& out) { out.text(5, value); });
  const Bytes head = kv::build_message([&](auto& out) {
    out.open(11, record.size() + 4);
    out.open(2, record.size());
  });
  const std::string text = R"({"result":{"events":[{"kv":{"value":")" + encode_base64(value) + R"("}}]}})";
  testing::TestMember member({.limits = {.connection_write_bytes = 10'000}});
  testing::FakeSocket& plain = member.connect();
  member.exchange(plain, http_post("/v3/watch", "{}"));
  testing::FakeSocket& web = member.connect();
  member.exchange(web,
                  "GET /v3/watch HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\nSec-WebSocket-Key: a\r\n"
                  "Sec-WebSocket-Version: 13\r\n\r\n");
  member.exchange(web, std::string("\x81\x82\0\0\0\0{}", 8));
  const std::uint64_t bytes = head.size() + record.size();
  member.gateway.stream({{RequestId(1), bytes, {head, record}}, {RequestId(2), bytes, {head, record}}}, {});
  member.loop.settle();
  CHECK(member.gateway.budget().bytes(Pool::answers) < bytes + 50'000);
  // Its pong must wait for the end of the frame.
  const std::string frames = member.exchange(web, std::string("\x89\x80\0\0\0\0", 6));
  const std::string length = std::string(4, '\0') + http2::number_bytes(text.size());
  CHECK((frames == "\x81\x7f" + length + text + std::string("\x8a\0", 2)));
  CHECK(plain.take().ends_with("\r\n\r\n" + hexadecimal(text.size() + 1) + "\r\n" + text + "\n\r\n"));
}

TEST_CASE("watchers of the key API share a long event, and its id waits for the next one") {
  const std::string value(500'000, 'v');
  const Bytes record = kv::build_message([&](auto& out) {
    out.varint(3, 7);
    out.text(5, value);
  });
  const Bytes head = kv::build_message([&](auto& out) {
    out.open(11, record.size() + 4);
    out.open(2, record.size());
  });
  const std::uint64_t bytes = 2 * (head.size() + record.size());
  testing::TestMember member({.limits = {.connection_write_bytes = 10'000}});
  std::vector<Chunk> chunks;
  for (std::uint64_t id = 1; id <= 10; ++id) {
    member.exchange(member.connect(), "GET /keys/a?watch HTTP/1.0\r\n\r\n");
    chunks.push_back({RequestId(id), bytes, {head, record}});
  }
  member.gateway.stream(std::move(chunks), {});
  member.loop.settle();
  CHECK(member.gateway.budget().bytes(Pool::answers) < 2 * record.size());
  member.gateway.stream({{RequestId(1), 0, {head, record}}}, {{RequestId(2), ErrorCode::stopped}});
  member.settle();
  const std::string event = "event: put\ndata: {\"mod_revision\":\"7\",\"value\":\"" + encode_base64(value) + "\"}\n";
  CHECK(member.sockets[0]->take().ends_with("\r\n\r\n" + event + "id: 7.1\n\n" + event + "id: 7\n\n"));
  CHECK(member.sockets[1]->take().contains(event + "id: 7.1\n\nevent: error\n"));
  CHECK(member.sockets[2]->take().ends_with(event));
}

TEST_CASE("a stream that fails within a frame sends nothing more") {
  testing::TestMember member;
  testing::FakeSocket& web = member.connect();
  member.exchange(web,
                  "GET /v3/watch HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\nSec-WebSocket-Key: a\r\n"
                  "Sec-WebSocket-Version: 13\r\n\r\n");
  member.exchange(web, std::string("\x81\x82\0\0\0\0{}", 8));
  const Bytes head = kv::build_message([](auto& out) { out.varint(2, 7); });
  member.gateway.stream({{.id = RequestId(1), .message_bytes = 50, .parts = {head}, .events_text_bytes = 60}}, {});
  member.gateway.stream({}, {{RequestId(1), ErrorCode::compacted}});
  CHECK(member.exchange(web) ==
        "\x81\x62"
        R"({"result":{"watch_id":"7")");
}

TEST_CASE("each object of an open HTTP/2 request is a request at once, however its bytes are split") {
  using testing::FrameWriter;
  const std::string body = R"( {"ID":"1"}{"ID":2,"x":{"y":"}\"{\\"}})"
                           "\n";
  for (const std::size_t piece : {1, 7, 100}) {
    testing::TestMember member;
    testing::FakeSocket& socket = member.connect();
    const testing::Headers head = {
        {":method", "POST"}, {":scheme", "http"}, {":path", "/v3/lease/keepalive"}, {":authority", "a"}};
    member.exchange(socket, FrameWriter::opening() + FrameWriter().headers(1, head, false));
    for (std::size_t at = 0; at < body.size(); at += piece)
      member.exchange(socket, FrameWriter::data(1, body.substr(at, piece), false));
    const auto count = [&]<typename Kind>(Kind) {
      return std::ranges::count_if(member.inbox.stream_events,
                                   [](const Event& one) { return holds_alternative<Kind>(one); });
    };
    CHECK(count(StreamRequest()) == 2);
    CHECK(count(StreamRequestsEnded()) == 0);
    member.exchange(socket, FrameWriter::data(1, "", true));
    CHECK(count(StreamRequestsEnded()) == 1);
    CHECK(count(StreamClosed()) == 0);
  }
}

TEST_CASE("an object that is too large ends an open HTTP/2 request with an error") {
  using testing::FrameWriter;
  testing::TestMember member({.limits = {.request_bytes_max = 100, .receive_slack_bytes = 100}});
  testing::FakeSocket& socket = member.connect();
  const testing::Headers head = {{":method", "POST"}, {":scheme", "http"}, {":path", "/v3/watch"}, {":authority", "a"}};
  member.exchange(socket,
                  FrameWriter::opening() + FrameWriter().headers(1, head, false) + FrameWriter::data(1, "{}", false));
  CHECK(member.exchange(socket, FrameWriter::data(1, "{" + std::string(10'000, ' '), false))
            .contains("a request is too large"));
}

}  // namespace
}  // namespace metastore::api::http_call_test
