#include <doctest/doctest.h>

#include "api/testing/frames.h"
#include "api/testing/test_member.h"

namespace metastore::api::deadlines_test {
namespace {

using testing::FakeSocket;
using testing::FrameWriter;
using testing::TestClient;
using testing::TestMember;

constexpr std::string_view put = "/etcdserverpb.KV/Put";
constexpr std::string_view watch = "/etcdserverpb.Watch/Watch";
constexpr Duration timeout = Duration::seconds(60);
constexpr Duration moment = Duration::milliseconds(1);
constexpr int end_headers = 4;

/// A client that sends frames by hand, and whose socket takes everything unless a test says otherwise.
struct SlowClient {
  explicit SlowClient(SessionOptions options = {}) : member(options), socket(member.connect()) {}

  void send(std::string_view bytes) { member.exchange(socket, bytes); }
  /// Whether the connection ends after this time, and not before.
  bool ends_after(Duration time) {
    member.loop.advance(time - moment);
    member.loop.settle();
    if (socket.destroyed) return false;
    member.loop.advance(moment);
    member.loop.settle();
    return socket.destroyed;
  }
  bool lasts_for(Duration time) {
    member.loop.advance(time);
    member.loop.settle();
    return !socket.destroyed;
  }

  TestMember member;
  FakeSocket& socket;
  FrameWriter write;
};

TEST_CASE("an incomplete preface times out, wherever it stops") {
  const std::string preface = FrameWriter::preface() + FrameWriter::settings();
  for (std::size_t size = 0; size < preface.size(); ++size) {
    CAPTURE(size);
    SlowClient slow;
    if (size > 0) slow.send(preface.substr(0, size));
    CHECK(slow.ends_after(timeout));
  }
  SlowClient idle;
  idle.send(preface);
  CHECK(idle.lasts_for(timeout * 3));
}

TEST_CASE("headers that arrive slowly time out, counted from their beginning") {
  SlowClient slow;
  slow.send(FrameWriter::opening());
  CHECK(slow.lasts_for(timeout));
  const std::string head = slow.write.headers(1, testing::grpc_headers(put), false).substr(9);
  slow.send(FrameWriter::frame(1, 0, 1, head));
  for (int i = 0; i < 5; ++i) {
    CHECK(slow.lasts_for(timeout / 6));
    slow.send(FrameWriter::frame(9, 0, 1, {}));
  }
  CHECK(slow.ends_after(timeout / 6));
}

TEST_CASE("complete headers end their timeout, and the message has its own, counted from its last part") {
  SlowClient slow;
  const std::string head = slow.write.headers(1, testing::grpc_headers(put), false).substr(9);
  const std::string message = testing::prefixed("question");
  slow.send(FrameWriter::opening() + FrameWriter::frame(1, 0, 1, head));
  CHECK(slow.lasts_for(timeout - moment));
  slow.send(FrameWriter::frame(9, end_headers, 1, {}));
  for (const char byte : message) {
    slow.send(FrameWriter::data(1, std::string(1, byte), false));
    CHECK(slow.lasts_for(timeout - moment));
  }
  slow.send(FrameWriter::data(1, {}, true));
  CHECK(slow.member.inbox.requests.size() == 1);
  CHECK(slow.lasts_for(timeout * 3));
  slow.send(slow.write.headers(3, testing::grpc_headers(put), false) +
            FrameWriter::data(3, std::string(1, '\0'), false));
  CHECK(slow.ends_after(timeout));
}

TEST_CASE("the message that has been silent for longest times out, whatever the others do") {
  SlowClient slow;
  slow.send(FrameWriter::opening());
  for (const std::int32_t stream : {1, 3, 5, 7}) {
    slow.send(slow.write.headers(stream, testing::grpc_headers(put), false));
    slow.lasts_for(Duration::seconds(1));
  }
  slow.send(FrameWriter::reset(1, 8));
  slow.send(FrameWriter::data(3, testing::prefixed("whole"), true));
  slow.send(FrameWriter::data(7, std::string(1, '\0'), false));
  CHECK(slow.ends_after(timeout - Duration::seconds(2)));
}

TEST_CASE("a stream may be silent between its messages, not within one") {
  SlowClient slow;
  slow.send(FrameWriter::opening() + slow.write.headers(1, testing::grpc_headers(watch), false));
  slow.send(FrameWriter::data(1, testing::prefixed("request"), false));
  CHECK(slow.lasts_for(timeout * 3));
  const std::string message = testing::prefixed("another");
  slow.send(FrameWriter::data(1, message.substr(0, 7), false));
  CHECK(slow.lasts_for(timeout - moment));
  slow.send(FrameWriter::data(1, message.substr(7), false));
  CHECK(slow.lasts_for(timeout * 3));
  slow.send(FrameWriter::data(1, std::string(1, '\0'), false));
  CHECK(slow.ends_after(timeout));
}

TEST_CASE("a JSON stream may be silent before its first object, not within it") {
  SlowClient slow;
  slow.send(FrameWriter::opening() +
            slow.write.headers(
                1, {{":method", "POST"}, {":scheme", "http"}, {":path", "/v3/watch"}, {":authority", "a"}}, false));
  CHECK(slow.lasts_for(timeout * 3));
  slow.send(FrameWriter::data(1, "\n", false));
  CHECK(slow.lasts_for(timeout * 3));
  slow.send(FrameWriter::data(1, "{", false));
  CHECK(slow.ends_after(timeout));
}

TEST_CASE("an HTTP/1.1 request that arrives slowly times out, counted from its beginning") {
  SlowClient slow;
  const std::string version = "GET /version HTTP/1.1\r\nHost: x\r\n\r\n";
  slow.send(version);
  CHECK(slow.lasts_for(timeout * 3));
  slow.send(version + version.substr(0, 5));
  for (int i = 0; i < 5; ++i) {
    CHECK(slow.lasts_for(timeout / 6));
    slow.send("x");
  }
  CHECK(slow.ends_after(timeout / 6));
}

TEST_CASE("the body of an HTTP/1.1 request may take long while it arrives") {
  SlowClient slow;
  slow.send("POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\n");
  for (int i = 0; i < 5; ++i) {
    CHECK(slow.lasts_for(timeout - moment));
    slow.send(" ");
  }
  CHECK(slow.ends_after(timeout));
}

TEST_CASE("a client may take nothing of its replies for long, if no other needs the memory") {
  SlowClient slow;
  slow.send(FrameWriter::opening() + slow.write.call(1, put, "a"));
  slow.member.answer(RequestId(1), Bytes::copy_of(std::string(1'000'000, 'a')));
  slow.member.loop.settle();
  CHECK(slow.socket.writing);
  CHECK(slow.lasts_for(timeout * 10));
}

TEST_CASE("during an election, a call that requires a leader waits for one") {
  for (const bool is_elected : {true, false}) {
    TestMember member;
    member.facts.leader = false;
    member.facts.leader_awaited_until = member.loop.now() + Duration::seconds(1);
    TestClient client(member);
    client.http2.call(put, Bytes(), std::nullopt, {{"hasleader", "true"}});
    client.exchange();
    member.loop.advance(Duration::milliseconds(900));
    client.exchange();
    CHECK(member.inbox.requests.size() + client.results.size() == 0);
    member.facts.leader = is_elected;
    member.report();
    member.loop.settle();
    CHECK(member.inbox.requests.size() == (is_elected ? 1 : 0));
    member.loop.advance(Duration::milliseconds(200));
    client.exchange();
    CHECK(member.inbox.requests.size() == (is_elected ? 1 : 0));
    REQUIRE(client.results.size() == (is_elected ? 0 : 1));
    CHECK((is_elected || client.results[0].text == "etcdserver: no leader"));
  }
}

}  // namespace
}  // namespace metastore::api::deadlines_test
