// The server's HTTP/2 session with a client that is written by hand, frame by frame. The test answers its calls. For
// the session's tests, which compare what it sends as lines of text.
#ifndef METASTORE_API_HTTP2_HTTP2_SERVER_TEST_H_
#define METASTORE_API_HTTP2_HTTP2_SERVER_TEST_H_

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <vector>

#include "api/http2/http2_session.h"
#include "api/testing/frames.h"
#include "api/testing/lone_account.h"

namespace doctest {
template <>
struct StringMaker<std::vector<std::string>> {
  static String convert(const std::vector<std::string>& lines) {
    std::string text;
    for (const std::string& line : lines) text += "\n  " + line;
    return text.c_str();
  }
};
}  // namespace doctest

namespace metastore::api::testing {

using Lines = std::vector<std::string>;

/// It begins after the exchange of settings.
struct TestServer {
  explicit TestServer(SessionOptions session_options = {})
      : options(session_options), session(options, ids, lone.account) {
    receive(FrameWriter::opening());
    opening = lines();
  }

  void receive(std::string_view bytes) { session.receive(bytes, now, events); }
  /// What the session sends, one line a frame.
  Lines lines() {
    Rope out;
    session.write_to(out, unlimited, events);
    return reader.read(std::move(out).join());
  }
  CallReceived call() {
    REQUIRE(!events.empty());
    REQUIRE(holds_alternative<CallReceived>(events.front()));
    CallReceived received = get_as<CallReceived>(events.front());
    events.erase(events.begin());
    return received;
  }

  void reply(StreamId stream, Bytes message) {
    session.send(stream, message.size(), {&message, 1});
    session.finish(stream, {StatusCode::ok, {}});
  }

  SessionOptions options;
  RequestIds ids;
  Instant now = Instant::from_nanoseconds(1'000'000'000);
  LoneAccount lone{options.limits};
  Http2Session session;
  FrameWriter write;
  FrameReader reader;
  std::vector<CallEvent> events;
  Lines opening;
};

}  // namespace metastore::api::testing

#endif  // METASTORE_API_HTTP2_HTTP2_SERVER_TEST_H_
