#include "api/http2/http2_client.h"

#include <doctest/doctest.h>

#include "api/http2/http2_session.h"
#include "api/testing/lone_account.h"
#include "core/base/prng.h"

namespace metastore::api::http2_client_test {
namespace {

constexpr std::string_view put = "/etcdserverpb.KV/Put";
constexpr std::string_view watch = "/etcdserverpb.Watch/Watch";
constexpr std::size_t unlimited = 1u << 30;

/// A client and a server session that exchange their bytes in pieces of `piece`.
struct ConnectedPair {
  explicit ConnectedPair(std::size_t piece_bytes = unlimited, Http2ClientOptions client_options = {})
      : piece(piece_bytes), client(client_options), session(SessionOptions{}, ids, lone.account) {}

  /// Until neither has anything to send. Returns how many bytes were exchanged.
  std::size_t exchange() {
    std::size_t total = 0;
    for (;;) {
      std::string to_server;
      client.write_to(to_server, piece, results);
      session.receive(to_server, now, events);
      Rope written;
      session.write_to(written, piece, events);
      const std::string to_client = std::move(written).join();
      for (std::size_t at = 0; at < to_client.size(); at += piece) {
        client.receive(BytesView(to_client).substr(at, piece), results);
      }
      if (to_server.empty() && to_client.empty()) return total;
      total += to_server.size() + to_client.size();
    }
  }
  void send(StreamId stream, std::optional<std::uint64_t> message_bytes, std::vector<Bytes> parts) {
    session.send(stream, message_bytes, parts);
  }
  void reply(StreamId stream, const Bytes& message) {
    send(stream, message.size(), {message});
    session.finish(stream, {});
  }
  CallReceived call(std::size_t index) { return get_as<CallReceived>(events.at(index)); }

  std::size_t piece;
  Instant now;
  RequestIds ids;
  Http2Client client;
  testing::LoneAccount lone;
  Http2Session session;
  std::vector<CallEvent> events;
  std::vector<CallResult> results;
};

TEST_CASE("a client's call reaches the session and its answer comes back") {
  ConnectedPair pair;
  const StreamId stream = pair.client.call(put, Bytes::copy_of("question"), Duration::seconds(3));
  pair.exchange();
  REQUIRE(pair.events.size() == 1);
  CHECK(pair.call(0).message.view() == "question");
  CHECK(pair.call(0).method == kv::Method::put);
  CHECK(pair.call(0).context.deadline == pair.now + Duration::seconds(3));
  CHECK(pair.client.calls_open() == 1);
  pair.reply(pair.call(0).stream, Bytes::copy_of("answer"));
  pair.exchange();
  REQUIRE(pair.results.size() == 1);
  CHECK(pair.results[0] == CallResult{stream, StatusCode::ok, "", Bytes::copy_of("answer"), Outcome::unknown});
  CHECK(pair.client.calls_open() == 0);
}

TEST_CASE("a status arrives with its message") {
  ConnectedPair pair;
  pair.client.call(put, Bytes(), std::nullopt);
  pair.exchange();
  pair.session.finish(pair.call(0).stream, {StatusCode::out_of_range, "100% \xc3\xa4"});
  pair.client.call("/etcdserverpb.KV/Nope", Bytes::copy_of(std::string(500'000, 'x')), std::nullopt);
  pair.exchange();
  REQUIRE(pair.results.size() == 2);
  CHECK(pair.results[0].code == StatusCode::out_of_range);
  CHECK(pair.results[0].text == "100% \xc3\xa4");
  CHECK(pair.results[1].code == StatusCode::unimplemented);
  CHECK(pair.results[1].text == "unknown method Nope for service etcdserverpb.KV");
}

TEST_CASE("a proxy's page of HTML gives the code of its HTTP status") {
  using enum StatusCode;
  const auto frame = [](char kind, char flags, char stream, const std::string& payload) {
    return std::string{0, 0, static_cast<char>(payload.size()), kind, flags, 0, 0, 0, stream} + payload;
  };
  for (const auto& [status, code] : {std::pair("429", unavailable),
                                     {"502", unavailable},
                                     {"503", unavailable},
                                     {"504", unavailable},
                                     {"403", permission_denied},
                                     {"200", unknown}}) {
    Http2Client client;
    std::vector<CallResult> results;
    std::string sent;
    client.call(put, Bytes(), std::nullopt);
    client.write_to(sent, unlimited, results);
    client.receive(frame(4, 0, 0, "") + frame(1, 4, 1, std::string("\x08\x03") + status) + frame(0, 1, 1, "<html>"),
                   results);
    REQUIRE(results.size() == 1);
    CHECK(results[0].code == code);
    CHECK(results[0].text.ends_with(status));
  }
}

TEST_CASE("a canceled call is reported once, and the server learns of it, at whatever point it was") {
  for (const std::size_t portion : {std::size_t{1}, std::size_t{200}, unlimited}) {
    ConnectedPair pair;
    pair.exchange();
    const StreamId stream = pair.client.call(put, Bytes::copy_of(std::string(100'000, 'x')), std::nullopt);
    std::string bytes;
    pair.client.write_to(bytes, portion, pair.results);
    pair.session.receive(bytes, pair.now, pair.events);
    pair.client.cancel(stream, pair.results);
    pair.exchange();
    REQUIRE(pair.results.size() == 1);
    CHECK(pair.results[0].code == StatusCode::canceled);
    CHECK(pair.session.calls_open() == 0);
    pair.client.call(put, Bytes::copy_of("next"), std::nullopt);
    pair.events.clear();
    pair.exchange();
    REQUIRE(pair.events.size() == 1);
    pair.reply(pair.call(0).stream, Bytes::copy_of("answer"));
    pair.exchange();
    REQUIRE(pair.results.size() == 2);
    CHECK(pair.results[1].message.view() == "answer");
  }
  ConnectedPair unsent;
  unsent.client.cancel(unsent.client.call(put, Bytes(), std::nullopt), unsent.results);
  unsent.exchange();
  CHECK(unsent.results.size() == 1);
  CHECK(unsent.events.empty());
}

TEST_CASE("a call that is on its way when a shutdown begins is served") {
  ConnectedPair pair;
  pair.exchange();
  pair.session.begin_shutdown();
  pair.client.call(put, Bytes::copy_of("late"), std::nullopt);
  pair.exchange();
  CHECK(!pair.client.usable());
  CHECK(!pair.session.is_announcing_shutdown());
  CHECK(!pair.session.is_finished());
  pair.reply(pair.call(0).stream, Bytes::copy_of("answer"));
  pair.exchange();
  REQUIRE(pair.results.size() == 1);
  CHECK(pair.results[0].message.view() == "answer");
  CHECK(pair.session.is_finished());
}

TEST_CASE("GOAWAY makes the client unusable, and calls that were not processed are reported as refused") {
  ConnectedPair pair;
  pair.client.call(put, Bytes::copy_of("first"), std::nullopt);
  pair.exchange();
  pair.session.end_shutdown();
  const StreamId late = pair.client.call(put, Bytes::copy_of("late"), std::nullopt);
  pair.exchange();
  CHECK(!pair.client.usable());
  REQUIRE(pair.results.size() == 1);
  CHECK(pair.results[0].stream == late);
  CHECK(pair.results[0].outcome == Outcome::refused);
  pair.reply(pair.call(0).stream, Bytes::copy_of("answer"));
  pair.exchange();
  CHECK(pair.results.size() == 2);
  CHECK(pair.session.is_finished());
}

TEST_CASE("a lost connection ends every call with an unknown outcome") {
  ConnectedPair pair;
  pair.client.call(put, Bytes::copy_of("a"), std::nullopt);
  pair.exchange();
  pair.client.call(put, Bytes::copy_of("b"), std::nullopt);
  pair.client.close(pair.results);
  REQUIRE(pair.results.size() == 2);
  for (const CallResult& result : pair.results) {
    CHECK(result.code == StatusCode::unavailable);
    CHECK(result.outcome == Outcome::unknown);
  }
  CHECK(pair.exchange() == 0);
  CHECK(pair.client.calls_open() == 0);
}

TEST_CASE("many calls of random sizes complete over small windows and small pieces") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Prng prng(seed, "connection");
    Http2ClientOptions options;
    options.stream_window_bytes = static_cast<std::uint32_t>(prng.between(1, 100'000));
    ConnectedPair pair(static_cast<std::size_t>(prng.between(1, 30'000)), options);
    std::map<StreamId, std::string> expected;
    for (int round = 0; round < 20; ++round) {
      for (std::uint64_t calls = prng.below(10); calls > 0; --calls) {
        const std::string message(prng.below(prng.chance(1, 10) ? 200'000 : 300), static_cast<char>(prng.next()));
        expected[pair.client.call(put, Bytes::copy_of(message), std::nullopt)] = "echo " + message;
      }
      pair.exchange();
      for (const CallEvent& event : std::exchange(pair.events, {})) {
        const auto& call = get_as<CallReceived>(event);
        pair.reply(call.stream, Bytes::copy_of("echo " + std::string(call.message.view())));
      }
    }
    pair.exchange();
    CHECK(pair.results.size() == expected.size());
    for (const CallResult& result : pair.results) {
      CHECK(result.code == StatusCode::ok);
      CHECK(result.message.view() == expected.at(result.stream));
    }
  }
}

TEST_CASE("messages are sent both ways on a stream, in pieces of any size, until both sides end") {
  for (const std::size_t piece : {std::size_t{1}, std::size_t{7}, unlimited}) {
    ConnectedPair pair(piece);
    const StreamId stream = pair.client.open(watch, Duration::seconds(3), {{"hasleader", "true"}});
    pair.exchange();
    REQUIRE(pair.events.size() == 1);
    const auto opened = get_as<CallOpened>(pair.events[0]);
    CHECK(opened ==
          CallOpened{RequestId(1), opened.stream, kv::Method::watch, {pair.now + Duration::seconds(3), true}});
    pair.events.clear();

    pair.client.send(stream, Bytes::copy_of("one"));
    pair.client.send(stream, Bytes());
    pair.exchange();
    pair.client.end(stream);
    pair.exchange();
    CHECK(pair.events == std::vector<CallEvent>{StreamRequest{opened.id, Bytes::copy_of("one")},
                                                StreamRequest{opened.id, Bytes()}, StreamRequestsEnded{opened.id}});
    pair.events.clear();

    pair.send(opened.stream, 6, {Bytes::copy_of("ans")});
    pair.exchange();
    CHECK(pair.client.take_received().empty());
    pair.send(opened.stream, std::nullopt, {Bytes::copy_of("w"), Bytes::copy_of("er")});
    pair.send(opened.stream, 4, {Bytes::copy_of("more")});
    pair.exchange();
    CHECK(pair.client.take_received() ==
          std::vector<StreamMessage>{{stream, Bytes::copy_of("answer")}, {stream, Bytes::copy_of("more")}});
    std::uint64_t drained = 0;
    for (const CallEvent& event : pair.events) drained += get_as<StreamDrained>(event).bytes;
    CHECK(drained == 10);
    CHECK(pair.session.waiting_bytes() == 0);
    CHECK(pair.results.empty());

    pair.session.finish(opened.stream, {});
    pair.exchange();
    CHECK(pair.results == std::vector<CallResult>{{stream, StatusCode::ok, "", Bytes(), Outcome::unknown}});
    CHECK(pair.session.calls_open() == 0);
  }
}

TEST_CASE("a stream ends with a status, before or after its first message") {
  for (const bool answered : {false, true}) {
    ConnectedPair pair;
    const StreamId stream = pair.client.open(watch, std::nullopt);
    pair.exchange();
    const auto opened = get_as<CallOpened>(pair.events.at(0));
    if (answered) pair.send(opened.stream, 1, {Bytes::copy_of("x")});
    pair.session.finish(opened.stream, {StatusCode::unavailable, "etcdserver: no leader"});
    pair.exchange();
    CHECK(pair.client.take_received().size() == (answered ? 1 : 0));
    CHECK(pair.results == std::vector<CallResult>{
                              {stream, StatusCode::unavailable, "etcdserver: no leader", Bytes(), Outcome::unknown}});
  }
}

TEST_CASE("an invalid message on a stream gets an error, and a closed stream is reported once") {
  ConnectedPair pair;
  const StreamId broken = pair.client.open(watch, std::nullopt);
  const StreamId left = pair.client.open(watch, std::nullopt);
  pair.client.send(broken, Bytes::copy_of(std::string(3'000'000, 'x')));
  pair.exchange();
  pair.client.cancel(left, pair.results);
  pair.exchange();
  std::vector<RequestId> canceled;
  for (const CallEvent& event : pair.events) {
    if (const auto* cancel = get_if<CallCanceled>(&event)) canceled.push_back(cancel->id);
  }
  CHECK(canceled == std::vector<RequestId>{RequestId(1), RequestId(2)});
  REQUIRE(pair.results.size() == 2);
  CHECK(pair.results[0].code == StatusCode::resource_exhausted);
  CHECK(pair.session.calls_open() == 0);
}

}  // namespace
}  // namespace metastore::api::http2_client_test
