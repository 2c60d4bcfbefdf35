// What the server's HTTP/2 session keeps of one stream. The object and its buffers are reused for later streams. It
// decides nothing, and only the session uses it.
#ifndef METASTORE_API_HTTP_HTTP2_STREAM_H_
#define METASTORE_API_HTTP_HTTP2_STREAM_H_

#include <cstdint>
#include <optional>
#include <span>

#include "api/grpc/grpc.h"
#include "api/http/http2_header.h"
#include "api/http/http2_session.h"
#include "api/http/request_head.h"
#include "api/progress.h"
#include "api/unfinished_requests.h"
#include "core/base/bytes.h"
#include "core/base/tagged.h"
#include "core/kv/method.h"

namespace metastore::api {

/// The state of one call, from its first header until its stream is closed.
struct CallState {
  CallHead head;
  std::optional<Bytes> message;      ///< The request of a unary call, until it is handed out.
  bool has_request_ended = false;    ///< The client has closed its side.
  bool is_request_ignored = false;   ///< The call has failed: whatever else the client sends for it is dropped.
  RequestId id;                      ///< 0 until the request of a unary call, or the head of a stream, is complete.
  bool has_begun = false;            ///< The call was reported by an event.
  bool has_ended = false;            ///< finish() was called, or the call was canceled.
  bool has_answer_headers = false;   ///< They are submitted.
  bool is_answer_complete = false;   ///< Trailers follow once the body is sent.
  GrpcStatus status;                 ///< Of the complete answer.
  std::uint64_t drained_bytes = 0;   ///< Sent in this write_to, before the call has ended.
  Progress taking;                   ///< Of the answer, while the stream's window is shut.
  bool is_counted = false;           ///< A streaming call, which counts in limits.streams_max.
  bool was_served = false;           ///< Such a call has sent a response.
  std::uint64_t reserved_bytes = 0;  ///< For the request that is arriving.
  std::uint64_t unacknowledged_bytes = 0;  ///< Received, and not yet given back to the stream's window.

  bool is_http = false;                  ///< The request is not gRPC. Only such streams use the following fields.
  bool is_head = false;                  ///< Its method is HEAD.
  bool is_answer_broken = false;         ///< The stream is reset once the body is sent.
  std::optional<HttpRequest> request;    ///< Until it is handed out.
  std::uint64_t request_head_bytes = 0;  ///< Its memory without the body.

  bool is_stream() const { return kv::kind(head.method) == kv::Kind::stream; }
};

/// nghttp2's type of a header cannot be declared without its definition, which the session's users do not need.
struct Http2Session::HeaderList : std::span<const nghttp2_nv> {};

struct Http2Session::Stream : CallState {
  Stream(const SessionOptions& options, Account& account, std::size_t place_)
      : place(place_), headers(options.limits.header_bytes_max), reader(options.message_bytes_max()), body(&account) {}

  std::size_t place;  ///< In the session's list.
  std::int32_t number = 0;
  RequestHead headers;
  MessageReader reader;
  OutgoingBody body;
  std::uint64_t received_bytes = 0;  ///< As counted in the session's sum.
  UnfinishedRequests::Node unfinished;
};

}  // namespace metastore::api

#endif  // METASTORE_API_HTTP_HTTP2_STREAM_H_
