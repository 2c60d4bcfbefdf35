// Random bytes and damaged requests from clients, in pieces of any size, while the replica answers at random times. The
// gateway must not crash, must answer or cancel every call exactly once (it asserts that), and must have no open call
// in the end.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "api/gateway.h"
#include "api/testing/fake_ports.h"
#include "api/testing/frames.h"
#include "api/testing/lone_account.h"
#include "core/base/prng.h"

namespace metastore::api::hostile_bytes_test {
namespace {

using testing::FrameWriter;
using testing::Headers;

std::string random_bytes(Prng& prng, std::uint64_t size_max) {
  std::string bytes(prng.below(size_max + 1), '\0');
  for (char& c : bytes) c = static_cast<char>(prng.next());
  return bytes;
}

/// Without `any`, only valid calls, pings and resets.
std::string random_frame(Prng& prng, bool any, FrameWriter& write, std::int32_t& stream) {
  const auto some_stream = static_cast<std::int32_t>(prng.below(static_cast<std::uint64_t>(stream) + 3));
  Headers headers = testing::grpc_headers(prng.chance(3, 4) ? "/etcdserverpb.KV/Put" : "/etcdserverpb.Watch/Watch");
  switch (any ? prng.below(13) : 9 + prng.below(7)) {
    case 0:
      return FrameWriter::ping(prng.chance(1, 4));
    case 1:
      return FrameWriter::reset(some_stream, static_cast<std::uint32_t>(prng.below(14)));
    case 2:
      return FrameWriter::window_update(some_stream, static_cast<std::uint32_t>(prng.below(1u << prng.below(32))));
    case 3:
      return FrameWriter::settings(
          {{static_cast<int>(prng.below(8)), static_cast<std::uint32_t>(prng.below(1u << prng.below(32)))}});
    case 4:
      return FrameWriter::data(some_stream, testing::prefixed(random_bytes(prng, 50)), prng.chance(1, 2));
    case 5:
      return FrameWriter::data(some_stream, random_bytes(prng, 50), prng.chance(1, 2));
    case 6:
      return FrameWriter::frame(static_cast<int>(prng.below(12)), static_cast<int>(prng.below(256)), some_stream,
                                random_bytes(prng, 30));
    case 7:
      headers.emplace_back(prng.chance(1, 2) ? "grpc-timeout" : "hasleader", prng.chance(1, 2) ? "1m" : "true");
      return write.headers(stream += 2, headers, prng.chance(1, 4));
    case 8:
      headers.erase(headers.begin() + static_cast<std::ptrdiff_t>(prng.below(headers.size())));
      return write.headers(stream += 2, headers, prng.chance(1, 2));
    case 9:
      stream += 2;
      return write.call(stream, "/etcdserverpb.KV/Put", "x") + FrameWriter::reset(stream, 8);
    case 10:
      return FrameWriter::ping();
    default:
      return write.call(stream += 2, "/etcdserverpb.KV/Put", random_bytes(prng, prng.chance(1, 20) ? 40'000 : 100));
  }
}

std::string http2_requests(Prng& prng) {
  FrameWriter write;
  std::int32_t stream = -1;
  std::string bytes = FrameWriter::preface() + FrameWriter::settings();
  const bool any = prng.chance(1, 2);
  for (std::uint64_t frames = prng.below(30); frames > 0; --frames) bytes += random_frame(prng, any, write, stream);
  return bytes;
}

std::string http1_requests(Prng& prng) {
  constexpr std::string_view requests[] = {
      "GET /health HTTP/1.1\r\nHost: x\r\n\r\n",
      "GET /version HTTP/1.1\r\nHost: x\r\n\r\n",
      "POST /v3/kv/put HTTP/1.1\r\nContent-Length: 7\r\n\r\n{\"a\":1}",
      "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\nExpect: 100-continue\r\n\r\n4\r\nabcd\r\n0\r\n\r\n",
      "GET /health?serializable=true HTTP/1.0\r\nConnection: keep-alive\r\n\r\n",
  };
  std::string bytes;
  for (std::uint64_t count = prng.below(6); count > 0; --count) bytes += requests[prng.below(std::size(requests))];
  return bytes;
}

void damage(Prng& prng, std::string& bytes) {
  for (std::uint64_t changes = prng.below(4); changes > 0 && !bytes.empty(); --changes) {
    const std::size_t at = prng.below(bytes.size());
    const std::size_t size = prng.below(std::min<std::size_t>(bytes.size() - at, 40) + 1);
    switch (prng.below(4)) {
      case 0:
        bytes[at] = static_cast<char>(prng.next());
        break;
      case 1:
        bytes.erase(at, size);
        break;
      case 2:
        bytes.insert(at, bytes.substr(at, size));
        break;
      default:
        bytes.insert(at, random_bytes(prng, 10));
        break;
    }
  }
}

/// A gateway with a few random clients, all from one seed.
struct RandomRun {
  explicit RandomRun(std::uint64_t seed) : prng(seed, "random run"), gateway(drawn_options(prng), loop, inbox, facts) {}

  static SessionOptions drawn_options(Prng& prng) {
    SessionOptions options;
    if (prng.chance(1, 2)) return options;
    options.limits.answers_bytes_max = prng.below(50'000);
    options.limits.connection_streams_max = prng.below(10) + 1;
    options.limits.stream_window_bytes = prng.below(70'000);
    options.limits.request_bytes_max = prng.below(30'000);
    options.limits.header_bytes_max = prng.below(1'000);
    options.limits.resets_burst_max = prng.below(5);
    options.limits.connections_max = prng.below(3) + 1;
    options.keepalive_interval = Duration::milliseconds(prng.between(1, 1'000));
    options.limits.client_deadline_ms = prng.between(1, 1'000);
    options.limits.turn_requests = prng.below(5) + 1;
    options.limits.connection_write_bytes = prng.below(5'000) + 1;
    options.limits.range_bytes_a_step = prng.below(10'000) + 1;
    options.limits.clients_bytes_max = prng.below(200'000);
    options.limits.client_stall_ms = prng.below(300);
    options.limits.streams_max = prng.below(4);
    return options;
  }

  std::string requests() {
    std::string bytes = prng.chance(3, 4) ? http2_requests(prng) : http1_requests(prng);
    if (prng.chance(1, 20)) bytes = random_bytes(prng, 500);
    if (prng.chance(1, 10)) bytes = FrameWriter::preface() + random_bytes(prng, 500);
    if (prng.chance(2, 3)) damage(prng, bytes);
    return bytes;
  }

  void answer_one() {
    if (inbox.requests.empty()) return;
    const std::size_t index = prng.below(inbox.requests.size());
    std::vector<Reply> replies;
    replies.push_back({inbox.requests[index].id, ErrorCode::no_leader});
    if (prng.chance(3, 4)) replies[0].result = Bytes::copy_of(random_bytes(prng, prng.chance(1, 10) ? 100'000 : 100));
    inbox.requests.erase(inbox.requests.begin() + static_cast<std::ptrdiff_t>(index));
    gateway.reply(std::move(replies));
  }

  void drain_all() {
    for (const auto& socket : sockets) {
      if (!socket->destroyed) socket->drain();
    }
  }

  void play() {
    for (std::uint64_t clients = prng.below(4) + 1; clients > 0; --clients) {
      sockets.push_back(std::make_unique<testing::FakeSocket>());
      testing::FakeSocket& socket = *sockets.back();
      gateway.on_accepted(std::make_unique<testing::FakeConnection>(socket));
      std::string bytes = requests();
      while (!bytes.empty() && !socket.destroyed) {
        const std::size_t piece = prng.below(prng.chance(1, 2) ? bytes.size() : 20) + 1;
        if (!socket.paused) {
          socket.user->on_bytes(BytesView(bytes).substr(0, piece));
          bytes.erase(0, piece);
        }
        if (prng.chance(1, 2) || socket.paused) loop.settle();
        if (prng.chance(1, 2) || socket.paused) drain_all();
        if (prng.chance(1, 3)) answer_one();
        if (prng.chance(1, socket.paused ? 3 : 50)) loop.advance(Duration::milliseconds(prng.between(0, 300)));
      }
      if (prng.chance(1, 3) && !socket.destroyed) socket.user->on_closed();
    }
    if (prng.chance(1, 2)) gateway.begin_shutdown();
    for (int i = 0; i < 300; ++i) {
      while (!inbox.requests.empty()) answer_one();
      loop.settle();
      drain_all();
    }
    for (const auto& socket : sockets) {
      if (!socket->destroyed) socket->user->on_closed();
    }
    loop.settle();
    while (!inbox.requests.empty()) answer_one();
  }

  Prng prng;
  testing::ManualLoop loop;
  testing::FakeInbox inbox;
  testing::FakeFacts facts;
  std::vector<std::unique_ptr<testing::FakeSocket>> sockets;
  Gateway gateway;
};

TEST_CASE("no bytes from clients break the gateway or leave a call open") {
  std::uint64_t posted = 0;
  for (std::uint64_t seed = 1; seed <= 3'000; ++seed) {
    CAPTURE(seed);
    RandomRun run(seed);
    run.play();
    CHECK(run.gateway.connections() == 0);
    CHECK(run.gateway.is_idle());
    for (const Pool pool : all_pools) CHECK(run.gateway.budget().bytes(pool) == 0);
    posted += run.gateway.calls().ids().last().value();
  }
  // Enough calls must have stayed valid, or nothing was tested.
  CHECK(posted > 10'000);
}

/// Checks that `bytes` give the same events in pieces of any size, and returns them.
std::vector<CallEvent> events_of(std::string_view bytes) {
  const auto run = [bytes](std::size_t piece) {
    RequestIds ids;
    testing::LoneAccount lone;
    Http2Session session(SessionOptions{}, ids, lone.account);
    std::vector<CallEvent> events;
    for (std::size_t at = 0; at < bytes.size(); at += piece) {
      session.receive(bytes.substr(at, piece), Instant(), events);
    }
    session.close(events);
    return events;
  };
  const auto whole = run(bytes.size());
  for (std::size_t piece = 1; piece < bytes.size(); ++piece) CHECK(run(piece) == whole);
  return whole;
}

TEST_CASE("bytes after the end of a connection change nothing") {
  FrameWriter write;
  std::string bytes = FrameWriter::opening() + write.call(1, "/etcdserverpb.KV/Put", "a");
  bytes += write.call(3, "/etcdserverpb.KV/Put", "b");
  for (int i = 0; i < 5; ++i) bytes += FrameWriter::ping();
  bytes += FrameWriter::reset(3, 8);
  CHECK(events_of(bytes).size() == 4);
}

TEST_CASE("an :authority that is a URL is accepted, because etcd's clients send it") {
  FrameWriter write;
  Headers headers = testing::grpc_headers("/etcdserverpb.KV/Put");
  headers[3].second = "http://127.0.0.1:2379";
  const auto events = events_of(FrameWriter::opening() + write.headers(1, headers, false) +
                                FrameWriter::data(1, testing::prefixed("message"), true));
  REQUIRE(events.size() == 2);
  CHECK(holds_alternative<CallReceived>(events[0]));
}

TEST_CASE("a valid message is delivered although the next one in its frame is invalid") {
  FrameWriter write;
  std::string bytes = FrameWriter::opening();
  bytes += write.headers(1, testing::grpc_headers("/etcdserverpb.Watch/Watch"), false);
  bytes += FrameWriter::data(1, testing::prefixed("good") + testing::prefixed("bad", 7), false);
  const auto events = events_of(bytes);
  REQUIRE(events.size() == 3);
  CHECK(holds_alternative<StreamRequest>(events[1]));
}

}  // namespace
}  // namespace metastore::api::hostile_bytes_test
