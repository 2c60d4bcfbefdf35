// One HTTP request that calls the store, by the JSON gateway or the key API. The answer waits here as protobuf. It
// is converted only as fast as the socket takes it, and only then does the replica get credit for more. So a client
// that stops reading holds no more than it would by gRPC.
#ifndef METASTORE_API_ROUTES_HTTP_CALL_H_
#define METASTORE_API_ROUTES_HTTP_CALL_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "api/calls/call_context.h"
#include "api/calls/call_table.h"
#include "api/calls/session_options.h"
#include "api/calls/store_messages.h"
#include "api/grpc/grpc.h"
#include "api/http/http_message.h"
#include "api/json/json_gateway.h"
#include "api/keys/key_call.h"
#include "core/base/bytes.h"
#include "core/base/time.h"
#include "core/base/variant.h"
#include "core/host/port/call_sink.h"
#include "core/host/port/loop.h"

namespace metastore::api {

class HttpCall final : public port::CallSink {
 public:
  using Format = Variant<JsonCall, KeyCall>;

  /// All references outlive this. `on_ready` runs when send_requests() or write() has more to do.
  HttpCall(const SessionOptions& options, CallTable& calls, Account& account, ResponseParts& out, port::Task& on_ready,
           Format format);
  HttpCall(const HttpCall&) = delete;
  HttpCall& operator=(const HttpCall&) = delete;

  /// Takes deadline and credentials from the headers. A password is first exchanged for a token.
  void begin(const HttpRequest& request, const port::Credentials& client, Instant now);
  /// A JSON stream gets more requests after its first: by a WebSocket, or an open HTTP/2 request.
  void keep_open() { is_open_ = true; }
  /// Whether add_requests() may be called.
  bool wants_requests() const;
  /// `messages` has whole JSON objects. None ends the call: the WebSocket is closed, or messages were dropped.
  void add_requests(std::optional<std::string> messages, bool is_last = false);
  /// Sends a turn's share of the requests that wait.
  void send_requests();
  /// Converts about `bytes_max` of the answer, into `out`.
  void write(std::uint64_t bytes_max);
  /// The store need not answer any more.
  void cancel();

  std::uint64_t unsent_bytes() const { return unsent_bytes_; }
  /// Without the parts of the answer, which count themselves.
  std::uint64_t held_bytes() const;
  void check(Recount& recount) const;

 private:
  struct Part {
    QueuedBytes bytes;
    std::uint64_t left_bytes = 0;         ///< Of its message, after this part.
    std::uint64_t events_text_bytes = 0;  ///< As announced for the message that it begins.

    bool ends_message() const { return left_bytes == 0; }
  };

  void send(port::CallTag, std::optional<std::uint64_t> message_bytes, std::span<Bytes> parts) override;
  void announce_events(port::CallTag, std::uint64_t text_bytes) override { announced_bytes_ = text_bytes; }
  void finish(port::CallTag, std::optional<ErrorCode> error, BytesView detail) override;

  void call_unary(StoreRequest request);
  /// None if it is not valid: then the call has failed.
  std::optional<Bytes> take_request();
  void send_on_stream(Bytes request);
  void fail(GrpcStatus status);
  void drop_parts();
  /// Clients parse each chunk or frame of a JSON stream as one message. Watchers share the parts of a long message, so
  /// it is converted one write at a time, and its size is computed first.
  std::uint64_t long_line_bytes(const JsonCall& json) const;
  /// Each returns false if the first part is not finished.
  bool convert_part(std::uint64_t bytes_max);
  Result<bool, GrpcStatus> convert_to_line(JsonCall& json, std::uint64_t bytes_max);
  void send_body();
  void end_response();

  const SessionOptions& options_;
  CallTable& calls_;
  Account& account_;
  ResponseParts& out_;
  port::Task& on_ready_;
  Format format_;
  const kv::Method method_;
  const RpcType& rpc_;
  CallContext context_;
  enum class Phase : std::uint8_t { authenticating, asking, asked } phase_ = Phase::asking;
  std::optional<RequestId> id_;       ///< While the table of calls has it.
  std::optional<GrpcStatus> status_;  ///< Once no more parts will come.

  bool is_open_ = false;
  bool is_sent_away_ = false;
  std::deque<Part> parts_;
  std::uint64_t unsent_bytes_ = 0;                    ///< Of `parts_`.
  std::uint64_t expected_bytes_ = 0;                  ///< Of the message that is arriving.
  std::uint64_t announced_bytes_ = 0;                 ///< For the next message.
  bool is_within_line_ = false;                       ///< A message of a JSON stream is converted in part.
  std::uint64_t line_bytes_ = 0;                      ///< What is not sent yet of the text of a long message.
  HttpResponse response_{.content_type = json_text};  ///< Its body is what was converted and not sent.
};

}  // namespace metastore::api

#endif  // METASTORE_API_ROUTES_HTTP_CALL_H_
