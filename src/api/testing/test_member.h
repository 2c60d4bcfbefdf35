// A gateway with fake ports, and a gRPC client of it, for the gateway's tests. The test plays the replica: it reads
// requests from the inbox and answers them.
#ifndef METASTORE_API_TESTING_TEST_MEMBER_H_
#define METASTORE_API_TESTING_TEST_MEMBER_H_

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/gateway.h"
#include "api/http2/http2_client.h"
#include "api/testing/fake_ports.h"
#include "api/testing/frames.h"
#include "core/base/assert.h"
#include "core/base/variant.h"

namespace metastore::api::testing {

struct TestMember {
  explicit TestMember(SessionOptions session_options = {}) : gateway(session_options, loop, inbox, facts) {
    gateway.log_to(log);
    facts.limits = session_options.limits;
    inbox.memory = &facts.charged;
  }

  FakeSocket& connect() { return connect_to(gateway); }
  FakeSocket& connect_to(port::Acceptor& acceptor) {
    sockets.push_back(std::make_unique<FakeSocket>());
    acceptor.on_accepted(std::make_unique<FakeConnection>(*sockets.back()));
    return *sockets.back();
  }
  /// Sends `bytes` and returns what comes back once every task has run and every socket has taken its bytes.
  std::string exchange(FakeSocket& socket, std::string_view bytes = {}) {
    if (!bytes.empty()) socket.user->on_bytes(bytes);
    settle();
    return socket.take();
  }
  void settle() {
    loop.settle();
    for (bool drained = true; drained;) {
      drained = false;
      for (const auto& socket : sockets) {
        if (socket->destroyed || !socket->writing) continue;
        socket->drain();
        loop.settle();
        drained = true;
      }
    }
    if (const std::string miscount = checks_counts ? gateway.miscount() : ""; !miscount.empty())
      assertion_failed(miscount.c_str(), __FILE__, __LINE__);
  }
  void answer(RequestId id, Variant<Bytes, ErrorCode> result) {
    std::vector<Reply> replies;
    replies.push_back({id, std::move(result)});
    gateway.reply(std::move(replies));
  }
  /// The replica has had a turn.
  void report(bool is_engine_behind = false, Demand demand = {}, std::vector<RequestId> executed = {}) {
    gateway.on_turn({facts.charged, is_engine_behind, demand, executed});
  }
  void close(FakeSocket& socket) {
    socket.user->on_closed();
    loop.settle();
  }

  bool checks_counts = true;  ///< Off if the test adds bytes that nothing holds.
  ManualLoop loop;
  FakeInbox inbox;
  FakeFacts facts;
  FakeLog log;
  std::vector<std::unique_ptr<FakeSocket>> sockets;
  Gateway gateway;
};

/// A gRPC client with a connection of its own.
struct TestClient {
  explicit TestClient(TestMember& of) : member(of), socket(of.connect()), http2(Http2ClientOptions{}) {}

  /// The bytes that the client has to send.
  std::string output() {
    std::string bytes;
    http2.write_to(bytes, unlimited, results);
    return bytes;
  }
  void exchange() {
    for (;;) {
      const std::string bytes = output();
      const std::string answer = member.exchange(socket, bytes);
      http2.receive(answer, results);
      if (bytes.empty() && answer.empty()) return;
    }
  }

  TestMember& member;
  FakeSocket& socket;
  Http2Client http2;
  std::vector<CallResult> results;
};

}  // namespace metastore::api::testing

#endif  // METASTORE_API_TESTING_TEST_MEMBER_H_
