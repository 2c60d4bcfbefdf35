// The server's side of one HTTP/1.1 connection: bytes in, bytes out, one request at a time. Pipelined requests wait as
// bytes until the one before them is answered. Of Boost.Beast only the parser and the reason phrases are used. They do
// no I/O, so this runs in the simulator too. Source: RFC 9112.
#ifndef METASTORE_API_HTTP_HTTP1_SESSION_H_
#define METASTORE_API_HTTP_HTTP1_SESSION_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "api/calls/session_options.h"
#include "api/http/http_message.h"
#include "api/http/web_socket.h"
#include "core/base/bytes.h"

namespace metastore::api {

class Http1Session {
 public:
  explicit Http1Session(const SessionOptions& options);
  ~Http1Session();
  Http1Session(const Http1Session&) = delete;
  Http1Session& operator=(const Http1Session&) = delete;

  void receive(BytesView bytes);
  /// The next request, once it is complete and the one before it is answered. Invalid requests are answered here.
  std::optional<HttpRequest> next();
  /// Requires: next() has returned a request that is not answered.
  void respond(const HttpResponse& response);

  /// Begins a response of unknown length, without its body. With status 101 the connection becomes a WebSocket.
  void begin_response(const HttpResponse& head);
  /// Sends `part` as one chunk, or as one message without its line end. With `following_bytes`, later calls bring the
  /// rest of that line.
  void send(std::string_view part, std::uint64_t following_bytes = 0);
  /// An incomplete response ends the connection without a last chunk, so that the client sees the failure.
  void end_response(bool is_complete);
  bool is_web_socket() const { return framing_ == Framing::web_socket; }
  /// The messages that have arrived, each with a line end. None once the WebSocket is closed.
  std::optional<std::string> take_messages();

  /// Answers without a request and ends the connection. Requires: no request is open.
  void reject(int status, std::string_view reason);

  /// Appends up to `bytes_max`, so that the client's progress shows within a large response.
  void write_to(std::string& out, std::size_t bytes_max = std::string::npos);
  /// The memory of output that is not all written yet.
  std::uint64_t buffered_bytes() const { return out_.size(); }
  /// Of output and input.
  std::uint64_t waiting_bytes() const { return out_.size() - out_at_ + in_.size() + messages_.size(); }
  /// Of input, with the request that is arriving.
  std::uint64_t held_bytes() const;
  /// The size that the body of the arriving request may reach. 0 until its head is complete.
  std::uint64_t expected_bytes() const;
  bool request_open() const { return request_open_; }
  /// A request has arrived in part.
  bool request_unfinished() const { return !request_open_ && !ending_ && (parser_ != nullptr || !in_.empty()); }

  /// The connection ends after the request that is open or arriving, or at once if there is none.
  void begin_shutdown();
  /// Nothing more will be read, and all is written.
  bool is_finished() const { return ending_ && !request_open_ && out_.empty(); }

 private:
  struct Parser;
  /// What tells the client where a response ends.
  enum class Framing : std::uint8_t { length, chunks, end_of_connection, web_socket };

  void append_head(const HttpResponse& response);
  void append_response(const HttpResponse& response);
  void read_frames();

  const SessionOptions options_;
  std::unique_ptr<Parser> parser_;  ///< Of the request that is arriving.
  std::string in_;
  std::string messages_;  ///< Of a WebSocket: they are read, but not taken yet.
  std::string out_;
  std::size_t out_at_ = 0;  ///< The bytes before it are written.
  Framing framing_ = Framing::length;
  WebSocket web_socket_{options_.body_bytes_max()};
  bool is_within_chunk_ = false;
  bool knows_chunks_ = true;  ///< The open request is not of HTTP/1.0.
  bool head_only_ = false;    ///< The open request's method is HEAD.
  bool keep_alive_ = true;
  bool request_open_ = false;
  bool ending_ = false;
  bool is_shutting_down_ = false;
};

/// "Not Found" for 404.
std::string_view http_reason(int status);

}  // namespace metastore::api

#endif  // METASTORE_API_HTTP_HTTP1_SESSION_H_
