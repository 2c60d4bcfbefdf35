// What the server's HTTP/2 session keeps of one stream. The object and its buffers are reused for later streams. It
// decides nothing, and only the session uses it.
#ifndef METASTORE_API_HTTP2_HTTP2_STREAM_H_
#define METASTORE_API_HTTP2_HTTP2_STREAM_H_

#include <cstdint>
#include <optional>

#include "api/calls/progress.h"
#include "api/calls/session_options.h"
#include "api/grpc/grpc.h"
#include "api/http2/request_head.h"
#include "api/http2/stream.h"
#include "api/http2/unfinished_requests.h"
#include "api/json/json_splitter.h"
#include "core/base/bytes.h"
#include "core/base/tagged.h"
#include "core/kv/method.h"

namespace metastore::api {

/// The state of one call, from its first header until its stream is closed.
struct CallState {
  CallHead head;
  std::optional<Bytes> message;     ///< The request of a unary call, until it is handed out.
  bool is_request_ignored = false;  ///< The call has failed: whatever else the client sends for it is dropped.
  RequestId id;                     ///< 0 until the request of a unary call, or the head of a stream, is complete.
  bool has_begun = false;           ///< The call was reported by an event.
  bool has_ended = false;           ///< finish() was called, or the call was canceled.
  std::uint64_t drained_bytes = 0;  ///< Sent in this write_to, before the call has ended.
  Progress sending;                 ///< Of a request that has arrived in part.
  Progress taking;                  ///< Of the answer.
  bool is_counted = false;          ///< A streaming call, which counts in limits.streams_max.
  bool was_served = false;          ///< Such a call has sent a response.
  Reservation reservation;          ///< For the request that is arriving.

  bool is_http = false;                ///< The request is not gRPC. Only such streams use the following fields.
  bool is_head = false;                ///< Its method is HEAD.
  std::optional<HttpRequest> request;  ///< Until it is handed out.
  /// For a JSON stream without a length, whose objects are handed out one by one. `request` then has the one that is
  /// arriving.
  std::optional<JsonSplitter> splitter;
  std::uint64_t request_head_bytes = 0;  ///< Its memory without the body.

  bool is_stream() const { return kv::kind(head.method) == kv::Kind::stream; }
};

struct CallStream : http2::Stream, CallState {
  CallStream(const SessionOptions& options, Account& account, std::size_t place_)
      : http2::Stream(&account),
        place(place_),
        headers(options.limits.header_bytes_max),
        reader(options.message_bytes_max()) {}

  /// Whether its memory waits for the client to send more. A JSON stream before its first object has no deadline, but
  /// it counts in no limit of streams either.
  bool is_arriving() const { return unfinished.is_listed || (request && !has_begun); }
  /// The memory of its request, without what its reservation covers.
  std::uint64_t unreserved_bytes() const {
    const std::uint64_t held = reader.held_bytes() + (message ? message->size() : 0) +
                               head.context.credentials.token.size() +
                               (request ? request_head_bytes + request->body.size() : 0);
    return left_of(held, reservation.bytes());
  }

  std::size_t place;  ///< In the session's list.
  RequestHead headers;
  MessageReader reader;
  std::uint64_t received_bytes = 0;  ///< As counted in the session's sum.
  UnfinishedRequests::Node unfinished;
};

}  // namespace metastore::api

#endif  // METASTORE_API_HTTP2_HTTP2_STREAM_H_
