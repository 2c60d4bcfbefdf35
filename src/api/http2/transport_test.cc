// The rules of HTTP/2 itself, seen through a session.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "api/http2/http2_server_test.h"

namespace metastore::api::transport_test {
namespace {

using testing::FrameWriter;
using testing::grpc_headers;
using testing::Lines;
using testing::prefixed;
using testing::TestServer;

constexpr std::string_view put = "/etcdserverpb.KV/Put";
constexpr std::string_view watch = "/etcdserverpb.Watch/Watch";
enum : std::uint8_t {
  data,
  headers,
  priority,
  reset,
  settings,
  push_promise,
  ping,
  goaway,
  window_update,
  continuation
};
enum : std::uint8_t { ack = 1, end_stream = 1, end_headers = 4, padded = 8, has_priority = 32 };

std::string frame(int type, int flags, std::int32_t stream, std::size_t zeros) {
  return FrameWriter::frame(type, flags, stream, std::string(zeros, '\0'));
}

std::string block_of(TestServer& server, const testing::Headers& fields) {
  return server.write.headers(1, fields, false).substr(9);
}

Lines usual_answer(int stream) {
  const std::string number = std::to_string(stream);
  return {"HEADERS " + number + ": :status=200 content-type=application/grpc", "DATA " + number + " 6",
          "HEADERS " + number + " end: grpc-status=0"};
}

TEST_CASE("padding, priorities, continued blocks, unknown frames and trailers leave a request as it is") {
  for (std::size_t piece = 1; piece < 200; ++piece) {
    TestServer server;
    const std::string block = block_of(server, grpc_headers(put));
    std::string bytes = frame(priority, 0, 1, 5) + frame(200, 255, 1, 30);
    bytes += FrameWriter::frame(headers, padded | has_priority, 1, "\3wwwww" + block.substr(0, 7) + "ppp");
    bytes += frame(continuation, 0, 1, 0) + FrameWriter::frame(continuation, end_headers, 1, block.substr(7));
    bytes += FrameWriter::frame(data, padded, 1, "\2" + prefixed("question") + "pp") + frame(data, padded, 1, 1);
    bytes += server.write.headers(1, {{"token", "late"}}, true);
    for (std::size_t at = 0; at < bytes.size(); at += piece) server.receive(std::string_view(bytes).substr(at, piece));
    const CallReceived call = server.call();
    CHECK(call.message.view() == "question");
    CHECK(call.context.credentials.token.empty());
    CHECK(server.lines() == Lines{"WINDOW_UPDATE 1 +3", "WINDOW_UPDATE 1 +1"});
  }
}

TEST_CASE("a connection error gets its code, and cancels the calls") {
  const auto code_for = [](const std::string& bytes) {
    TestServer server;
    server.receive(server.write.call(3, put, "open"));
    const CallReceived call = server.call();
    server.receive(bytes);
    CHECK(server.events == std::vector<CallEvent>{CallCanceled{call.id}});
    const Lines lines = server.lines();
    CHECK(server.session.is_finished());
    REQUIRE(!lines.empty());
    REQUIRE(lines.back().starts_with("GOAWAY"));
    return std::stoi(lines.back().substr(lines.back().find("code=") + 5));
  };
  for (const std::string& bytes : {
           frame(data, 0, 0, 1),
           frame(data, 0, 5, 1),
           FrameWriter::frame(data, padded, 3, "\2x"),
           frame(headers, end_headers, 0, 0),
           frame(headers, end_headers, 6, 0),
           frame(headers, 0, 5, 0) + frame(ping, 0, 0, 8),
           frame(headers, 0, 5, 0) + frame(continuation, 0, 7, 0),
           frame(continuation, end_headers, 3, 0),
           frame(reset, 0, 5, 4),
           frame(settings, 0, 3, 0),
           FrameWriter::settings({{2, 2}}),
           FrameWriter::settings({{5, 16'383}}),
           frame(push_promise, end_headers, 3, 4),
           frame(ping, 0, 3, 8),
           frame(goaway, 0, 3, 8),
           FrameWriter::window_update(0, 0),
           FrameWriter::window_update(5, 1),
       }) {
    CHECK(code_for(bytes) == 1);
  }
  CHECK(code_for(FrameWriter::window_update(0, 0x7fff'ffff)) == 3);
  CHECK(code_for(FrameWriter::settings({{4, 0x8000'0000}})) == 3);
  for (const std::string& bytes :
       {frame(data, 0, 3, 16'385), frame(data, padded, 3, 0), frame(headers, has_priority, 5, 4),
        frame(priority, 0, 3, 4), frame(reset, 0, 3, 5), frame(settings, 0, 0, 7), frame(settings, ack, 0, 6),
        frame(ping, 0, 0, 9), frame(window_update, 0, 0, 3)}) {
    CHECK(code_for(bytes) == 6);
  }
  CHECK(code_for(FrameWriter::frame(headers, end_headers, 5, "\xff\x7f")) == 9);

  const auto repeated = [](const std::string& bytes, int times) {
    std::string all;
    while (times-- > 0) all += bytes;
    return all;
  };
  CHECK(code_for(frame(settings, 0, 0, 600)) == 11);
  CHECK(code_for(repeated(FrameWriter::settings(), 1'001)) == 11);
  CHECK(code_for(frame(headers, 0, 5, 0) + repeated(frame(continuation, 0, 5, 0), 130'000)) == 11);
}

TEST_CASE("a stream error resets only that stream, and counts like a reset by the client") {
  SessionOptions options;
  options.limits.resets_burst_max = 4;
  options.limits.stream_window_bytes = 100;
  TestServer server(options);
  const auto opened = [&](std::int32_t stream) { return server.write.headers(stream, grpc_headers(put), false); };
  const auto answer = [&](const std::string& first, const std::string& second) {
    server.receive(first + second);
    return server.lines();
  };
  CHECK(answer(server.write.call(1, put, "x"), frame(data, 0, 1, 1)) == Lines{"RST_STREAM 1 code=5"});
  CHECK(answer(opened(3), frame(data, 0, 3, 101)) == Lines{"RST_STREAM 3 code=3"});
  CHECK(answer(opened(5), FrameWriter::window_update(5, 0)) == Lines{"RST_STREAM 5 code=1"});
  CHECK(answer(opened(7), frame(headers, end_headers, 7, 0)) == Lines{"RST_STREAM 7 code=1"});
  CHECK(server.session.calls_open() == 0);
  CHECK(answer(opened(9), FrameWriter::window_update(9, 0)).back() == "GOAWAY last=9 code=11 too_many_resets");
}

TEST_CASE("the headers of a refused stream still enter the table") {
  SessionOptions options;
  options.limits.connection_streams_max = 1;
  TestServer server(options);
  testing::Headers fields = grpc_headers(put);
  fields.emplace_back("token", "first named here");
  server.receive(server.write.call(1, put, "a"));
  server.receive(server.write.headers(3, fields, false));
  CHECK(server.lines() == Lines{"RST_STREAM 3 code=7"});
  server.reply(server.call().stream, Bytes::copy_of("x"));
  CHECK(server.lines() == usual_answer(1));
  server.receive(server.write.headers(5, fields, false) + FrameWriter::data(5, prefixed("b"), true));
  CHECK(server.call().context.credentials.token == "first named here");
}

TEST_CASE("the usual headers stay right when errors or settings change the table") {
  TestServer server;
  for (int stream = 1; stream < 100; stream += 2) {
    if (stream == 41 || stream == 71) server.receive(FrameWriter::settings({{1, stream == 41 ? 0 : 4'096}}));
    server.receive(server.write.call(stream, put, "x"));
    server.lines();
    if (stream % 7 == 0) {
      server.session.finish(server.call().stream, {StatusCode::internal, std::to_string(stream)});
      CHECK(server.lines().size() == 1);
    } else {
      server.reply(server.call().stream, Bytes::copy_of("x"));
      CHECK(server.lines() == usual_answer(stream));
    }
  }
}

TEST_CASE("a new first window applies to open streams, and may make theirs negative") {
  TestServer server;
  server.receive(FrameWriter::settings({{4, 10}}) + server.write.call(1, put, "x"));
  server.reply(server.call().stream, Bytes::copy_of(std::string(95, 'r')));
  CHECK(server.lines().back() == "DATA 1 10");
  server.receive(FrameWriter::settings({{4, 4}}) + FrameWriter::window_update(1, 6));
  CHECK(server.lines() == Lines{"SETTINGS ack"});
  server.receive(FrameWriter::settings({{4, 24}}));
  CHECK(server.lines() == Lines{"SETTINGS ack", "DATA 1 20"});
}

TEST_CASE("an error passes replies that wait for the connection's window") {
  TestServer server;
  server.receive(FrameWriter::settings({{4, 1'000'000}}) + server.write.call(1, put, "x"));
  server.reply(server.call().stream, Bytes::copy_of(std::string(100'000, 'r')));
  server.lines();
  server.receive(server.write.call(3, put, "x"));
  server.session.finish(server.call().stream, {StatusCode::internal, "no"});
  CHECK(server.session.waiting_frames() == 1);
  CHECK(server.lines().at(0).starts_with("HEADERS 3 end:"));
  CHECK(server.session.waiting_frames() == 0);
}

TEST_CASE("events go before large replies, and do not stop them") {
  TestServer server;
  server.receive(FrameWriter::settings({{4, 100'000'000}}) + FrameWriter::window_update(0, 100'000'000));
  server.receive(server.write.call(1, put, "x"));
  server.reply(server.call().stream, Bytes::copy_of(std::string(1'000'000, 'r')));
  server.receive(server.write.headers(3, grpc_headers(watch), false));
  Bytes events = Bytes::copy_of(std::string(1'000'000, 'e'));
  server.session.send(StreamId(3), events.size(), {&events, 1});
  Lines lines = server.lines();
  std::erase_if(lines, [](const std::string& line) { return !line.starts_with("DATA"); });
  CHECK(lines.front() == "DATA 3 16384");
  CHECK(std::count(lines.begin(), lines.begin() + 34, "DATA 1 16384") == 2);
}

TEST_CASE("after the client's GOAWAY the connection ends with its last answer") {
  TestServer server;
  server.receive(server.write.call(1, put, "x") + frame(goaway, 0, 0, 20));
  CHECK(!server.session.is_finished());
  server.reply(server.call().stream, Bytes::copy_of("x"));
  CHECK(server.lines() == usual_answer(1));
  CHECK(server.session.is_finished());
}

}  // namespace
}  // namespace metastore::api::transport_test
