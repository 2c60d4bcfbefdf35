#include <doctest/doctest.h>

#include <algorithm>

#include "api/grpc/rpc.h"
#include "api/http2/http2_server_test.h"

namespace metastore::api::http2_session_test {
namespace {

using testing::FrameWriter;
using testing::grpc_headers;
using testing::Lines;
using testing::prefixed;
using testing::TestServer;
using testing::unlimited;

constexpr std::string_view put = "/etcdserverpb.KV/Put";

TEST_CASE("a session opens with its settings and a wide connection window") {
  CHECK(TestServer().opening == Lines{"SETTINGS 4=65535 6=65536", "WINDOW_UPDATE 0 +4128769", "SETTINGS ack"});
}

TEST_CASE("a unary call is received whole and answered with headers, data and trailers") {
  TestServer server;
  server.receive(server.write.call(1, put, "question"));
  const CallReceived call = server.call();
  CHECK(call.id == RequestId(1));
  CHECK(call.stream == StreamId(1));
  CHECK(call.method == kv::Method::put);
  CHECK(call.message.view() == "question");
  CHECK(call.context.deadline == Instant::never());
  CHECK(server.session.calls_open() == 1);
  CHECK(server.lines().empty());
  server.reply(call.stream, Bytes::copy_of("answer"));
  CHECK(server.session.calls_open() == 0);
  CHECK(server.session.waiting_bytes() == 11);
  CHECK(server.lines() ==
        Lines{"HEADERS 1: :status=200 content-type=application/grpc", "DATA 1 11", "HEADERS 1 end: grpc-status=0"});
  CHECK(server.reader.body(1) == prefixed("answer"));
  CHECK(server.session.waiting_bytes() == 0);
  CHECK(server.events.empty());
}

TEST_CASE("an empty message is sent as a message") {
  TestServer server;
  server.receive(server.write.call(1, put, ""));
  const CallReceived call = server.call();
  CHECK(call.message.empty());
  server.reply(call.stream, Bytes());
  CHECK(server.lines() ==
        Lines{"HEADERS 1: :status=200 content-type=application/grpc", "DATA 1 5", "HEADERS 1 end: grpc-status=0"});
}

TEST_CASE("an error is sent as trailers only, with a percent-encoded message") {
  TestServer server;
  server.receive(server.write.call(1, put, "question"));
  server.session.finish(server.call().stream, {StatusCode::invalid_argument, "50% of it\n"});
  CHECK(server.lines() == Lines{"HEADERS 1 end: :status=200 content-type=application/grpc grpc-status=3 "
                                "grpc-message=50%25 of it%0A grpc-accept-encoding=identity,gzip"});
}

TEST_CASE("a message may be split over frames, down to single bytes and empty frames") {
  TestServer server;
  server.receive(server.write.headers(1, grpc_headers(put), false));
  for (const char c : prefixed("question")) {
    server.receive(FrameWriter::data(1, std::string(1, c), false));
    server.receive(FrameWriter::data(1, "", false));
  }
  CHECK(server.events.empty());
  server.receive(FrameWriter::data(1, "", true));
  CHECK(server.call().message.view() == "question");
}

TEST_CASE("the same bytes give the same events and answers, however they are split") {
  const auto run = [](std::size_t piece) {
    TestServer server;
    std::string bytes = server.write.call(1, put, "one");
    bytes += server.write.headers(3, grpc_headers("/etcdserverpb.KV/Range"), false);
    bytes += FrameWriter::ping();
    bytes += FrameWriter::data(3, prefixed("two").substr(0, 4), false);
    bytes += server.write.call(5, put, "three");
    bytes += FrameWriter::reset(5, 8);
    bytes += FrameWriter::data(3, prefixed("two").substr(4), true);
    bytes += server.write.call(7, "/etcdserverpb.KV/Nope", "four");
    bytes += server.write.call(9, put, "five");
    Rope out;
    for (std::size_t at = 0; at < bytes.size(); at += piece) {
      server.receive(std::string_view(bytes).substr(at, piece));
      server.session.write_to(out, unlimited, server.events);
    }
    // A refusal also resets the stream if its request has not arrived completely.
    Lines lines = server.reader.read(std::move(out).join());
    std::erase(lines, "RST_STREAM 7 code=0");
    return std::pair(server.events, lines);
  };
  const auto whole = run(1'000'000);
  CHECK(whole.first.size() == 5);
  CHECK(holds_alternative<CallCanceled>(whole.first[2]));
  for (std::size_t piece = 1; piece < 400; ++piece) {
    const auto cut = run(piece);
    CHECK(cut.first == whole.first);
    CHECK(cut.second == whole.second);
  }
}

std::string refusal(int code, std::string_view message, std::string_view http_status = "200") {
  return "HEADERS 1 end: :status=" + std::string(http_status) +
         " content-type=application/grpc grpc-status=" + std::to_string(code) +
         " grpc-message=" + std::string(message) + " grpc-accept-encoding=identity,gzip";
}

TEST_CASE("invalid headers get an error at once, before the body arrives") {
  const auto answer = [](std::string_view name, std::string_view value) {
    TestServer server;
    testing::Headers headers = grpc_headers(put);
    bool replaced = false;
    for (auto& header : headers) {
      if (header.first == name) header.second = value, replaced = true;
    }
    if (!replaced) headers.emplace_back(name, value);
    server.receive(server.write.headers(1, headers, false));
    const Lines lines = server.lines();
    // The rest of the request is ignored, and the connection continues.
    server.receive(FrameWriter::data(1, prefixed("late"), true));
    CHECK(server.events.empty());
    server.receive(server.write.call(3, put, "next"));
    CHECK(server.call().message.view() == "next");
    return lines;
  };
  const std::string reset = "RST_STREAM 1 code=0";
  CHECK(answer(":path", "/x.Y/Z") == Lines{refusal(12, "unknown service x.Y"), reset});
  CHECK(answer(":path", "/no/Such") == Lines{refusal(12, "unknown service no"), reset});
  CHECK(answer("grpc-encoding", "zstd") ==
        Lines{refusal(12, "grpc: Decompressor is not installed for grpc-encoding \"zstd\""), reset});
  CHECK(answer("content-type", "text/html") ==
        Lines{refusal(3, "invalid gRPC request content-type \"text/html\"", "415"), reset});
  CHECK(answer(":method", "PUT") ==
        Lines{refusal(13, "Received a HEADERS frame with :method \"PUT\" which should be POST", "405"), reset});
  CHECK(answer("grpc-timeout", "1y") ==
        Lines{refusal(13, "malformed grpc-timeout: transport: timeout unit is not recognized: \"1y\"", "400"), reset});
  CHECK(answer("x-long", std::string(65'536, 'x')) ==
        Lines{refusal(8, "grpc: received headers larger than max (65870 vs. 65536)", "431"), reset});
}

TEST_CASE("every RPC of the .proto files is served") {
  for (const RpcType& rpc : rpc_types()) {
    REQUIRE(find_method(rpc.path).ok());
    CHECK(streams_responses(find_method(rpc.path).value()) == rpc.streams_responses);
  }
}

TEST_CASE("the body of a unary request is exactly one message") {
  const auto answer = [](std::string_view body) {
    TestServer server;
    server.receive(server.write.headers(1, grpc_headers(put), false) + FrameWriter::data(1, body, true));
    CHECK(server.events.empty());
    return server.lines();
  };
  CHECK(answer("") ==
        Lines{refusal(13, "cardinality violation: received no request message from non-client-streaming RPC")});
  CHECK(answer(prefixed("one") + prefixed("two")) ==
        Lines{refusal(13, "cardinality violation: received multiple request messages for non-client-streaming RPC")});
  CHECK(answer(prefixed("half").substr(0, 3)) == Lines{refusal(13, "unexpected EOF")});
  CHECK(answer(prefixed("half").substr(0, 7)) == Lines{refusal(13, "unexpected EOF")});
  CHECK(answer(prefixed("x", 1)) == Lines{refusal(13, "grpc: compressed flag set with identity or empty encoding")});

  TestServer server;
  server.receive(server.write.headers(1, grpc_headers(put), true));
  CHECK(server.lines() ==
        Lines{refusal(13, "cardinality violation: received no request message from non-client-streaming RPC")});
}

TEST_CASE("a message of the maximum passes, one byte more is RESOURCE_EXHAUSTED as soon as its length is known") {
  SessionOptions options;
  options.limits.request_bytes_max = 100;
  options.limits.receive_slack_bytes = 20;
  TestServer server(options);
  server.receive(server.write.call(1, put, std::string(120, 'x')));
  CHECK(server.call().message.size() == 120);
  server.receive(server.write.headers(3, grpc_headers(put), false) +
                 FrameWriter::data(3, prefixed(std::string(121, 'x')).substr(0, 5), false));
  CHECK(server.lines() == Lines{"HEADERS 3 end: :status=200 content-type=application/grpc grpc-status=8 "
                                "grpc-message=grpc: received message larger than max (121 vs. 120) "
                                "grpc-accept-encoding=identity,gzip",
                                "RST_STREAM 3 code=0"});
}

TEST_CASE("grpc-timeout becomes a deadline, and a request that arrives after it is DEADLINE_EXCEEDED") {
  TestServer server;
  testing::Headers headers = grpc_headers(put);
  headers.emplace_back("grpc-timeout", "5S");
  server.receive(server.write.headers(1, headers, false));
  const Instant deadline = server.now + Duration::seconds(5);
  server.now = server.now + Duration::seconds(4);
  server.receive(FrameWriter::data(1, prefixed("in time"), true));
  CHECK(server.call().context.deadline == deadline);
  server.receive(server.write.headers(3, headers, false));
  server.now = server.now + Duration::seconds(5);
  server.receive(FrameWriter::data(3, prefixed("late"), true));
  CHECK(server.events.empty());
  CHECK(server.lines() == Lines{"HEADERS 3 end: :status=200 content-type=application/grpc grpc-status=4 "
                                "grpc-message=context deadline exceeded grpc-accept-encoding=identity,gzip"});
}

TEST_CASE("a reset stream cancels its call once, and one without a call cancels nothing") {
  TestServer server;
  server.receive(server.write.call(1, put, "question"));
  const CallReceived call = server.call();
  server.receive(FrameWriter::reset(1, 8));
  CHECK(server.events == std::vector<CallEvent>{CallCanceled{call.id}});
  CHECK(server.session.calls_open() == 0);
  server.events.clear();
  server.receive(server.write.headers(3, grpc_headers(put), false) + FrameWriter::reset(3, 8));
  CHECK(server.events.empty());
  server.session.close(server.events);
  CHECK(server.events.empty());
}

TEST_CASE("a closed connection cancels every call that has no answer") {
  TestServer server;
  server.receive(server.write.call(1, put, "a"));
  server.receive(server.write.call(3, put, "b"));
  const CallReceived first = server.call();
  const CallReceived second = server.call();
  server.reply(first.stream, Bytes::copy_of("x"));
  server.session.close(server.events);
  CHECK(server.events == std::vector<CallEvent>{CallCanceled{second.id}});
}

TEST_CASE("a stream that the session itself must reset cancels its call when the reset is sent") {
  TestServer server;
  server.receive(server.write.call(1, put, "question"));
  const CallReceived call = server.call();
  server.receive(FrameWriter::window_update(1, 0x7fffffff));
  CHECK(server.lines() == Lines{"RST_STREAM 1 code=3"});
  CHECK(server.events == std::vector<CallEvent>{CallCanceled{call.id}});
}

}  // namespace
}  // namespace metastore::api::http2_session_test
