// The frames between members: length, kind, checksum, payload. Pure: bytes in, frames out. Any chunking of the same
// bytes gives the same frames. Memory is bounded whatever lengths the other side claims: a buffer grows with the bytes
// received, and all readers together reserve from one budget.
#ifndef METASTORE_NET_PEER_PEER_FRAME_H_
#define METASTORE_NET_PEER_PEER_FRAME_H_

#include <cstdint>
#include <optional>
#include <string>

#include "core/base/bytes.h"
#include "core/base/result.h"
#include "core/base/rope.h"

namespace metastore {
struct Envelope;
}

namespace metastore::net {

/// The numbers are part of the wire format.
enum class FrameKind : std::uint32_t {
  hello = 1,
  welcome = 2,
  refusal = 3,
  message = 4,
  ping = 5,
  pong = 6,
  inquiry = 7,
  roster = 8,
  reversal = 9,
};

struct Frame {
  FrameKind kind = FrameKind::hello;
  BytesView payload;
};

/// Little-endian: payload's length (4 bytes), kind (4), XXH3 of the payload seeded with both (8).
inline constexpr std::size_t frame_header_bytes = 16;

void append_frame(std::string& out, FrameKind kind, BytesView payload);
/// The rope shares the long entries and values of the message.
void append_message(Rope& out, const Envelope& message);

enum class FrameFault : std::uint8_t {
  too_long,      ///< Longer than this connection may send.
  unknown_kind,  ///< From a later version, or not a frame at all.
  damaged,       ///< The checksum does not match.
  no_room,       ///< All connections together would exceed the budget.
};
std::string_view describe(FrameFault fault);

/// Bounds what all readers of a member hold together.
struct FrameBudget {
  std::uint64_t bytes_max = 0;
  std::uint64_t held_bytes = 0;
};

class FrameReader {
 public:
  FrameReader(FrameBudget& budget, std::uint64_t payload_bytes_max)
      : budget_(budget), payload_bytes_max_(payload_bytes_max) {}
  ~FrameReader() { release(); }
  FrameReader(const FrameReader&) = delete;
  FrameReader& operator=(const FrameReader&) = delete;

  void set_payload_bytes_max(std::uint64_t bytes) { payload_bytes_max_ = bytes; }
  /// Takes bytes from the front of `rest`, up to the end of one frame. Returns no frame if all bytes were taken and
  /// more are needed. The payload is valid until the next call, and as long as `rest`'s bytes are. Do not call it after
  /// a fault.
  Result<std::optional<Frame>, FrameFault> next(BytesView& rest);
  /// A frame has begun and is incomplete.
  bool is_within_frame() const { return !buffer_.empty() && !is_delivered_; }
  bool is_within_message() const;

 private:
  void take(BytesView& rest, std::size_t size);
  void release();

  FrameBudget& budget_;
  std::uint64_t payload_bytes_max_;
  std::string buffer_;          ///< The first part of an incomplete frame.
  std::uint64_t reserved_ = 0;  ///< Bytes reserved from the budget.
  bool is_delivered_ = false;   ///< The buffer holds the frame that was returned last.
};

}  // namespace metastore::net

#endif  // METASTORE_NET_PEER_PEER_FRAME_H_
