#include "net/peer/peer_frame.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/base/endian.h"
#include "core/mvcc/hash.h"
#include "core/raft/wire_codec.h"
#include "core/replica/boundary/peer_messages.h"

namespace metastore::net {
namespace {

/// A buffer keeps at most this much between frames.
constexpr std::size_t small_buffer_bytes = 65'536;

std::uint64_t checksum(std::uint64_t kind, const auto& payload, std::size_t size) {
  return mvcc::seeded_hash(payload, size | kind << 32);
}

void write_frame_header(char* out, FrameKind kind, const auto& payload, std::size_t size) {
  ASSERT(size <= UINT32_MAX);
  const auto number = static_cast<std::uint64_t>(kind);
  store_little(out, size, 4);
  store_little(out + 4, number, 4);
  store_little(out + 8, checksum(number, payload, size), 8);
}

/// Writes the same bytes as encode() of an Envelope.
struct SharingWriter : raft::Writer {
  using raft::Writer::put;
  void put(const Bytes* value) {
    u64(value->size());
    if (value->size() >= Rope::shared_bytes_min) shared.emplace_back(rope.tail().size(), value->view());
    rope.append(*value, 0, value->size());
  }

  Rope& rope;
  std::vector<std::pair<std::size_t, BytesView>> shared = {};  ///< Each with its offset in the rope's tail.
};

struct Header {
  explicit Header(BytesView bytes)
      : payload_bytes(load_little({bytes.data(), 4})),
        kind(load_little({bytes.data() + 4, 4})),
        sum(load_little({bytes.data() + 8, 8})) {}
  std::uint64_t payload_bytes;
  std::uint64_t kind;
  std::uint64_t sum;
};

bool is_known(std::uint64_t kind) {
  return kind >= static_cast<std::uint64_t>(FrameKind::hello) &&
         kind <= static_cast<std::uint64_t>(FrameKind::reversal);
}

}  // namespace

void append_frame(std::string& out, FrameKind kind, BytesView payload) {
  char header[frame_header_bytes];
  write_frame_header(header, kind, payload, payload.size());
  out.append(header, sizeof header).append(payload);
}

void append_message(Rope& out, const Envelope& message) {
  std::string& tail = out.tail().append(frame_header_bytes, '\0');
  std::size_t at = tail.size();
  const std::size_t size_before = out.size();
  SharingWriter writer{{Encoder(tail)}, out};
  write_value(writer, message);

  char* const header = tail.data() + at - frame_header_bytes;
  const std::size_t size = out.size() - size_before;
  if (writer.shared.empty()) return write_frame_header(header, FrameKind::message, BytesView(tail).substr(at), size);
  std::vector<mvcc::HashedPart> parts;
  parts.reserve(2 * writer.shared.size() + 1);
  for (const auto& [offset, bytes] : writer.shared) {
    parts.push_back({tail.data() + at, offset - at});
    parts.push_back({bytes.data(), bytes.size()});
    at = offset;
  }
  parts.push_back({tail.data() + at, tail.size() - at});
  write_frame_header(header, FrameKind::message, parts, size);
}

std::string_view describe(FrameFault fault) {
  switch (fault) {
    case FrameFault::too_long:
      return "a frame is longer than allowed";
    case FrameFault::unknown_kind:
      return "a frame is of no known kind";
    case FrameFault::damaged:
      return "a frame's checksum is wrong";
    case FrameFault::no_room:
      return "unfinished frames would take too much memory";
  }
  UNREACHABLE();
}

Result<std::optional<Frame>, FrameFault> FrameReader::next(BytesView& rest) {
  if (is_delivered_) release();
  // Most frames arrive whole within one read, and need no copy.
  if (!buffer_.empty() || rest.size() < frame_header_bytes) {
    take(rest, std::max(frame_header_bytes, buffer_.size()));
    if (buffer_.size() < frame_header_bytes) return std::optional<Frame>();
  }
  const bool is_buffered = !buffer_.empty();
  const Header header(is_buffered ? BytesView(buffer_) : rest);
  if (header.payload_bytes > payload_bytes_max_) return FrameFault::too_long;
  if (!is_known(header.kind)) return FrameFault::unknown_kind;
  const std::size_t frame_bytes = frame_header_bytes + header.payload_bytes;
  BytesView whole;
  if (!is_buffered && rest.size() >= frame_bytes) {
    whole = rest.substr(0, frame_bytes);
    rest.remove_prefix(frame_bytes);
  } else {
    if (reserved_ == 0) {
      if (frame_bytes > budget_.bytes_max - budget_.held_bytes) return FrameFault::no_room;
      budget_.held_bytes += frame_bytes;
      reserved_ = frame_bytes;
    }
    take(rest, frame_bytes);
    if (buffer_.size() < frame_bytes) return std::optional<Frame>();
    is_delivered_ = true;
    whole = buffer_;
  }
  const BytesView payload = whole.substr(frame_header_bytes);
  if (checksum(header.kind, payload, payload.size()) != header.sum) return FrameFault::damaged;
  return std::optional<Frame>(Frame{static_cast<FrameKind>(header.kind), payload});
}

void FrameReader::take(BytesView& rest, std::size_t size) {
  const std::size_t taken = std::min(rest.size(), size - buffer_.size());
  if (buffer_.size() + taken > buffer_.capacity()) {
    buffer_.reserve(std::min(size, std::max(buffer_.size() + taken, buffer_.capacity() * 2)));
  }
  buffer_.append(rest.substr(0, taken));
  rest.remove_prefix(taken);
}

bool FrameReader::is_within_message() const {
  return is_within_frame() && buffer_.size() >= frame_header_bytes &&
         Header(buffer_).kind == static_cast<std::uint64_t>(FrameKind::message);
}

void FrameReader::release() {
  budget_.held_bytes -= reserved_;
  reserved_ = 0;
  is_delivered_ = false;
  buffer_.clear();
  if (buffer_.capacity() > small_buffer_bytes) std::string().swap(buffer_);
}

}  // namespace metastore::net
