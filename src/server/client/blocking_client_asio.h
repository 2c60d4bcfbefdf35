// One gRPC connection to another server, for commands and for the time before the member starts. Each call runs the
// loop until it has its result or its time is over. After a failure other than a silent stream, the connection is
// not to be used again.
#ifndef METASTORE_SERVER_CLIENT_BLOCKING_CLIENT_ASIO_H_
#define METASTORE_SERVER_CLIENT_BLOCKING_CLIENT_ASIO_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/http2/http2_client.h"
#include "core/base/result.h"
#include "core/base/urls.h"
#include "core/host/port/network.h"
#include "net/loop_asio.h"

namespace metastore::server {

/// Runs the loop for this time.
void run_for(net::LoopAsio& loop, Duration time);

struct CallFailure {
  enum class Kind : std::uint8_t { other, closed_by_server, silent_stream };

  StatusCode code = StatusCode::unavailable;
  std::string text;
  Kind kind = Kind::other;
};

struct StreamWish {
  std::string_view path;
  std::string request;
  /// A request that is sent after each `period`. Without one, the server ends the stream. It is then pinged instead,
  /// and the stream fails if no byte arrives for a whole period.
  std::string reminder;
  Duration period;
  Duration silence_max;  ///< The stream fails after this time without a response.
};

class BlockingClient final : private port::Connector, private port::ConnectionUser, private port::Task {
 public:
  /// The default of gRPC's libraries.
  static constexpr std::size_t usual_message_bytes_max = 4 << 20;

  BlockingClient(net::LoopAsio& loop, const Url& url, std::size_t message_bytes_max = usual_message_bytes_max);

  Status<CallFailure> connect(port::Network& network, Duration timeout);
  /// Later calls carry it.
  void set_token(const std::string& token) { metadata_ = {{"token", token}}; }
  Result<Bytes, CallFailure> call(std::string_view path, BytesView request, Duration timeout);
  /// Sends the requests without waiting for each other, and returns their results in the same order. It fails if the
  /// connection does, or after `timeout`.
  Result<std::vector<api::CallResult>, CallFailure> call_all(std::string_view path, const std::vector<Bytes>& requests,
                                                             Duration timeout);
  /// Opens a stream and cancels it after `count` responses, or after `time`.
  Status<CallFailure> await_responses(std::string_view path, BytesView request, std::size_t count, Duration time);
  /// Opens a stream and passes its responses to `take` until that returns false.
  Status<CallFailure> read_stream(const StreamWish& wish, const std::function<bool(BytesView)>& take);

 private:
  void on_connected(std::unique_ptr<port::Connection> connection) override;
  void on_connect_failed(const port::ConnectError& error) override;
  void on_bytes(BytesView bytes) override;
  void on_drained() override;
  void on_closed() override;
  void run() override { loop_.stop(); }

  /// Sends what is due and waits for one event. False once the connection has failed or the deadline has passed.
  bool wait(Instant deadline);
  CallFailure failure() const { return failure_.value_or(CallFailure{.text = "no answer in time"}); }

  net::LoopAsio& loop_;
  const Url url_;
  api::Http2Client http2_;
  api::Metadata metadata_;
  std::unique_ptr<port::Connection> connection_;
  std::string unsent_;
  bool is_writing_ = false;
  bool is_silent_ = false;  ///< Since the last ping.
  std::vector<api::CallResult> results_;
  std::optional<CallFailure> failure_;
};

}  // namespace metastore::server

#endif  // METASTORE_SERVER_CLIENT_BLOCKING_CLIENT_ASIO_H_
