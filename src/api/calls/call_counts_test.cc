#include "api/calls/call_counts.h"

#include <doctest/doctest.h>

#include <string>

#include "api/grpc/rpc.h"
#include "api/testing/test_member.h"

namespace metastore::api::call_counts_test {
namespace {

using testing::TestClient;
using testing::TestMember;

constexpr std::string_view put = "/etcdserverpb.KV/Put";

TEST_CASE("calls are counted when they begin and when they end, however they end") {
  TestMember member;
  TestClient client(member);
  client.http2.call(put, Bytes::copy_of("12345"), std::nullopt, {{"client-api-version", "3.5"}});
  client.http2.call(put, Bytes::copy_of("1"), std::nullopt, {{"client-api-version", std::string(24, '9')}});
  const StreamId canceled = client.http2.call(put, Bytes(), std::nullopt);
  client.http2.call(put, Bytes(), std::nullopt, {{"client-api-version", "\xff"}});
  client.exchange();
  REQUIRE(client.results.size() == 1);
  CHECK(client.results[0].code == StatusCode::invalid_argument);
  CHECK(client.results[0].text == "etcdserver: invalid client api version");
  member.loop.advance(Duration::milliseconds(7));
  member.answer(RequestId(1), Bytes::copy_of("abc"));
  member.answer(RequestId(2), ErrorCode::empty_key);
  client.http2.cancel(canceled, client.results);
  client.exchange();
  member.answer(RequestId(3), Bytes());
  const CallCounts& counts = member.gateway.call_counts();
  const MethodCounts& puts = counts.of(kv::Method::put);
  CHECK(puts.started == 3);
  CHECK(puts.messages_received == 3);
  CHECK(puts.messages_sent == 1);
  CHECK(puts.handled[static_cast<std::size_t>(StatusCode::ok)] == 1);
  CHECK(puts.handled[static_cast<std::size_t>(StatusCode::invalid_argument)] == 1);
  CHECK(puts.handled[static_cast<std::size_t>(StatusCode::canceled)] == 1);
  CHECK(puts.handling_nanoseconds.view().sum == 3 * 7'000'000);
  CHECK(counts.received_bytes() == 6);
  CHECK(counts.sent_bytes() == 3);
  REQUIRE(counts.versions().size() == 3);
  CHECK(counts.versions()[0].version.text() == "3.5");
  CHECK(counts.versions()[1].version.text() == "other");
  CHECK(counts.versions()[2].version.text() == "unknown");
  CHECK(counts.versions()[2].unary == 1);
}

TEST_CASE("RangeStream counts as a stream, though it has one request") {
  CHECK(grpc_type(kv::Method::range) == "unary");
  CHECK(grpc_type(kv::Method::range_stream) == "server_stream");
  CHECK(grpc_type(kv::Method::watch) == "bidi_stream");
  CallCounts counts;
  counts.started(kv::Method::range_stream, ClientVersion());
  CHECK(counts.versions()[0].streams == 1);
  CHECK(counts.versions()[0].unary == 0);
}

TEST_CASE("the number of client versions that are counted is limited") {
  CallCounts counts;
  for (int i = 0; i < 1'000; ++i) counts.started(kv::Method::range, ClientVersion(std::to_string(i)));
  CHECK(counts.versions().size() == 33);
  CHECK(counts.versions().back().version.text() == "other");
  CHECK(counts.versions().back().unary == 1'000 - 32);
}

TEST_CASE("each call reaches the inbox with the credentials of its own caller") {
  testing::TestMember member;
  testing::TestClient client(member);
  client.socket.common_name = "ann";
  const std::string_view path = "/etcdserverpb.KV/Put";
  client.http2.call(path, Bytes(), std::nullopt, {{"token", "a"}, {"authorization", "b"}});
  client.exchange();
  client.http2.call(path, Bytes(), std::nullopt, {{"authorization", "b"}, {"token", "c"}});
  client.exchange();
  client.http2.open("/etcdserverpb.Watch/Watch", std::nullopt, {{"authorization", "Bearer d"}});
  member.answer(RequestId(1), Bytes());
  client.exchange();
  client.http2.call(path, Bytes(), std::nullopt);
  client.exchange();
  member.exchange(member.connect(), "GET /health HTTP/1.0\r\n\r\n");
  CHECK(member.inbox.callers ==
        std::vector<port::Credentials>{{"a", "ann"}, {"c", "ann"}, {"d", "ann"}, {"", "ann"}, {.is_member = true}});
  CHECK(member.inbox.addresses ==
        std::vector<std::string>{"127.0.0.1:1", "127.0.0.1:1", "127.0.0.1:1", "127.0.0.1:1", ""});
}

}  // namespace
}  // namespace metastore::api::call_counts_test
