#include "api/http2/http2_calls.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/overloaded.h"

namespace metastore::api {
namespace {

std::uint64_t request_bytes(const CallReceived& call) {
  return call.message.size() + call.context.credentials.token.size();
}

std::uint64_t request_bytes(const CallEvent& event) {
  const Overloaded visitor{
      [](const CallReceived& call) { return request_bytes(call); },
      [](const CallOpened& call) -> std::uint64_t { return call.context.credentials.token.size(); },
      [](const StreamRequest& request) -> std::uint64_t { return request.message.size(); },
      [](const auto&) -> std::uint64_t { return 0; },
  };
  return visit(visitor, event);
}

port::CallTag tag_of(StreamId stream) { return port::CallTag(stream.value()); }
StreamId stream_of(port::CallTag tag) { return StreamId(tag.value()); }

}  // namespace

void Http2Calls::receive(BytesView bytes, Instant now) {
  http2_.receive(bytes, now, events_);
  handle_events();
}

void Http2Calls::begin_turn(Instant now) {
  turn_began_ = now;
  requests_taken_ = 0;
}

void Http2Calls::handle_events() {
  for (CallEvent& event : events_) {
    if (!announce(event)) continue;
    if (waiting_.empty() && requests_taken_ < limits_.turn_requests) {
      ++requests_taken_;
      submit(event);
    } else {
      held_request_bytes_ += request_bytes(event);
      waiting_.push_back(std::move(event));
    }
  }
  events_.clear();
}

bool Http2Calls::announce(CallEvent& event) {
  const Overloaded visitor{
      [this](const CallCanceled& call) {
        calls_.cancel(call.id);
        return false;
      },
      [this](const StreamDrained& drained) {
        calls_.on_drained(drained);
        return false;
      },
      [this](const CallReceived& call) {
        calls_.begin({call.id, call.method, call.context, *this, tag_of(call.stream), &context_.account},
                     call.message.size());
        return true;
      },
      [this](const CallOpened& call) {
        calls_.begin_stream({call.id, call.method, call.context, *this, tag_of(call.stream), &context_.account});
        return true;
      },
      [this](HttpReceived& received) {
        has_asked_ = true;
        exchanges_.on_received(std::move(received));
        return false;
      },
      [this](const HttpContinued& continued) {
        exchanges_.on_continued(continued);
        return false;
      },
      [this](const HttpDrained& drained) {
        exchanges_.on_drained(drained.stream);
        return false;
      },
      [this](const HttpCanceled& canceled) {
        exchanges_.on_canceled(canceled.stream);
        return false;
      },
      [](const auto&) { return true; },
  };
  return visit(visitor, event);
}

void Http2Calls::submit(CallEvent& event) {
  if (calls_.sends_away(context_.account) && !is_closed_) http2_.begin_shutdown();
  has_asked_ = true;
  const Overloaded visitor{
      [this](CallReceived& call) {
        // A refused call is answered when the connection is flushed.
        if (!calls_.submit(call.id, std::move(call.message), completed(call.context.credentials))) context_.flush.run();
      },
      [this](CallOpened& call) { calls_.open_stream(call.id, completed(call.context.credentials)); },
      [this](StreamRequest& request) { calls_.send_request(std::move(request)); },
      [this](const StreamRequestsEnded& end) { calls_.end_requests(end); },
      [](const auto&) { UNREACHABLE(); },
  };
  visit(visitor, event);
}

const port::Credentials& Http2Calls::completed(port::Credentials& credentials) const {
  credentials.common_name = context_.client.common_name;
  credentials.address = context_.client.address;
  credentials.connection = context_.client.connection;
  return credentials;
}

void Http2Calls::submit_waiting() {
  while (!waiting_.empty() && (is_closed_ || requests_taken_ < limits_.turn_requests)) {
    ++requests_taken_;
    replace_part(held_request_bytes_, request_bytes(waiting_.front()), 0);
    submit(waiting_.front());
    waiting_.pop_front();
  }
}

void Http2Calls::send(port::CallTag call, std::optional<std::uint64_t> message_bytes, std::span<Bytes> parts) {
  http2_.send(stream_of(call), message_bytes, parts);
  context_.flush.run();
}

void Http2Calls::send_bundle(port::CallTag call, std::span<Bytes> parts) {
  http2_.send_bundle(stream_of(call), parts);
  context_.flush.run();
}

void Http2Calls::finish(port::CallTag call, std::optional<ErrorCode> error, BytesView detail) {
  if (error == ErrorCode::no_leader) {
    http2_.finish_unprocessed(stream_of(call), calls_.status_for(*error, detail));
  } else {
    http2_.finish(stream_of(call), error.has_value() ? calls_.status_for(*error, detail) : GrpcStatus{});
  }
  context_.flush.run();
}

bool Http2Calls::write_to(Rope& out, std::uint64_t bytes_max) {
  // grpc-go redials at once, and uses other endpoints until our settings arrive. After a refusal it would back off for
  // up to two minutes. Browsers and probes send their request without waiting.
  if (withholds_settings()) return false;
  const std::uint64_t bytes = std::min(bytes_max, limits_.connection_write_bytes);
  exchanges_.advance(turn_began_, bytes);
  const std::uint64_t waited_bytes = http2_.waiting_bytes();
  // With room for what surrounds each reply, which is more than a small reply itself, and for a last frame beyond the
  // limit. So the string does not grow again.
  const std::uint64_t around_replies = std::min<std::uint64_t>(2 * waited_bytes, 16'384) + waited_bytes / 64 + 256;
  // Shared parts need no room. If the last write consisted of them, this one probably does too.
  const std::uint64_t copied_bytes_max = is_sharing_ ? 8'000 : bytes + 32'768;
  if (waited_bytes > 0) out.tail().reserve(std::min(waited_bytes + around_replies, copied_bytes_max));
  http2_.write_to(out, bytes, events_);
  if (waited_bytes > 0) is_sharing_ = out.tail().size() < out.size() / 8;
  const bool writes_replies = http2_.waiting_bytes() < waited_bytes;
  handle_events();
  return writes_replies;
}

bool Http2Calls::is_backed_up(bool is_writing) const {
  constexpr std::size_t waiting_frames_max = 500;
  return is_writing && http2_.waiting_frames() > waiting_frames_max;
}

bool Http2Calls::reset(StreamId stream, Limit limit, Instant now) {
  const bool is_reset = http2_.reset(stream, limit, now, events_);
  handle_events();
  return is_reset;
}

bool Http2Calls::send_ping() {
  http2_.send_ping();
  return true;
}

void Http2Calls::close() {
  is_closed_ = true;
  http2_.close(events_);
  handle_events();
  submit_waiting();
}

}  // namespace metastore::api
