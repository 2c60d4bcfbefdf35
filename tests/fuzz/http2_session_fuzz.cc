// Fuzzes what a client sends on an HTTP/2 connection, with or without the preface.
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "api/http2/http2_session.h"
#include "api/testing/frames.h"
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

/// Takes each three bytes as an action, a stream and a size. So a short input reaches streaming calls, large requests
/// that wait for room, and answers in parts.
void play(BytesView actions) {
  using testing::FrameWriter;
  RequestIds ids;
  testing::LoneAccount lone{.limits = {.clients_bytes_max = 40'000}};
  const SessionOptions options{.limits = lone.limits};
  Http2Session session(options, ids, lone.account);
  FrameWriter writer;
  std::vector<CallEvent> events;
  std::map<RequestId, StreamId> open;
  std::int32_t opened = 0;
  const auto receive = [&](const std::string& bytes) { session.receive(bytes, Instant(), events); };
  receive(FrameWriter::opening());
  for (; actions.size() >= 3; actions.remove_prefix(3)) {
    const auto byte = [&](std::size_t at) { return static_cast<std::uint8_t>(actions[at]); };
    const std::int32_t stream = 1 + 2 * (byte(1) % std::max(opened, 1));
    const std::uint32_t size = byte(2) * 64U;
    const int action = opened == 0 ? 0 : byte(0) % 8;
    const char* const path = byte(1) % 2 == 0 ? "/etcdserverpb.KV/Put" : "/etcdserverpb.Watch/Watch";
    if (action == 0) receive(writer.headers(1 + 2 * opened++, testing::grpc_headers(path), false));
    if (action == 1) receive(FrameWriter::data(stream, '\0' + http2::number_bytes(std::uint64_t{size} * 8), false));
    for (int frames = 0; action == 2 && frames < 2; ++frames)
      receive(FrameWriter::data(stream, std::string(size, 'x'), false));
    if (action == 3) receive(size == 0 ? FrameWriter::reset(stream, 8) : FrameWriter::data(stream, {}, true));
    if (action == 4) receive(FrameWriter::window_update(stream, size + 1) + FrameWriter::window_update(0, size + 1));
    if (action == 5) session.use_room(Instant());
    if (action == 6 && !open.empty()) {
      Bytes part = Bytes::copy_of(std::string(size + 1, 'x'));
      const bool is_cut = byte(1) % 2 == 0;
      session.send(open.begin()->second, part.size() + is_cut, {&part, 1});
      const ErrorCode error = byte(1) % 4 == 0 ? ErrorCode::deadline_exceeded : ErrorCode::compacted;
      if (is_cut) session.finish(open.extract(open.begin()).mapped(), status_of(error));
    }
    if (action == 5 && size % 128 != 0) session.reset(StreamId(stream), &Limits::clients_bytes_max, Instant(), events);
    if (Rope sent; action == 7) session.write_to(sent, size, events);
    for (const CallEvent& event : std::exchange(events, {})) {
      if (const auto* call = get_if<CallReceived>(&event)) open.emplace(call->id, call->stream);
      if (const auto* call = get_if<CallOpened>(&event)) open.emplace(call->id, call->stream);
      if (const auto* call = get_if<CallCanceled>(&event)) PROPERTY(open.erase(call->id) == 1);
    }
    PROPERTY(session.calls_open() == open.size());
    PROPERTY(lone.account.reserved_bytes() <= lone.budget.level(Pool::requests).mark() + options.message_bytes_max());
  }
}

}  // namespace
}  // namespace metastore::api

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const metastore::BytesView bytes = metastore::fuzz::view(data, size);
  const std::vector<metastore::BytesView> pieces = metastore::fuzz::cut(bytes);
  PROPERTY(metastore::api::listen(pieces) == metastore::api::listen({bytes}));
  metastore::api::serve(pieces);
  metastore::api::play(bytes.substr(0, 300));
  return 0;
}
