#include "api/http/web_socket.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "core/base/base64.h"
#include "core/base/endian.h"
#include "core/base/sha1.h"
#include "core/base/text.h"

namespace metastore::api {
namespace {

enum class Opcode : std::uint8_t { continuation = 0, text = 1, binary = 2, close = 8, ping = 9, pong = 10 };

constexpr std::size_t short_payload_bytes_max = 125;
constexpr std::size_t mask_bytes = 4;

struct FrameHead {
  bool is_final = false;
  bool has_valid_flags = false;  ///< It is masked, and uses no extension.
  Opcode opcode = Opcode::text;
  std::size_t mask_at = 0;
  std::uint64_t payload_bytes = 0;

  bool is_valid(bool expects_continuation) const {
    if (!has_valid_flags) return false;
    if (opcode <= Opcode::binary) return (opcode == Opcode::continuation) == expects_continuation;
    return opcode >= Opcode::close && opcode <= Opcode::pong && is_final && payload_bytes <= short_payload_bytes_max;
  }
};

/// None if it is not complete.
std::optional<FrameHead> read_frame_head(BytesView in) {
  if (in.size() < 2) return std::nullopt;
  const auto byte = [&](std::size_t at) -> unsigned { return static_cast<unsigned char>(in[at]); };
  const unsigned length = byte(1) & 0x7f;
  FrameHead head{.is_final = (byte(0) & 0x80) != 0,
                 .has_valid_flags = (byte(0) & 0x70) == 0 && (byte(1) & 0x80) != 0,
                 .opcode = static_cast<Opcode>(byte(0) & 0x0f),
                 .mask_at = length == 127   ? 10U
                            : length == 126 ? 4U
                                            : 2U,
                 .payload_bytes = length <= short_payload_bytes_max ? length : 0};
  if (in.size() < head.mask_at) return std::nullopt;
  if (head.mask_at > 2) head.payload_bytes = load_big(in.substr(2, head.mask_at - 2));
  return head;
}

void append_frame_head(Opcode opcode, std::uint64_t size, std::string& out) {
  const std::size_t length_bytes = size > 0xffff ? 8 : size > short_payload_bytes_max ? 2 : 0;
  out += static_cast<char>(0x80 | static_cast<unsigned>(opcode));
  out += static_cast<char>(length_bytes == 8 ? 127 : length_bytes == 2 ? 126 : size);
  out += big_endian(size, length_bytes);
}

void append_frame(Opcode opcode, std::string_view payload, std::string& out) {
  append_frame_head(opcode, payload.size(), out);
  out += payload;
}

}  // namespace

bool is_web_socket_request(const HttpRequest& request) {
  return request.method == "GET" && lower_case(request.header("upgrade").value_or("")) == "websocket";
}

HttpResponse web_socket_handshake(const HttpRequest& request) {
  const std::string key(request.header("sec-websocket-key").value_or(""));
  if (key.empty() || request.header("sec-websocket-version") != "13") {
    return {400, plain_text, "a WebSocket needs Sec-WebSocket-Key and version 13\n",
            header_line("Sec-WebSocket-Version", "13")};
  }
  HttpResponse response{.status = 101, .headers = "Upgrade: websocket\r\nConnection: Upgrade\r\n"};
  response.headers +=
      header_line("Sec-WebSocket-Accept", encode_base64(sha1(key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11")));
  if (web_socket_token(request)) response.headers += header_line("Sec-WebSocket-Protocol", "Bearer");
  return response;
}

std::optional<std::string_view> web_socket_token(const HttpRequest& request) {
  constexpr std::string_view first = "Bearer,";
  const std::string_view protocols = request.header("sec-websocket-protocol").value_or("");
  if (!protocols.starts_with(first)) return std::nullopt;
  return protocols.substr(std::min(protocols.find_first_not_of(' ', first.size()), protocols.size()));
}

void WebSocket::read(BytesView& in, std::string& messages, std::string& out) {
  while (!is_closed_) {
    const std::optional<FrameHead> head = read_frame_head(in);
    if (!head) return;
    if (!head->is_valid(expects_continuation_)) return close(CloseCode::protocol_error, out);
    const bool is_data = head->opcode <= Opcode::binary;
    if (is_data && head->payload_bytes > message_bytes_max_ - message_.size()) return close(CloseCode::too_large, out);
    const std::size_t payload_at = head->mask_at + mask_bytes;
    if (in.size() < payload_at + head->payload_bytes) return;
    std::string payload(in.substr(payload_at, head->payload_bytes));
    for (std::size_t i = 0; i < payload.size(); ++i) payload[i] ^= in[head->mask_at + i % mask_bytes];
    in.remove_prefix(payload_at + payload.size());
    if (head->opcode == Opcode::close) close(CloseCode::normal, out);
    if (head->opcode == Opcode::ping) append_frame(Opcode::pong, payload, out);
    if (!is_data) continue;
    message_ += payload;
    expects_continuation_ = !head->is_final;
    if (head->is_final) messages.append(std::exchange(message_, {})) += '\n';
  }
}

void WebSocket::begin_frame(std::uint64_t text_bytes, std::string& out) {
  append_frame_head(Opcode::text, text_bytes, out);
}

void WebSocket::close(CloseCode code, std::string& out) {
  if (std::exchange(is_closed_, true)) return;
  append_frame(Opcode::close, big_endian(static_cast<std::uint64_t>(code), 2), out);
}

}  // namespace metastore::api
