// The server's side of WebSocket, over which browsers use the streams of the JSON gateway in both directions. Bytes in,
// bytes out, without extensions. Source: RFC 6455.
#ifndef METASTORE_API_HTTP_WEB_SOCKET_H_
#define METASTORE_API_HTTP_WEB_SOCKET_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "api/http/http_message.h"
#include "core/base/bytes.h"

namespace metastore::api {

bool is_web_socket_request(const HttpRequest& request);
/// Status 101, or 400 if the handshake is not valid.
HttpResponse web_socket_handshake(const HttpRequest& request);
/// A browser cannot set headers on a WebSocket, so it sends its token as the subprotocols "Bearer, TOKEN".
std::optional<std::string_view> web_socket_token(const HttpRequest& request);

/// Its functions append frames for the client to `out`.
class WebSocket {
 public:
  explicit WebSocket(std::uint64_t message_bytes_max) : message_bytes_max_(message_bytes_max) {}

  /// Removes complete frames from the front of `in`, and appends each complete message to `messages` as a line.
  void read(BytesView& in, std::string& messages, std::string& out);
  /// The caller appends the text. A message is one frame, because some clients take each frame as a message.
  static void begin_frame(std::uint64_t text_bytes, std::string& out);
  void close(std::string& out) { close(CloseCode::normal, out); }
  /// Nothing more is read or sent.
  bool is_closed() const { return is_closed_; }
  std::uint64_t held_bytes() const { return message_.size(); }

 private:
  enum class CloseCode : std::uint16_t { normal = 1000, protocol_error = 1002, too_large = 1009 };

  void close(CloseCode code, std::string& out);

  std::uint64_t message_bytes_max_;
  std::string message_;  ///< The fragments so far.
  bool expects_continuation_ = false;
  bool is_closed_ = false;
};

}  // namespace metastore::api

#endif  // METASTORE_API_HTTP_WEB_SOCKET_H_
