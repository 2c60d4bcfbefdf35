// The streams of Http2Session that are gRPC calls: messages in both directions, and a status in the trailers.
#include <string>
#include <string_view>
#include <utility>

#include "api/http/http2_header.h"
#include "api/http/http2_session.h"
#include "api/http/http2_stream.h"
#include "core/base/assert.h"

namespace metastore::api {
namespace {

/// A status as a header. An error text can quote what the client sent. Long headers would not be sent at all (nghttp2
/// sends 64 KiB), and clients refuse them earlier.
std::string status_text(const GrpcStatus& status) {
  constexpr std::size_t text_bytes_max = 2'048;
  return percent_encode(std::string_view(status.message).substr(0, text_bytes_max));
}

/// Events of a stream go before the rest of large replies: sixteen frames of the stream are sent for each one of
/// theirs.
void raise_priority(nghttp2_session* handle, std::int32_t id) {
  nghttp2_priority_spec priority;
  nghttp2_priority_spec_init(&priority, 0, NGHTTP2_MAX_WEIGHT, 0);
  nghttp2_must(nghttp2_session_change_stream_priority(handle, id, &priority));
}

}  // namespace

void Http2Session::on_grpc_headers(Stream& stream) {
  auto head = stream.headers.parse(now_);
  stream.headers.clear();
  if (!grpc_refusal_.empty()) {
    // A refused stream tells the client that it may repeat the call at another address.
    stream.is_request_ignored = true;
    nghttp2_must(nghttp2_submit_rst_stream(session_.get(), NGHTTP2_FLAG_NONE, stream.number, NGHTTP2_REFUSED_STREAM));
    return refuse_all(grpc_refusal_);
  }
  if (!head) return refuse(stream, head.error());
  stream.head = std::move(head).value();
  if (!admit(stream)) return;
  stream.reader.accept_gzip(stream.head.is_gzip);
  // A unary call still lacks its message. The client of a stream may be silent from here on.
  if (!stream.is_stream()) return count_received(stream);
  unfinished_.remove(stream.unfinished);
  raise_priority(session_.get(), stream.number);
  begin_call(stream);
  events_->push_back(
      CallOpened{stream.id, StreamId(stream.number), stream.head.method, std::move(stream.head.context)});
}

void Http2Session::on_grpc_body(Stream& stream, BytesView bytes) {
  messages_.clear();
  const auto error = stream.reader.read(bytes, messages_);
  if (!messages_.empty()) release(stream);
  for (Bytes& message : messages_) {
    if (stream.is_stream()) {
      // The client may not know yet that the stream has ended.
      if (!stream.has_ended) events_->push_back(StreamRequest{stream.id, std::move(message)});
      continue;
    }
    if (stream.message) {
      return refuse(stream, {StatusCode::internal,
                             "cardinality violation: received multiple request messages for non-client-streaming RPC"});
    }
    stream.message = std::move(message);
  }
  if (stream.is_stream() && stream.reader.at_boundary()) {
    unfinished_.remove(stream.unfinished);
  } else {
    unfinished_.on_part(stream.unfinished, now_);
  }
  count_received(stream);
  if (error) refuse(stream, *error);
}

void Http2Session::on_grpc_request_end(Stream& stream) {
  if (!stream.reader.at_boundary()) {
    refuse(stream, {StatusCode::internal, "unexpected EOF"});
  } else if (stream.is_stream()) {
    if (!stream.has_ended) events_->push_back(StreamRequestsEnded{stream.id});
  } else if (!stream.message) {
    refuse(stream,
           {StatusCode::internal, "cardinality violation: received no request message from non-client-streaming RPC"});
  } else if (stream.head.context.deadline <= now_) {
    refuse(stream, {StatusCode::deadline_exceeded, std::string(text(ErrorCode::deadline_exceeded))});
  } else {
    begin_call(stream);
    events_->push_back(CallReceived{stream.id, StreamId(stream.number), stream.head.method, std::move(*stream.message),
                                    std::move(stream.head.context)});
    stream.message.reset();
    count_received(stream);
  }
}

void Http2Session::send(StreamId id, std::optional<std::uint64_t> message_bytes, std::span<Bytes> parts) {
  Stream& stream = find_call(id);
  waiting_bytes_ -= stream.body.unsent_bytes();
  if (message_bytes.has_value()) stream.body.begin_message(*message_bytes);
  for (Bytes& part : parts) stream.body.add(std::move(part));
  waiting_bytes_ += stream.body.unsent_bytes();
  if (stream.has_answer_headers) return resume(stream);
  const nghttp2_nv headers[] = {header(":status", "200", uncopied),
                                header("content-type", "application/grpc", uncopied)};
  begin_answer(stream, {headers});
}

void Http2Session::finish(StreamId id, const GrpcStatus& status) {
  Stream& stream = find_call(id);
  const bool is_ok = status.code == StatusCode::ok;
  ASSERT(!is_ok || stream.body.is_complete());
  end_call(stream);
  stream.is_request_ignored = !is_ok;
  if (!is_ok) release(stream);
  end_answer(stream, status);
}

void Http2Session::end_answer(Stream& stream, const GrpcStatus& status) {
  stream.is_answer_complete = true;
  stream.status = status;
  if (stream.has_answer_headers) return resume(stream);
  stream.has_answer_headers = true;
  const std::string http_status = std::to_string(status.http_status);
  const std::string code = std::to_string(static_cast<int>(status.code));
  const std::string message = status_text(status);
  const nghttp2_nv headers[] = {
      header(":status", http_status, NGHTTP2_NV_FLAG_NONE),      header("content-type", "application/grpc", uncopied),
      header("grpc-status", code, NGHTTP2_NV_FLAG_NONE),         header("grpc-message", message, NGHTTP2_NV_FLAG_NONE),
      header("grpc-accept-encoding", "identity,gzip", uncopied),
  };
  nghttp2_must(nghttp2_submit_response(session_.get(), stream.number, headers, std::size(headers), nullptr));
}

void Http2Session::submit_trailers(const Stream& stream) {
  const std::string code = std::to_string(static_cast<int>(stream.status.code));
  const std::string message = status_text(stream.status);
  const nghttp2_nv trailers[] = {header("grpc-status", code, NGHTTP2_NV_FLAG_NONE),
                                 header("grpc-message", message, NGHTTP2_NV_FLAG_NONE)};
  nghttp2_must(nghttp2_submit_trailer(session_.get(), stream.number, trailers, message.empty() ? 1 : 2));
}

}  // namespace metastore::api
