// The streams of Http2Session that are gRPC calls: messages in both directions, and a status in the trailers.
#include <string>
#include <string_view>
#include <utility>

#include "api/http/http2_session.h"
#include "api/http/http2_stream.h"
#include "core/base/assert.h"

namespace metastore::api {
namespace {

/// A status as a header. An error text can quote what the client sent, and clients refuse long headers.
std::string status_text(const GrpcStatus& status) {
  constexpr std::size_t text_bytes_max = 2'048;
  return percent_encode(std::string_view(status.message).substr(0, text_bytes_max));
}

}  // namespace

void Http2Session::on_grpc_headers(Stream& stream) {
  const std::optional<GrpcStatus> error = stream.headers.parse(now_, stream.head);
  stream.headers.clear();
  if (!grpc_refusal_.empty()) {
    // A refused stream tells the client that it may repeat the call at another address.
    stream.is_request_ignored = true;
    transport_.reset(stream, http2::Code::refused_stream);
    return refuse_all(grpc_refusal_);
  }
  if (error) return refuse(stream, *error);
  if (!admit(stream)) return;
  stream.reader.accept_gzip(stream.head.is_gzip);
  // A unary call still lacks its message. The client of a stream may be silent from here on.
  if (!stream.is_stream()) return count_received(stream);
  unfinished_.remove(stream.unfinished);
  // Its events go before the rest of large replies.
  stream.make_urgent();
  begin_call(stream);
  events_->push_back(
      CallOpened{stream.id, StreamId(stream.number()), stream.head.method, std::move(stream.head.context)});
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
    events_->emplace_back(CallReceived{stream.id, StreamId(stream.number()), stream.head.method,
                                       std::move(*stream.message), std::move(stream.head.context)});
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
  stream.has_answer_begun() ? transport_.resume(stream) : transport_.begin_answer(stream);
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
  const bool is_usual = stream.has_answer_begun() && status.code == StatusCode::ok;
  if (is_usual) return transport_.end_answer(stream, http2::Ending::trailers);
  http2::Headers trailers = {{"grpc-status", std::to_string(static_cast<int>(status.code))},
                             {"grpc-message", status_text(status)}};
  if (stream.has_answer_begun()) return transport_.end_answer(stream, http2::Ending::trailers, std::move(trailers));
  // Without a message, the head has the trailers too.
  transport_.begin_answer(stream, {{":status", std::to_string(status.http_status)},
                                   {"content-type", "application/grpc"},
                                   std::move(trailers[0]),
                                   std::move(trailers[1]),
                                   {"grpc-accept-encoding", "identity,gzip"}});
  transport_.end_answer(stream, http2::Ending::head);
}

}  // namespace metastore::api
