// Fuzzes what a client sends on an HTTP/2 connection, with or without the preface.
#include <cstdint>
#include <string>
#include <vector>

#include "api/http/http2_session.h"
#include "api/testing/lone_account.h"
#include "tests/fuzz/property.h"

namespace metastore::api {
namespace {

SessionOptions small_options() {
  SessionOptions options;
  options.limits.connection_streams_max = 100;
  options.limits.header_bytes_max = 4'096;
  options.limits.request_bytes_max = 10'000;
  options.limits.receive_slack_bytes = 1'000;
  options.limits.resets_burst_max = 50;
  return options;
}

/// All events if no call is answered.
std::vector<CallEvent> listen(const std::vector<BytesView>& pieces) {
  RequestIds ids;
  testing::LoneAccount lone;
  Http2Session session(small_options(), ids, lone.account);
  std::vector<CallEvent> events;
  Rope sent;
  for (const BytesView piece : pieces) session.receive(piece, Instant(), events);
  session.write_to(sent, std::size_t{1} << 30, events);
  session.close(events);
  PROPERTY(session.calls_open() == 0);
  return events;
}

/// Answers every call as soon as it is known, unless it was canceled before.
void serve(const std::vector<BytesView>& pieces) {
  RequestIds ids;
  testing::LoneAccount lone;
  Http2Session session(small_options(), ids, lone.account);
  std::vector<CallEvent> events;
  Rope sent;
  for (const BytesView piece : pieces) {
    session.receive(piece, Instant(), events);
    for (std::size_t i = 0; i < events.size(); ++i) {
      const auto* call = get_if<CallReceived>(&events[i]);
      if (call == nullptr) continue;
      bool canceled = false;
      for (std::size_t later = i + 1; later < events.size(); ++later) {
        const auto* cancel = get_if<CallCanceled>(&events[later]);
        canceled = canceled || (cancel != nullptr && cancel->id == call->id);
      }
      if (canceled) continue;
      Bytes message = call->message;
      session.send(call->stream, message.size(), {&message, 1});
      session.finish(call->stream, {StatusCode::ok, {}});
    }
    events.clear();
    session.write_to(sent, 1'000, events);
  }
  session.close(events);
  PROPERTY(session.calls_open() == 0);
}

}  // namespace
}  // namespace metastore::api

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const metastore::BytesView bytes = metastore::fuzz::view(data, size);
  const std::vector<metastore::BytesView> pieces = metastore::fuzz::cut(bytes);
  PROPERTY(metastore::api::listen(pieces) == metastore::api::listen({bytes}));
  metastore::api::serve(pieces);
  return 0;
}
