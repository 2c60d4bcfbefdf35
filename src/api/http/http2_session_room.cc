// How Http2Session keeps requests within the memory budget. A client may send one small window on each stream. For a
// larger request, the window opens only when all of the request is reserved. So half-read requests cannot block each
// other, and the connection is still read: small calls, pings and resets pass those that wait.
#include <algorithm>
#include <charconv>
#include <utility>

#include "api/http/http2_session.h"
#include "api/http/http2_stream.h"

namespace metastore::api {

bool Http2Session::admit(Stream& stream, std::uint64_t request_bytes) {
  const bool begins_streaming = !stream.is_http && stream.is_stream() && !stream.is_counted;
  if (begins_streaming && account_.open_stream()) {
    stream.is_counted = true;
    ++streaming_calls_;
    return true;
  }
  const MemoryBudget& budget = account_.budget();
  const bool is_too_large =
      budget.holds_multiple(Pool::requests, overflow_multiple) && budget.is_large_request(request_bytes);
  if (!begins_streaming && !is_too_large && account_.has_room(Pool::requests)) return true;
  const Limit limit = begins_streaming ? &Limits::streams_max : &Limits::clients_bytes_max;
  account_.report(limit, "a call is refused");
  // Clients repeat a watch or a read after Unavailable, and give up after other codes.
  refuse(stream, {StatusCode::unavailable, "metastore: too many open calls (--limits=" + std::string(name(limit)) + ")",
                  stream.is_http ? 503 : 200});
  return false;
}

std::uint64_t Http2Session::expected_bytes(const Stream& stream) const {
  if (stream.is_request_ignored) return 0;
  if (!stream.is_http) return stream.reader.expected_bytes();
  const std::string_view digits = stream.request->header("content-length").value_or("0");
  std::uint64_t length = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), length);
  const std::uint64_t received = stream.request->body.size();
  if (length >= received) return std::min(length, options_.body_bytes_max());
  // Its length is unknown. Once it fills the first window, it may be the largest.
  return received < options_.limits.stream_window_bytes ? received : options_.body_bytes_max();
}

void Http2Session::pace(Stream& stream) {
  const std::uint64_t expected = stream.reserved_bytes > 0 ? 0 : expected_bytes(stream);
  if (expected > 0 && !admit(stream, expected)) return;
  if (!account_.budget().is_large_request(expected)) return transport_.open_window(stream);
  if (without_room_.empty() && account_.has_room(Pool::reserved)) return reserve(stream);
  // Now it is not the client that leaves the request unfinished.
  unfinished_.remove(stream.unfinished);
  without_room_.insert(stream.number());
  account_.wait_for(Pool::reserved);
}

void Http2Session::reserve(Stream& stream) {
  stream.reserved_bytes = expected_bytes(stream);
  account_.add(Pool::reserved, stream.reserved_bytes);
  if (!stream.is_http) stream.reader.allocate_message();
  // The client may have sent a first window before it read our settings. Its own count is then lower by that.
  transport_.open_window(stream, stream.reserved_bytes + http2::first_window_bytes);
}

std::uint64_t Http2Session::use_reserved_room(Instant now) {
  if (without_room_.empty() || is_closed_ || transport_.has_failed()) return 0;
  std::uint64_t bytes = 0;
  if (account_.has_room(Pool::reserved)) {
    Stream& stream = static_cast<Stream&>(*transport_.find(without_room_.extract(without_room_.begin()).value()));
    reserve(stream);
    unfinished_.on_part(stream.unfinished, now);
    bytes = stream.reserved_bytes;
  }
  if (!without_room_.empty()) account_.wait_for(Pool::reserved);
  return bytes;
}

std::uint64_t Http2Session::stalled_percent(Instant now, Instant stalled_by) {
  std::uint64_t unsent = 0;
  std::uint64_t stalled = 0;
  for (const auto& stream : streams_) {
    const std::uint64_t bytes = stream->body.unsent_bytes();
    const bool is_shut = bytes > 0 && transport_.send_window(*stream) <= 0;
    stream->taking.update(is_shut, bytes, now);
    unsent += bytes > 0 ? 1 : 0;
    stalled += stream->taking.lacking_since() <= stalled_by ? 1 : 0;
  }
  return unsent == 0 ? 0 : 100 * stalled / unsent;
}

void Http2Session::reset_stalled(Instant stalled_by) {
  for (const auto& stream : streams_) {
    if (stream->taking.lacking_since() > stalled_by) continue;
    stream->taking = {};
    // gRPC reports this code as Internal, after which etcd's client opens its watches again.
    transport_.reset(*stream, http2::Code::internal_error);
  }
}

void Http2Session::release(Stream& stream) {
  account_.remove(Pool::reserved, std::exchange(stream.reserved_bytes, 0));
  if (!without_room_.empty()) without_room_.erase(stream.number());
}

}  // namespace metastore::api
