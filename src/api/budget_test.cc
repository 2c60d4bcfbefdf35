#include <doctest/doctest.h>

#include "api/testing/test_member.h"

namespace metastore::api::budget_test {
namespace {

using testing::TestClient;
using testing::TestMember;
using testing::unlimited;

constexpr std::string_view put = "/etcdserverpb.KV/Put";

TEST_CASE("past the memory budget the largest connection is closed, and the others are served") {
  SessionOptions options;
  options.limits.connection_send_bytes_max = 10'000;
  options.limits.clients_bytes_max = 130'000;
  TestMember member(options);
  TestClient healthy(member);
  TestClient large(member);
  TestClient largest(member);
  for (TestClient* client : {&healthy, &large, &largest}) {
    client->http2.call(put, Bytes(), std::nullopt);
    client->exchange();
  }
  member.answer(RequestId(2), Bytes::copy_of(std::string(60'000, 'a')));
  member.answer(RequestId(3), Bytes::copy_of(std::string(50'000, 'b')));
  member.loop.settle();
  CHECK(!large.socket.destroyed);
  CHECK(!largest.socket.destroyed);
  large.socket.drain();
  member.loop.settle();
  CHECK(!large.socket.destroyed);
  largest.http2.call(put, Bytes(), std::nullopt);
  std::string bytes;
  largest.http2.write_to(bytes, unlimited, largest.results);
  largest.socket.user->on_bytes(bytes);
  member.loop.settle();
  REQUIRE(member.inbox.requests.size() == 4);
  member.answer(RequestId(4), Bytes::copy_of(std::string(50'000, 'b')));
  member.loop.settle();
  CHECK(!large.socket.destroyed);
  CHECK(largest.socket.destroyed);
  member.answer(RequestId(1), Bytes::copy_of("answer"));
  healthy.exchange();
  REQUIRE(healthy.results.size() == 1);
  CHECK(healthy.results[0].code == StatusCode::ok);
}

TEST_CASE("requests past the memory budget are refused until the replica has answered others") {
  SessionOptions options;
  options.limits.clients_bytes_max = 10'000;
  TestMember member(options);
  TestClient client(member);
  client.http2.call(put, Bytes::copy_of(std::string(6'000, 'a')), std::nullopt);
  client.exchange();
  client.http2.call(put, Bytes::copy_of(std::string(6'000, 'b')), std::nullopt);
  client.exchange();
  CHECK(member.inbox.requests.size() == 1);
  REQUIRE(client.results.size() == 1);
  CHECK(client.results[0].text == "etcdserver: too many requests");
  member.answer(RequestId(1), Bytes());
  client.http2.call(put, Bytes::copy_of(std::string(6'000, 'c')), std::nullopt);
  client.exchange();
  CHECK(member.inbox.requests.size() == 2);
}

}  // namespace
}  // namespace metastore::api::budget_test
