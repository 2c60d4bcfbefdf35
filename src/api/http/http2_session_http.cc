// The streams of Http2Session that are not gRPC: a request is collected whole, and its response is sent as it comes.
#include <string>
#include <string_view>
#include <utility>

#include "api/http/http2_session.h"
#include "api/http/http2_stream.h"

namespace metastore::api {
namespace {

http2::Headers headers_of(const HttpResponse& response, bool is_whole) {
  http2::Headers headers = {{":status", std::to_string(response.status)}};
  const std::string lines = header_lines(response, is_whole);
  for (std::string_view rest = lines; !rest.empty(); rest.remove_prefix(rest.find('\n') + 1)) {
    const std::string_view line = rest.substr(0, rest.find('\r'));
    const std::size_t colon = line.find(':');
    headers.emplace_back(lower_case(line.substr(0, colon)), line.substr(colon + 2));
  }
  return headers;
}

}  // namespace

void Http2Session::on_http_headers(Stream& stream) {
  auto request = stream.headers.http_request();
  stream.headers.clear();
  stream.is_http = true;
  if (!request) return refuse(stream, request.error());
  stream.is_head = request.value().method == "HEAD";
  if (!admit(stream)) return;
  stream.request = std::move(request).value();
  stream.request_head_bytes = stream.request->held_bytes();
  count_received(stream);
}

void Http2Session::on_http_body(Stream& stream, BytesView bytes) {
  if (stream.request->body.size() + bytes.size() > options_.body_bytes_max()) {
    return refuse(stream, {StatusCode::resource_exhausted, body_too_large(options_.body_bytes_max()), 413});
  }
  stream.request->body.append(bytes);
  unfinished_.on_part(stream.unfinished, now_);
  count_received(stream);
}

void Http2Session::on_http_request_end(Stream& stream) {
  // Source: RFC 9113, 8.1.1.
  const auto length = stream.request->header("content-length");
  if (length && *length != std::to_string(stream.request->body.size())) {
    return refuse(stream, {StatusCode::invalid_argument, "invalid HTTP request: Content-Length is wrong", 400});
  }
  begin_call(stream);
  events_->push_back(HttpReceived{StreamId(stream.number()), *std::exchange(stream.request, std::nullopt)});
  count_received(stream);
}

void Http2Session::respond(StreamId id, const ResponseParts& parts) {
  Stream& stream = find_call(id);
  if (parts.end != ResponseParts::End::none) end_call(stream);
  send_response(stream, parts);
}

void Http2Session::send_response(Stream& stream, const ResponseParts& parts) {
  const bool is_whole = parts.end == ResponseParts::End::whole;
  waiting_bytes_ -= stream.body.unsent_bytes();
  if (is_whole && !stream.is_head) stream.body.add_unframed(Bytes::copy_of(parts.head->body));
  for (const std::string& chunk : parts.chunks) stream.body.add_unframed(Bytes::copy_of(chunk));
  waiting_bytes_ += stream.body.unsent_bytes();
  parts.head ? transport_.begin_answer(stream, headers_of(*parts.head, is_whole)) : transport_.resume(stream);
  if (parts.end == ResponseParts::End::none) return;
  transport_.end_answer(stream, parts.end == ResponseParts::End::broken ? http2::Ending::reset : http2::Ending::body);
}

}  // namespace metastore::api
