// The client's side of one HTTP/2 connection for gRPC calls: bytes in, bytes out, without a socket or a clock. The
// simulator's clients and the tests use it. A call's timeout is sent in its header; the owner cancels calls that are
// overdue.
#ifndef METASTORE_API_HTTP2_HTTP2_CLIENT_H_
#define METASTORE_API_HTTP2_HTTP2_CLIENT_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/calls/session_options.h"
#include "api/grpc/grpc.h"
#include "api/http2/frame.h"
#include "core/base/bytes.h"
#include "core/base/error.h"
#include "core/base/time.h"

struct nghttp2_session;

namespace metastore::api {

/// Begins the text of a response that is not gRPC, such as a proxy's.
inline constexpr std::string_view no_grpc_status = "no grpc-status, HTTP status ";

/// How one call ended.
struct CallResult {
  StreamId stream;
  StatusCode code = StatusCode::ok;
  std::string text;
  Bytes message;  ///< Empty unless the code is ok.
  /// refused: the server has not processed the call, as GOAWAY or REFUSED_STREAM tells. Otherwise unknown, also if the
  /// server sent a status.
  Outcome outcome = Outcome::unknown;
  bool operator==(const CallResult&) const = default;
};

/// One message on a stream.
struct StreamMessage {
  StreamId stream;
  Bytes message;
  bool operator==(const StreamMessage&) const = default;
};

struct Http2ClientOptions {
  std::string authority = "localhost";
  std::uint64_t message_bytes_max = 2'147'483'647;
  std::uint32_t stream_window_bytes = 1'048'576;
  std::uint32_t connection_window_bytes = 4'194'304;
  std::size_t header_table_bytes = http2::header_table_bytes;  ///< For its requests.
  std::size_t padding_bytes = 0;                               ///< Of each DATA frame that has room for them.
};

using Metadata = std::vector<std::pair<std::string, std::string>>;

/// The headers that gRPC requires, followed by `metadata`.
Metadata call_headers(std::string_view path, std::string_view authority, std::optional<Duration> timeout,
                      const Metadata& metadata = {});

class Http2Client {
 public:
  explicit Http2Client(Http2ClientOptions options = {});
  ~Http2Client();
  Http2Client(const Http2Client&) = delete;
  Http2Client& operator=(const Http2Client&) = delete;

  /// Starts a call. Requires: usable().
  StreamId call(std::string_view path, Bytes message, std::optional<Duration> timeout, const Metadata& metadata = {});
  /// Starts a streaming call. Requires: usable().
  StreamId open(std::string_view path, std::optional<Duration> timeout, const Metadata& metadata = {});
  /// The same with exactly these headers.
  StreamId open(const Metadata& headers);
  /// Sends one more message on a stream. Requires: it is open, and end() was not called.
  void send(StreamId stream, Bytes message);
  /// Sends no more on a stream, and still receives.
  void end(StreamId stream);
  bool is_open(StreamId stream) const { return calls_.contains(stream.value()); }
  /// What streams have received since the last call of this function, in order.
  std::vector<StreamMessage> take_received() { return std::exchange(received_, {}); }

  /// The call's result is code canceled. Requires: it is open.
  void cancel(StreamId stream, std::vector<CallResult>& results);

  int unacknowledged_settings() const { return unacknowledged_settings_; }
  /// Requires, for all three: close() was not called.
  void change_setting(http2::Setting setting, std::uint32_t value);
  void ping();
  /// Pings only if data has followed the answer to its last ping. Servers allow that at any rate.
  void ping_after_data();

  void receive(BytesView bytes, std::vector<CallResult>& results);
  /// Appends what may be sent now, until `bytes` are reached (the last frame may exceed them).
  void write_to(std::string& out, std::size_t bytes, std::vector<CallResult>& results);
  /// The connection has ended: every open call ends as unavailable.
  void close(std::vector<CallResult>& results);

  /// False after GOAWAY or an error of the connection: new calls need a new connection.
  bool usable() const { return usable_; }
  /// The reason in the server's GOAWAY, such as "too_many_pings".
  std::string_view goaway_reason() const { return goaway_reason_; }
  std::size_t calls_open() const { return calls_open_; }

 private:
  struct Call;
  struct Callbacks;
  struct Head;
  struct Deleter {
    void operator()(nghttp2_session* session) const;
  };

  Call* find_call(std::int32_t id) const;
  StreamId submit(std::unique_ptr<Call> call, const Head& head);
  /// Lets nghttp2 read the request's body again.
  void resume(StreamId stream);
  void on_stream_close(Call& call, std::uint32_t http2_error);

  const Http2ClientOptions options_;
  std::unique_ptr<nghttp2_session, Deleter> session_;
  std::map<std::int32_t, std::unique_ptr<Call>> calls_;
  std::size_t calls_open_ = 0;
  std::vector<StreamMessage> received_;
  std::vector<Bytes> messages_;  ///< Scratch.
  int unacknowledged_settings_ = 1;
  bool usable_ = true;
  bool is_pinging_ = false;
  bool may_ping_ = false;
  std::string goaway_reason_;

  // Valid during receive and write_to.
  std::vector<CallResult>* results_ = nullptr;
  std::string* out_ = nullptr;
  std::size_t out_bytes_max_ = 0;
};

}  // namespace metastore::api

#endif  // METASTORE_API_HTTP2_HTTP2_CLIENT_H_
