// The numbers of HTTP/2's frames, and how they are written.
// Source: RFC 9113, sections 4.1, 6 and 7.
#ifndef METASTORE_API_HTTP2_FRAME_H_
#define METASTORE_API_HTTP2_FRAME_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/bytes.h"
#include "core/base/endian.h"

namespace metastore::api::http2 {

inline constexpr std::size_t frame_head_bytes = 9;
/// Every peer takes frames of this size. No larger ones are sent or allowed.
inline constexpr std::size_t frame_bytes_max = 16'384;
inline constexpr std::size_t setting_bytes = 6;
/// Of the connection and of each stream, until a setting or an update says otherwise.
inline constexpr std::int64_t first_window_bytes = 65'535;
inline constexpr std::int64_t window_bytes_max = INT32_MAX;
/// The size of both header tables of a connection. It is HTTP/2's default, so no setting announces it.
inline constexpr std::size_t header_table_bytes = 4'096;
/// A header counts so much besides its name and value: in a table (RFC 7541, 4.1), and in a list (RFC 9113, 6.5.2).
inline constexpr std::size_t header_overhead_bytes = 32;

enum class FrameType : std::uint8_t {
  data,
  headers,
  priority,
  reset,
  settings,
  push_promise,
  ping,
  goaway,
  window_update,
  continuation,
};

namespace flag {
inline constexpr std::uint8_t ack = 1;
inline constexpr std::uint8_t end_stream = 1;
inline constexpr std::uint8_t end_headers = 4;
inline constexpr std::uint8_t padded = 8;
inline constexpr std::uint8_t priority = 32;
}  // namespace flag

enum class Setting : std::uint16_t {
  header_table_size = 1,
  enable_push,
  max_concurrent_streams,
  initial_window_size,
  max_frame_size,
  max_header_list_size,
  grpc_true_binary_metadata = 0xfe03,
};

enum class Code : std::uint8_t {
  no_error = 0,
  protocol_error = 1,
  internal_error = 2,
  flow_control_error = 3,
  stream_closed = 5,
  frame_size_error = 6,
  refused_stream = 7,
  cancel = 8,
  compression_error = 9,
  enhance_your_calm = 11,
};

/// Why a connection ends.
struct Failure {
  Code code = Code::protocol_error;
  std::string_view reason;
};

struct Frame {
  FrameType type = FrameType::data;
  std::uint8_t flags = 0;
  std::int32_t stream = 0;
  std::size_t size = 0;  ///< Without the head.

  bool has(std::uint8_t flag) const { return (flags & flag) != 0; }
};

/// Requires: at most four bytes.
inline std::uint32_t read_number(BytesView bytes) { return static_cast<std::uint32_t>(load_big(bytes)); }

/// A stream's number, or the increment of a window. The highest bit has no meaning.
inline std::int32_t read_31_bits(BytesView bytes) {
  return static_cast<std::int32_t>(read_number(bytes.substr(0, 4)) & INT32_MAX);
}

inline std::string number_bytes(std::uint64_t number, std::size_t size = 4) { return big_endian(number, size); }

inline void append_head(std::string& out, const Frame& frame) {
  std::array<char, frame_head_bytes> head = {0, 0, 0, static_cast<char>(frame.type), static_cast<char>(frame.flags)};
  store_big(head.data(), frame.size, 3);
  store_big(head.data() + 5, static_cast<std::uint32_t>(frame.stream), 4);
  out.append(head.data(), head.size());
}

inline void append_frame(std::string& out, FrameType type, std::uint8_t flags, std::int32_t stream, BytesView payload) {
  append_head(out, {type, flags, stream, payload.size()});
  out.append(payload);
}

}  // namespace metastore::api::http2

#endif  // METASTORE_API_HTTP2_FRAME_H_
