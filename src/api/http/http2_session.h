// The server's side of one HTTP/2 connection, with gRPC calls and other HTTP requests: bytes in, bytes out. It has no
// socket and no clock, so the simulator runs the same code as production. nghttp2 does frames, HPACK and flow control;
// gRPC's rules and the limits for abusive clients are here.
// Source: RFC 9113; grpc-go's server transport.
#ifndef METASTORE_API_HTTP_HTTP2_SESSION_H_
#define METASTORE_API_HTTP_HTTP2_SESSION_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "api/call_context.h"
#include "api/grpc/grpc.h"
#include "api/http/flood_guard.h"
#include "api/http/http_message.h"
#include "api/memory_budget.h"
#include "api/session_options.h"
#include "api/unfinished_requests.h"
#include "core/base/bytes.h"
#include "core/base/tagged.h"
#include "core/base/time.h"
#include "core/base/variant.h"
#include "core/kv/method.h"
#include "core/replica/input.h"

struct nghttp2_session;

namespace metastore::api {

/// A unary call whose request is complete.
struct CallReceived {
  RequestId id;
  StreamId stream;
  kv::Method method = kv::Method::range;
  Bytes message;
  CallContext context;
  bool operator==(const CallReceived&) const = default;
};

/// A streaming call begins. Its requests follow as StreamRequest, their end as StreamRequestsEnded.
struct CallOpened {
  RequestId id;
  StreamId stream;
  kv::Method method = kv::Method::watch;
  CallContext context;
  bool operator==(const CallOpened&) const = default;
};

/// The client has given up the call, or its stream or connection has ended.
struct CallCanceled {
  RequestId id;
  bool operator==(const CallCanceled&) const = default;
};

/// A complete request that is not gRPC.
struct HttpReceived {
  StreamId stream;
  HttpRequest request;
  bool operator==(const HttpReceived&) const = default;
};

/// All chunks of its response so far are sent.
struct HttpDrained {
  StreamId stream;
  bool operator==(const HttpDrained&) const = default;
};

/// As CallCanceled.
struct HttpCanceled {
  StreamId stream;
  bool operator==(const HttpCanceled&) const = default;
};

/// Only write_to() makes a StreamDrained or an HttpDrained.
using CallEvent = Variant<CallReceived, CallOpened, StreamRequest, StreamRequestsEnded, StreamDrained, CallCanceled,
                          HttpReceived, HttpDrained, HttpCanceled>;

/// Invariants:
/// 1. Each CallReceived and CallOpened is followed by finish() or by one CallCanceled, never by both. No event of the
///    call follows that. The same holds for HttpReceived, the end of its response, and HttpCanceled.
/// 2. The same bytes give the same events, however they are split.
class Http2Session {
 public:
  /// `ids` is shared by all sessions of a member. It and `account` outlive this one.
  Http2Session(const SessionOptions& options, RequestIds& ids, Account& account);
  ~Http2Session();
  Http2Session(const Http2Session&) = delete;
  Http2Session& operator=(const Http2Session&) = delete;

  void receive(BytesView bytes, Instant now, std::vector<CallEvent>& events);
  /// Continues the answer to a call. `message_bytes` is the size of the message that begins with `parts`; without it
  /// they continue the last one. Requires: the call has not ended.
  void send(StreamId stream, std::optional<std::uint64_t> message_bytes, std::span<Bytes> parts);
  /// Ends the answer. Requires: the call has not ended; if `status` is ok, all messages are complete.
  void finish(StreamId stream, const GrpcStatus& status);
  /// Begins, continues or ends the response to an HttpReceived. Requires: it has not ended.
  void respond(StreamId stream, const ResponseParts& parts);
  /// The connection has ended: cancels all calls that have not.
  void close(std::vector<CallEvent>& events);

  /// Appends what may be sent now, up to `bytes`; the last frame may exceed them. A stream that ends with what is sent
  /// here (after a protocol error, or with GOAWAY) cancels its call.
  void write_to(std::string& out, std::size_t bytes, std::vector<CallEvent>& events);
  /// Replies that wait for flow control or for the socket.
  std::uint64_t waiting_bytes() const { return waiting_bytes_; }
  /// The memory of incomplete messages, and of open streams besides those of streaming calls.
  std::uint64_t held_bytes() const;
  /// Lets the client send the rest of one large request that waits for room. Returns its size, or 0.
  std::uint64_t use_reserved_room(Instant now);
  /// The percentage of the streams with unsent answers whose windows the client has kept shut since `stalled_by`. Only
  /// these calls note how long a window is shut.
  std::uint64_t stalled_percent(Instant now, Instant stalled_by);
  /// Resets those streams.
  void reset_stalled(Instant stalled_by);
  /// Frames that wait to be written, without DATA.
  std::size_t waiting_frames() const;
  /// Since when the client has sent nothing more of a preface, headers or message that it began. The oldest one counts.
  std::optional<Instant> unfinished_since() const;
  /// Calls that have not ended.
  std::size_t calls_open() const { return calls_open_; }

  /// Asks the client to begin no more calls. Calls that it has already sent are still served, or they would be lost
  /// with the connection. Once the client has answered, end_shutdown() follows by itself (RFC 9113, 6.8).
  void begin_shutdown();
  /// New calls are refused, and the client may make them elsewhere. Open ones get their answers.
  void end_shutdown();
  /// Between begin_shutdown() and end_shutdown().
  bool is_announcing_shutdown() const { return shutdown_ == Shutdown::announced && !is_terminated_; }
  /// Refuses all streams, and sends the client the reason.
  void refuse_all(std::string_view reason);
  /// The first gRPC call ends the connection with this reason, which is a literal.
  void refuse_grpc(std::string_view reason) { grpc_refusal_ = reason; }
  void send_ping();
  /// Nothing more will be read, and everything is written.
  bool is_finished() const;

 private:
  struct Stream;
  struct Callbacks;
  struct HeaderList;
  struct Deleter {
    void operator()(nghttp2_session* session) const;
  };

  Stream& open_stream(std::int32_t number);
  Stream* find_stream(std::int32_t number) const;
  /// Requires: its call has not ended.
  Stream& find_call(StreamId stream);

  // In http2_session_grpc.cc.
  void on_grpc_headers(Stream& stream);
  void on_grpc_body(Stream& stream, BytesView bytes);
  void on_grpc_request_end(Stream& stream);
  void end_answer(Stream& stream, const GrpcStatus& status);
  void submit_trailers(const Stream& stream);

  // In http2_session_http.cc.
  void on_http_headers(Stream& stream);
  void on_http_body(Stream& stream, BytesView bytes);
  void on_http_request_end(Stream& stream);
  void send_response(Stream& stream, const ResponseParts& parts);

  // In http2_session_room.cc.
  /// Refuses the call if the budget has no room for it. False then. `request_bytes`: 0 if not known yet.
  bool admit(Stream& stream, std::uint64_t request_bytes = 0);
  /// `bytes` of a body were taken. Lets the client send more, unless the request must wait for room.
  void pace(Stream& stream, std::uint64_t bytes);
  std::uint64_t expected_bytes(const Stream& stream) const;
  void reserve(Stream& stream);
  void open_window(Stream& stream);
  /// The request that was arriving is complete, or never will be.
  void release(Stream& stream);

  void on_stream_close(Stream& stream);
  void count_received(Stream& stream);
  void begin_call(Stream& stream);
  void end_call(Stream& stream);
  void cancel_call(Stream& stream, std::vector<CallEvent>& events);
  void cancel_all(std::vector<CallEvent>& events);
  /// The client has broken a rule: the call fails with `status`, whatever has become of it.
  void refuse(Stream& stream, const GrpcStatus& status);
  void begin_answer(Stream& stream, const HeaderList& headers);
  /// Lets nghttp2 read the answer's body again.
  void resume(Stream& stream);
  /// Ends the connection with GOAWAY and cancels all calls.
  void terminate(std::uint32_t http2_error, std::string_view reason);

  const SessionOptions options_;
  RequestIds& ids_;
  Account& account_;
  std::unique_ptr<nghttp2_session, Deleter> session_;
  std::vector<std::unique_ptr<Stream>> streams_;  ///< The open ones, and some that are kept for later.
  std::vector<Stream*> unused_;
  std::size_t streaming_calls_ = 0;      ///< Open streams that count in limits.streams_max.
  std::set<std::int32_t> without_room_;  ///< Streams whose large requests wait.
  std::size_t calls_open_ = 0;
  std::uint64_t waiting_bytes_ = 0;
  std::uint64_t received_bytes_ = 0;  ///< Of messages that are not handed out.
  std::vector<Bytes> messages_;       ///< Scratch.
  UnfinishedRequests unfinished_;
  std::vector<Stream*> draining_;  ///< Streams of which this write_to() has sent something.
  FloodGuard flood_guard_;
  std::string_view grpc_refusal_;

  // Valid during receive() and write_to().
  Instant now_;
  std::vector<CallEvent>* events_ = nullptr;
  std::string* out_ = nullptr;
  std::size_t out_bytes_max_ = 0;

  enum class Shutdown : std::uint8_t { none, announced, ended };
  Shutdown shutdown_ = Shutdown::none;
  std::optional<Instant> begun_at_;
  bool has_settings_ = false;  ///< The client's preface is complete.
  bool is_terminated_ = false;
  bool is_all_written_ = false;  ///< After terminate().
};

}  // namespace metastore::api

#endif  // METASTORE_API_HTTP_HTTP2_SESSION_H_
