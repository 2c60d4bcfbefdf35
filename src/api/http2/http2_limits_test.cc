#include <doctest/doctest.h>

#include <algorithm>

#include "api/http2/http2_server_test.h"
#include "api/testing/lone_account.h"

namespace metastore::api::http2_limits_test {
namespace {

using testing::FrameReader;
using testing::FrameWriter;
using testing::grpc_headers;
using testing::Lines;
using testing::prefixed;
using testing::TestServer;
using testing::unlimited;

constexpr std::string_view put = "/etcdserverpb.KV/Put";

TEST_CASE("a reply waits for the client's flow control, on its stream and on the connection") {
  TestServer server;
  server.receive(FrameWriter::settings({{4, 10}}));
  CHECK(server.lines() == Lines{"SETTINGS ack"});
  server.receive(server.write.call(1, put, "question"));
  server.reply(server.call().stream, Bytes::copy_of(std::string(70'000, 'r')));
  CHECK(server.lines() == Lines{"HEADERS 1: :status=200 content-type=application/grpc", "DATA 1 10"});
  CHECK(server.session.waiting_bytes() == 69'995);
  server.receive(FrameWriter::window_update(1, 100'000));
  CHECK(server.lines() == Lines{"DATA 1 16384", "DATA 1 16384", "DATA 1 16384", "DATA 1 16373"});
  server.receive(FrameWriter::window_update(0, 100'000));
  CHECK(server.lines() == Lines{"DATA 1 4470", "HEADERS 1 end: grpc-status=0"});
  CHECK(server.reader.body(1) == prefixed(std::string(70'000, 'r')));
  CHECK(server.session.waiting_bytes() == 0);
}

TEST_CASE("a reply that is canceled half-way is dropped") {
  TestServer server;
  server.receive(FrameWriter::settings({{4, 10}}));
  server.receive(server.write.call(1, put, "question"));
  server.reply(server.call().stream, Bytes::copy_of(std::string(100, 'r')));
  server.lines();
  CHECK(server.session.waiting_bytes() == 95);
  server.receive(FrameWriter::reset(1, 8));
  CHECK(server.session.waiting_bytes() == 0);
  CHECK(server.events.empty());
}

TEST_CASE("flow control lets the client send again as its bytes are read") {
  SessionOptions options;
  options.limits.stream_window_bytes = 1'000;
  options.limits.connection_window_bytes = 65'535;
  TestServer server(options);
  server.receive(server.write.headers(1, grpc_headers(put), false));
  const std::string body = prefixed(std::string(40'000, 'x'));
  std::uint64_t granted = 1'000;
  bool connection_granted = false;
  for (std::size_t at = 0; at < body.size();) {
    const std::size_t piece = std::min<std::size_t>({granted, body.size() - at, 700});
    REQUIRE(piece > 0);
    server.receive(FrameWriter::data(1, std::string_view(body).substr(at, piece), at + piece == body.size()));
    at += piece;
    granted -= piece;
    for (const std::string& line : server.lines()) {
      if (line.starts_with("WINDOW_UPDATE 1 +")) granted += std::stoul(line.substr(17));
      if (line.starts_with("WINDOW_UPDATE 0 +")) connection_granted = true;
    }
  }
  CHECK(server.call().message.size() == 40'000);
  CHECK(connection_granted);
}

TEST_CASE("output is written in portions of bounded size, whatever the client's window allows") {
  TestServer server;
  server.receive(FrameWriter::settings({{4, 0x7fffffff}}) + FrameWriter::window_update(0, 0x7fff0000));
  server.receive(server.write.call(1, put, "question"));
  server.reply(server.call().stream, Bytes::copy_of(std::string(3'000'000, 'r')));
  std::string all;
  int portions = 0;
  for (;; ++portions) {
    Rope out;
    server.session.write_to(out, 100'000, server.events);
    CHECK(out.size() <= 100'000 + 16'384 + 9);
    if (out.empty()) break;
    all += std::move(out).join();
  }
  CHECK(portions > 20);
  server.reader.read(all);
  CHECK(server.reader.body(1) == prefixed(std::string(3'000'000, 'r')));
}

TEST_CASE("large replies share the connection fairly") {
  TestServer server;
  server.receive(server.write.call(1, put, "a"));
  server.receive(server.write.call(3, put, "b"));
  server.reply(server.call().stream, Bytes::copy_of(std::string(60'000, 'r')));
  server.reply(server.call().stream, Bytes::copy_of(std::string(20'000, 'r')));
  const Lines lines = server.lines();
  const auto second_ends = std::find(lines.begin(), lines.end(), "HEADERS 3 end: grpc-status=0");
  const auto first_ends = std::find(lines.begin(), lines.end(), "HEADERS 1 end: grpc-status=0");
  CHECK(second_ends != lines.end());
  CHECK(first_ends == lines.end());
}

TEST_CASE("pings without a call are answered twice, then the connection ends with too_many_pings") {
  TestServer server;
  for (int i = 0; i < 3; ++i) {
    server.receive(FrameWriter::ping());
    CHECK(server.lines() == Lines{"PING ack"});
    server.now = server.now + Duration::seconds(10);
  }
  server.receive(FrameWriter::ping());
  const Lines lines = server.lines();
  REQUIRE(!lines.empty());
  CHECK(lines.back() == "GOAWAY last=0 code=11 too_many_pings");
  CHECK(server.session.is_finished());
}

TEST_CASE("pings during a call are allowed every keepalive_min_time, and data that we send resets the count") {
  TestServer server;
  server.receive(server.write.call(1, put, "long"));
  for (int i = 0; i < 20; ++i) {
    server.receive(FrameWriter::ping());
    CHECK(server.lines() == Lines{"PING ack"});
    server.now = server.now + Duration::seconds(5);
  }
  for (int i = 0; i < 20; ++i) {
    server.receive(FrameWriter::ping() + FrameWriter::ping());
    server.receive(server.write.call(3 + 2 * i, put, "short"));
    server.events.erase(server.events.begin(), server.events.end() - 1);
    server.reply(server.call().stream, Bytes());
    CHECK(server.lines().size() == 5);
  }
  CHECK(!server.session.is_finished());
}

TEST_CASE("resets are limited by the given time, and a thousand at once are allowed") {
  SessionOptions options;
  options.limits.resets_burst_max = 3'000;
  options.limits.resets_a_second = 100;
  TestServer server(options);
  std::int32_t stream = 1;
  const auto reset_calls = [&](int count) {
    for (int i = 0; i < count; ++i, stream += 2) {
      server.receive(server.write.call(stream, put, "x") + FrameWriter::reset(stream, 8));
    }
    return server.lines();
  };
  CHECK(reset_calls(3'000).empty());
  server.now = server.now + Duration::seconds(1);
  CHECK(reset_calls(100).empty());
  CHECK(!server.session.is_finished());
  const std::string last = std::to_string(stream);
  CHECK(reset_calls(1) == Lines{"GOAWAY last=" + last + " code=11 too_many_resets"});
  CHECK(server.session.is_finished());
}

TEST_CASE("at shutdown new streams are ignored and the open ones get their answers") {
  TestServer server;
  server.receive(server.write.call(1, put, "a"));
  const CallReceived call = server.call();
  server.session.begin_shutdown();
  CHECK(server.lines() == Lines{"GOAWAY last=2147483647 code=0", "PING"});
  server.session.end_shutdown();
  CHECK(server.lines() == Lines{"GOAWAY last=1 code=0"});
  CHECK(!server.session.is_finished());
  server.receive(server.write.call(3, put, "b"));
  CHECK(server.events.empty());
  CHECK(server.lines().empty());
  server.reply(call.stream, Bytes::copy_of("x"));
  CHECK(server.lines().size() == 3);
  CHECK(server.session.is_finished());
}

TEST_CASE("at shutdown an idle session is finished once GOAWAY is sent") {
  TestServer server;
  server.session.end_shutdown();
  CHECK(server.lines() == Lines{"GOAWAY last=0 code=0"});
  CHECK(server.session.is_finished());
}

TEST_CASE("a dismissed client gets GOAWAY at once, but one built on gRPC's C core only at its first stream") {
  const Lines goaway = {"GOAWAY last=0 code=0"};
  for (const bool is_grpc_core : {false, true}) {
    TestServer server;
    server.receive(is_grpc_core ? FrameWriter::settings({{0xfe03, 1}}) : FrameWriter::settings({{4, 100'000}}));
    server.lines();
    server.session.dismiss();
    CHECK(server.lines() == (is_grpc_core ? Lines{} : goaway));
    server.receive(server.write.call(1, put, "a"));
    CHECK(server.lines() == (is_grpc_core ? goaway : Lines{}));
    CHECK(server.events.empty());
  }
}

TEST_CASE("bytes that break HTTP/2 end the connection and cancel its calls") {
  TestServer server;
  server.receive(server.write.call(1, put, "a"));
  const CallReceived call = server.call();
  server.receive(FrameWriter::data(0, "no stream", false));
  const Lines lines = server.lines();
  REQUIRE(!lines.empty());
  CHECK(lines.back().starts_with("GOAWAY last=1 code=1"));
  CHECK(server.session.is_finished());
  server.session.close(server.events);
  CHECK(server.events == std::vector<CallEvent>{CallCanceled{call.id}});
}

TEST_CASE("a wrong preface gets GOAWAY with PROTOCOL_ERROR") {
  RequestIds ids;
  testing::LoneAccount lone;
  Http2Session session(SessionOptions{}, ids, lone.account);
  std::vector<CallEvent> events;
  session.receive("PRI * HTTP/2.0\r\n\r\nXX", Instant(), events);
  Rope out;
  session.write_to(out, unlimited, events);
  const Lines lines = FrameReader().read(std::move(out).join());
  REQUIRE(!lines.empty());
  CHECK(lines.back().starts_with("GOAWAY last=0 code=1"));
  CHECK(session.is_finished());
}

TEST_CASE("more streams than the settings allow are refused") {
  SessionOptions options;
  options.limits.connection_streams_max = 2;
  TestServer server(options);
  server.receive(server.write.call(1, put, "a"));
  server.receive(server.write.call(3, put, "b"));
  CHECK(server.events.size() == 2);
  server.receive(server.write.call(5, put, "c"));
  CHECK(server.events.size() == 2);
}

}  // namespace
}  // namespace metastore::api::http2_limits_test
