// What gRPC adds to HTTP/2: messages with a five-byte prefix, timeouts in a header, a status in the trailers. It knows
// neither frames nor streams. Error messages are grpc-go's, because etcd's clients know them.
// Source: gRPC over HTTP2 (grpc/doc/PROTOCOL-HTTP2.md).
#ifndef METASTORE_API_GRPC_GRPC_H_
#define METASTORE_API_GRPC_GRPC_H_

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/error.h"
#include "core/base/result.h"
#include "core/base/time.h"

namespace metastore::api {

/// How a call ends.
struct GrpcStatus {
  StatusCode code = StatusCode::ok;
  std::string message;
  int http_status = 200;  ///< Another one if the request is not gRPC.
  bool operator==(const GrpcStatus&) const = default;
};

inline GrpcStatus status_of(ErrorCode error) { return {status_code(error), std::string(text(error))}; }
GrpcStatus message_too_large(std::uint64_t bytes, std::uint64_t bytes_max);

/// One byte that is 1 for a compressed message, and the length as four bytes, big-endian.
constexpr std::size_t message_prefix_bytes = 5;
using MessagePrefix = std::array<char, message_prefix_bytes>;

/// Reads the messages of one stream's body, however the body is split into frames.
class MessageReader {
 public:
  explicit MessageReader(std::uint64_t message_bytes_max) : message_bytes_max_(message_bytes_max) {}

  void clear();
  /// Whether messages may be compressed from here on.
  void accept_gzip(bool is_accepted) { is_gzip_ = is_accepted; }
  /// Appends the messages that `bytes` complete. After an error nothing more may be read.
  [[nodiscard]] std::optional<GrpcStatus> read(BytesView bytes, std::vector<Bytes>& messages);
  /// Of an incomplete message.
  std::uint64_t held_bytes() const { return filled_; }
  /// The size of the incomplete message with its prefix, once that is known. Otherwise 0.
  std::uint64_t expected_bytes() const {
    return prefix_filled_ == message_prefix_bytes ? message_prefix_bytes + message_bytes_ : 0;
  }
  /// Allocates all of the incomplete message, so that its bytes are copied only once.
  void allocate_message() { grow_to(message_bytes_); }
  /// Whether the bytes so far end with a complete message.
  bool at_boundary() const { return prefix_filled_ == 0; }

 private:
  std::optional<GrpcStatus> check_prefix();
  void grow_to(std::size_t size);
  void append(BytesView piece);

  std::uint64_t message_bytes_max_;
  bool is_gzip_ = false;
  MessagePrefix prefix_{};
  std::size_t prefix_filled_ = 0;
  std::size_t message_bytes_ = 0;
  Bytes message_;  ///< Not shared until it is complete. Then it is handed out, so an idle stream keeps no buffer.
  char* buffer_ = nullptr;  ///< Of `message_`.
  std::size_t filled_ = 0;
};

/// Parses a grpc-timeout header: up to eight digits and a unit. The error is grpc-go's message.
Result<Duration, std::string> parse_timeout(std::string_view value);
/// The shortest value not below `timeout`, at most 99,999,999 hours.
std::string format_timeout(Duration timeout);

/// Encodes a grpc-message header: every byte that is not printable ASCII becomes %XX, and '%' too.
std::string percent_encode(std::string_view text);
/// The inverse. Invalid escapes stay as they are.
std::string percent_decode(std::string_view text);

/// As Go's %q for printable ASCII. Other bytes become \xNN.
std::string in_quotes(std::string_view text);

}  // namespace metastore::api

#endif  // METASTORE_API_GRPC_GRPC_H_
