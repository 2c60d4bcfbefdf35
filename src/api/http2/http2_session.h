// The server's side of one HTTP/2 connection, with gRPC calls and other HTTP requests: bytes in, bytes out. It has no
// socket and no clock, so the simulator runs the same code as production. Its transport does frames and flow control;
// gRPC's rules and the limits for abusive clients are here.
// Source: RFC 9113; grpc-go's server transport.
#ifndef METASTORE_API_HTTP2_HTTP2_SESSION_H_
#define METASTORE_API_HTTP2_HTTP2_SESSION_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "api/calls/call_context.h"
#include "api/calls/memory_budget.h"
#include "api/calls/session_options.h"
#include "api/grpc/grpc.h"
#include "api/http/http_message.h"
#include "api/http2/flood_guard.h"
#include "api/http2/reservations.h"
#include "api/http2/transport.h"
#include "api/http2/unfinished_requests.h"
#include "core/base/bytes.h"
#include "core/base/tagged.h"
#include "core/base/time.h"
#include "core/base/variant.h"
#include "core/kv/method.h"
#include "core/replica/boundary/input.h"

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

/// A request that is not gRPC. It is complete, unless it is a JSON stream's.
struct HttpReceived {
  StreamId stream;
  HttpRequest request;
  bool is_open = false;  ///< The body is its first object. HttpContinued brings the others.
  bool operator==(const HttpReceived&) const = default;
};

struct HttpContinued {
  StreamId stream;
  std::string text;
  bool is_last = false;
  bool is_too_large = false;  ///< The object is dropped, and so is the rest of the request.
  bool operator==(const HttpContinued&) const = default;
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
                          HttpReceived, HttpContinued, HttpDrained, HttpCanceled>;

/// Invariants:
/// 1. Each CallReceived and CallOpened is followed by finish() or by one CallCanceled, never by both. No event of the
///    call follows that. The same holds for HttpReceived, the end of its response, and HttpCanceled.
/// 2. The same bytes give the same events, however they are split.
class Http2Session final : private http2::TransportUser {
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
  /// The same for whole messages that have their prefixes already.
  void send_bundle(StreamId stream, std::span<Bytes> parts);
  /// Ends the answer. Requires: the call has not ended; if `status` is ok, all messages are complete.
  void finish(StreamId stream, const GrpcStatus& status);
  /// The same for a call that has had no effect. During a shutdown, a unary call gets REFUSED_STREAM instead of
  /// `status`, and gRPC clients repeat it at another address (RFC 9113, 8.7).
  void finish_unprocessed(StreamId stream, const GrpcStatus& status);
  /// Begins, continues or ends the response to an HttpReceived. Requires: it has not ended.
  void respond(StreamId stream, const ResponseParts& parts);
  /// The connection has ended: cancels all calls that have not.
  void close(std::vector<CallEvent>& events);

  /// Appends what may be sent now, up to `bytes`; the last frame may exceed them. A stream that ends with what is sent
  /// here (after a protocol error, or with GOAWAY) cancels its call.
  void write_to(Rope& out, std::size_t bytes, std::vector<CallEvent>& events);
  /// Replies that wait for flow control or for the socket.
  std::uint64_t waiting_bytes() const { return waiting_bytes_; }
  /// The memory of incomplete messages without a reservation, and of open streams besides those of streaming calls.
  std::uint64_t held_bytes() const;
  /// See Reservations.
  bool use_room(Instant now);
  bool waits_for_room() const { return reservations_.has_waiting(); }
  bool is_link_busy() const { return waiting_bytes_ > 0 && transport_.has_queued_bodies(); }
  /// Adds the streams that have been stalled or slow since `since`.
  void add_holders(Pool pool, Instant since, Instant now, std::vector<Holder>& holders) const;
  /// Ends a stream for lack of memory, and frees its bytes. False if it no longer waits for its client.
  bool reset(StreamId stream, Limit limit, Instant now, std::vector<CallEvent>& events);
  /// Frames that wait to be written, without DATA.
  std::size_t waiting_frames() const { return transport_.waiting_frames(); }
  /// Since when the client has sent nothing more of a preface, headers or message that it began. The oldest one counts.
  std::optional<Instant> unfinished_since() const;
  /// Calls that have not ended.
  std::size_t calls_open() const { return calls_open_; }
  /// Whether a unary call or a backup is under way, from its first header to the last byte of its answer.
  bool has_finite_calls() const;

  void check(Recount& recount) const;

  /// As in Transport.
  void begin_shutdown() { transport_.begin_shutdown(); }
  bool is_unused() const { return transport_.is_unused(); }
  bool is_grpc_java() const { return transport_.is_grpc_java(); }
  void dismiss() { transport_.dismiss(); }
  void end_shutdown() { transport_.end_shutdown(); }
  bool is_announcing_shutdown() const { return !is_closed_ && transport_.is_announcing_shutdown(); }
  /// Refuses all streams, and sends the client the reason.
  void refuse_all(std::string_view reason) { transport_.fail({http2::Code::enhance_your_calm, reason}); }
  /// Each call gets Unavailable or 503 with this reason, which is a literal. After a GOAWAY, a gRPC client would dial
  /// again at once, and report only its deadline.
  void refuse_calls(std::string_view reason) { call_refusal_ = reason; }
  /// The first gRPC call ends the connection with this reason, which is a literal.
  void refuse_grpc(std::string_view reason) { grpc_refusal_ = reason; }
  void allow_all_pings() { allows_all_pings_ = true; }
  void send_ping() { transport_.ping(); }
  /// Nothing more will be read, and everything is written.
  bool is_finished() const { return is_closed_ || transport_.is_finished(); }

 private:
  using Stream = CallStream;

  http2::Stream& on_opened() override;
  void on_header(http2::Stream& stream, std::string_view name, std::string_view value) override;
  void on_head_complete(http2::Stream& stream) override;
  void on_body(http2::Stream& stream, BytesView bytes) override;
  void on_request_end(http2::Stream& stream) override;
  void on_reset(const http2::Stream* stream) override;
  void on_ping() override;
  void on_sent(http2::Stream& stream, std::uint64_t bytes, std::uint64_t message_bytes) override;
  void on_closed(http2::Stream& stream) override;
  void on_failed() override;

  /// Requires: its call has not ended.
  Stream& find_call(StreamId stream);

  void on_grpc_headers(Stream& stream);
  void on_grpc_body(Stream& stream, BytesView bytes);
  void on_grpc_request_end(Stream& stream);
  void end_answer(Stream& stream, const GrpcStatus& status);

  void on_http_headers(Stream& stream);
  void on_http_body(Stream& stream, BytesView bytes);
  void on_json_objects(Stream& stream, BytesView bytes);
  void on_http_request_end(Stream& stream);
  void send_response(Stream& stream, const ResponseParts& parts);

  /// Refuses the call if the budget has no room for it. False then.
  bool admit(Stream& stream);
  void refuse_at(Limit limit, Stream& stream);
  void count_received(Stream& stream);
  /// The body has grown from `former_bytes`.
  void count_unsent(Stream& stream, std::uint64_t former_bytes);
  void begin_call(Stream& stream);
  void end_call(Stream& stream);
  void cancel_call(Stream& stream, std::vector<CallEvent>& events);
  void cancel_all(std::vector<CallEvent>& events);
  /// Frees the request, ignores its rest, and cancels the call.
  void drop_request(Stream& stream);
  /// The client has broken a rule: the call fails with `status`, whatever has become of it.
  void refuse(Stream& stream, const GrpcStatus& status);

  const SessionOptions options_;
  RequestIds& ids_;
  Account& account_;
  http2::Transport transport_;
  std::vector<std::unique_ptr<Stream>> streams_;  ///< The open ones, and some that are kept for later.
  std::vector<Stream*> unused_;
  std::size_t streaming_calls_ = 0;  ///< Open streams that count in limits.streams_max.
  std::size_t calls_open_ = 0;
  std::uint64_t waiting_bytes_ = 0;
  std::uint64_t received_bytes_ = 0;  ///< Of messages that are not handed out.
  std::vector<Bytes> messages_;       ///< Scratch.
  UnfinishedRequests unfinished_;
  Reservations reservations_{options_, account_, transport_, unfinished_};
  std::vector<Stream*> draining_;  ///< Streams of which this write_to() has sent something.
  FloodGuard flood_guard_;
  bool allows_all_pings_ = false;
  std::string_view call_refusal_;
  std::string_view grpc_refusal_;

  // Valid during receive() and write_to().
  Instant now_;
  std::vector<CallEvent>* events_ = nullptr;

  std::optional<Instant> begun_at_;
  bool is_closed_ = false;
};

}  // namespace metastore::api

#endif  // METASTORE_API_HTTP2_HTTP2_SESSION_H_
