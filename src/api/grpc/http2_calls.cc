#include "api/grpc/http2_calls.h"

#include <algorithm>
#include <utility>

#include "api/client_connection.h"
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
        calls_.begin({call.id, call.method, call.context, *this, tag_of(call.stream), &account_}, call.message.size());
        return true;
      },
      [this](const CallOpened& call) {
        calls_.begin_stream({call.id, call.method, call.context, *this, tag_of(call.stream), &account_});
        return true;
      },
      [this](HttpReceived& received) {
        has_asked_ = true;
        exchanges_.on_received(std::move(received));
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
  has_asked_ = true;
  const Overloaded visitor{
      [this](CallReceived& call) {
        if (holds_requests()) {
          held_request_bytes_ += request_bytes(call);
          held_.push_back(std::move(call));
        } else {
          submit_call(call);
        }
      },
      [this](CallOpened& call) {
        call.context.credentials.common_name = connection_.common_name();
        call.context.credentials.address = connection_.address();
        calls_.open_stream(call.id, call.context.credentials);
      },
      [this](StreamRequest& request) { calls_.send_request(std::move(request)); },
      [this](const StreamRequestsEnded& end) { calls_.end_requests(end); },
      [](const auto&) { UNREACHABLE(); },
  };
  visit(visitor, event);
}

void Http2Calls::submit_call(CallReceived& call) {
  call.context.credentials.common_name = connection_.common_name();
  call.context.credentials.address = connection_.address();
  // A refused call is answered when the connection is flushed.
  if (!calls_.submit(call.id, std::move(call.message), call.context.credentials)) connection_.flush_soon();
}

void Http2Calls::submit_waiting() {
  while (!waiting_.empty() && (is_closed_ || requests_taken_ < limits_.turn_requests)) {
    ++requests_taken_;
    held_request_bytes_ -= request_bytes(waiting_.front());
    submit(waiting_.front());
    waiting_.pop_front();
  }
}

bool Http2Calls::holds_requests() const {
  if (is_closed_) return false;
  return !held_.empty() || http2_.waiting_bytes() > limits_.connection_reply_bytes_max;
}

void Http2Calls::release_held() {
  while (!held_.empty() && (is_closed_ || http2_.waiting_bytes() <= limits_.connection_reply_bytes_max)) {
    held_request_bytes_ -= request_bytes(held_.front());
    submit_call(held_.front());
    held_.pop_front();
  }
}

void Http2Calls::send(port::CallTag call, std::optional<std::uint64_t> message_bytes, std::span<Bytes> parts) {
  http2_.send(stream_of(call), message_bytes, parts);
  connection_.flush_soon();
}

void Http2Calls::finish(port::CallTag call, std::optional<ErrorCode> error) {
  http2_.finish(stream_of(call), error.has_value() ? status_of(*error) : GrpcStatus{});
  connection_.flush_soon();
}

bool Http2Calls::write_to(Rope& out, std::uint64_t bytes_max) {
  const std::uint64_t bytes = std::min({bytes_max, limits_.connection_write_bytes, limits_.connection_send_bytes_max});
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
  release_held();
  return writes_replies;
}

bool Http2Calls::is_backed_up(bool is_writing) const {
  return is_writing && http2_.waiting_frames() > limits_.connection_frames_max;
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
  release_held();
}

}  // namespace metastore::api
