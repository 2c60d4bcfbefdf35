#include "api/http/http2_session.h"

#include <algorithm>

#include "api/http/http2_stream.h"
#include "core/base/assert.h"

namespace metastore::api {
namespace {

/// The memory of an open stream without its messages, and with the strings of its headers.
constexpr std::uint64_t stream_bytes = 2'048;
/// A connection keeps so many closed streams for its next calls.
constexpr std::size_t unused_streams_max = 256;

}  // namespace

Http2Session::Http2Session(const SessionOptions& options, RequestIds& ids, Account& account)
    : options_(options), ids_(ids), account_(account), transport_(options_.limits, *this), flood_guard_(options) {}

Http2Session::~Http2Session() = default;

void Http2Session::receive(BytesView bytes, Instant now, std::vector<CallEvent>& events) {
  if (is_closed_) return;
  now_ = now;
  if (!begun_at_) begun_at_ = now;
  events_ = &events;
  transport_.receive(bytes);
  events_ = nullptr;
}

http2::Stream& Http2Session::on_opened() {
  if (unused_.empty()) {
    streams_.push_back(std::make_unique<Stream>(options_, account_, streams_.size()));
    unused_.push_back(streams_.back().get());
  }
  Stream& stream = *unused_.back();
  unused_.pop_back();
  unfinished_.on_part(stream.unfinished, now_);
  return stream;
}

void Http2Session::on_header(http2::Stream& stream, std::string_view name, std::string_view value) {
  static_cast<Stream&>(stream).headers.add(name, value);
}

void Http2Session::on_head_complete(http2::Stream& opened) {
  auto& stream = static_cast<Stream&>(opened);
  stream.headers.is_http() ? on_http_headers(stream) : on_grpc_headers(stream);
}

void Http2Session::on_body(http2::Stream& opened, BytesView bytes) {
  auto& stream = static_cast<Stream&>(opened);
  if (!stream.is_request_ignored) stream.is_http ? on_http_body(stream, bytes) : on_grpc_body(stream, bytes);
  pace(stream);
}

void Http2Session::on_request_end(http2::Stream& opened) {
  auto& stream = static_cast<Stream&>(opened);
  if (stream.is_request_ignored) return;
  unfinished_.remove(stream.unfinished);
  release(stream);
  stream.is_http ? on_http_request_end(stream) : on_grpc_request_end(stream);
}

void Http2Session::on_reset(const http2::Stream* stream) {
  // A client may end any number of its watches at once.
  if (stream != nullptr && static_cast<const Stream*>(stream)->was_served) return;
  if (flood_guard_.on_reset(now_)) return;
  account_.report(&Limits::resets_burst_max, "closed: it resets too many calls");
  refuse_all("too_many_resets");
}

void Http2Session::on_ping() {
  if (!flood_guard_.on_ping(now_, streams_.size() > unused_.size())) refuse_all("too_many_pings");
}

void Http2Session::on_sent(http2::Stream& opened, std::uint64_t bytes, std::uint64_t message_bytes) {
  auto& stream = static_cast<Stream&>(opened);
  waiting_bytes_ -= bytes;
  stream.taking.on_moved(bytes);
  stream.was_served = stream.is_counted;
  if (stream.has_ended || message_bytes == 0) return;
  if (stream.drained_bytes == 0) draining_.push_back(&stream);
  stream.drained_bytes += message_bytes;
}

void Http2Session::on_failed() {
  if (events_ != nullptr) cancel_all(*events_);
}

Http2Session::Stream& Http2Session::find_call(StreamId id) {
  auto* const stream = static_cast<Stream*>(transport_.find(id.value()));
  ASSERT(stream != nullptr);
  ASSERT(stream->has_begun);
  ASSERT(!stream->has_ended);
  return *stream;
}

void Http2Session::on_closed(http2::Stream& closed) {
  auto& stream = static_cast<Stream&>(closed);
  unfinished_.remove(stream.unfinished);
  waiting_bytes_ -= stream.body.unsent_bytes();
  cancel_call(stream, *events_);
  if (stream.drained_bytes > 0) std::erase(draining_, &stream);
  release(stream);
  if (stream.is_counted) {
    --streaming_calls_;
    account_.close_stream();
  }
  static_cast<CallState&>(stream) = CallState();
  stream.head.context.credentials.token.shrink_to_fit();
  stream.headers.clear();
  stream.reader.clear();
  stream.body.clear();
  count_received(stream);
  if (unused_.size() < unused_streams_max && account_.budget().allows_spare_buffers())
    return unused_.push_back(&stream);
  streams_.back()->place = stream.place;
  std::swap(streams_[stream.place], streams_.back());
  streams_.pop_back();
}

void Http2Session::count_received(Stream& stream) {
  const std::uint64_t bytes = stream.reader.held_bytes() + (stream.message ? stream.message->size() : 0) +
                              stream.head.context.credentials.token.size() +
                              (stream.request ? stream.request_head_bytes + stream.request->body.size() : 0);
  received_bytes_ += bytes - std::exchange(stream.received_bytes, bytes);
}

void Http2Session::begin_call(Stream& stream) {
  if (!stream.is_http) stream.id = ids_.take();
  stream.has_begun = true;
  ++calls_open_;
}

void Http2Session::end_call(Stream& stream) {
  stream.has_ended = true;
  --calls_open_;
}

void Http2Session::cancel_call(Stream& stream, std::vector<CallEvent>& events) {
  if (!stream.has_begun || stream.has_ended) return;
  end_call(stream);
  events.push_back(stream.is_http ? CallEvent(HttpCanceled{StreamId(stream.number())}) : CallCanceled{stream.id});
}

void Http2Session::cancel_all(std::vector<CallEvent>& events) {
  for (const auto& stream : streams_) cancel_call(*stream, events);
}

void Http2Session::refuse(Stream& stream, const GrpcStatus& status) {
  unfinished_.remove(stream.unfinished);
  stream.is_request_ignored = true;
  release(stream);
  stream.reader.clear();
  stream.message.reset();
  stream.request.reset();
  count_received(stream);
  cancel_call(stream, *events_);
  if (stream.is_http) {
    // A response would keep the stream open until the client reads it, and earlier responses still wait.
    if (waiting_bytes_ > 0 && !account_.has_room(Pool::requests))
      return transport_.reset(stream, http2::Code::refused_stream);
    return send_response(stream, {.head = HttpResponse{status.http_status, plain_text, status.message + '\n'},
                                  .end = ResponseParts::End::whole});
  }
  // A complete answer stays as it is.
  if (!stream.has_answer_ended()) end_answer(stream, status);
}

void Http2Session::close(std::vector<CallEvent>& events) {
  cancel_all(events);
  is_closed_ = true;
}

void Http2Session::write_to(Rope& out, std::size_t bytes, std::vector<CallEvent>& events) {
  events_ = &events;
  if (transport_.write_to(out, bytes)) flood_guard_.on_sent();
  for (Stream* stream : std::exchange(draining_, {})) {
    const std::uint64_t drained = std::exchange(stream->drained_bytes, 0);
    if (stream->has_ended) continue;
    if (!stream->is_http) {
      events.push_back(StreamDrained{stream->id, drained});
    } else if (stream->body.unsent_bytes() == 0) {
      events.push_back(HttpDrained{StreamId(stream->number())});
    }
  }
  events_ = nullptr;
}

std::uint64_t Http2Session::held_bytes() const {
  return received_bytes_ + (streams_.size() - streaming_calls_) * stream_bytes;
}

std::optional<Instant> Http2Session::unfinished_since() const {
  return transport_.has_preface() ? unfinished_.silent_since() : begun_at_;
}

}  // namespace metastore::api
