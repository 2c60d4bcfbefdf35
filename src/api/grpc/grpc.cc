#include "api/grpc/grpc.h"

#include <algorithm>
#include <cstring>

#include "api/grpc/gzip.h"
#include "core/base/endian.h"
#include "core/base/integer.h"
#include "core/base/text.h"

namespace metastore::api {
namespace {

struct TimeoutUnit {
  char letter;
  std::int64_t nanoseconds;
};

constexpr std::array timeout_units = {
    TimeoutUnit{'n', 1},
    TimeoutUnit{'u', 1'000},
    TimeoutUnit{'m', 1'000'000},
    TimeoutUnit{'S', 1'000'000'000},
    TimeoutUnit{'M', 60'000'000'000},
    TimeoutUnit{'H', 3'600'000'000'000},
};
constexpr std::int64_t timeout_value_max = 99'999'999;

}  // namespace

GrpcStatus message_too_large(std::uint64_t bytes, std::uint64_t bytes_max) {
  return {StatusCode::resource_exhausted, "grpc: received message larger than max (" + std::to_string(bytes) + " vs. " +
                                              std::to_string(bytes_max) + ")"};
}

void MessageReader::clear() {
  prefix_filled_ = 0;
  message_bytes_ = 0;
  message_ = Bytes();
  filled_ = 0;
}

std::optional<GrpcStatus> MessageReader::check_prefix() {
  if (prefix_[0] == 1 && !is_gzip_) {
    return GrpcStatus{StatusCode::internal, "grpc: compressed flag set with identity or empty encoding"};
  }
  if (prefix_[0] != 0 && prefix_[0] != 1) {
    return GrpcStatus{StatusCode::internal, "grpc: received unexpected payload format " +
                                                std::to_string(static_cast<unsigned char>(prefix_[0]))};
  }
  message_bytes_ = load_big({prefix_.data() + 1, message_prefix_bytes - 1});
  if (message_bytes_ <= message_bytes_max_) return std::nullopt;
  return message_too_large(message_bytes_, message_bytes_max_);
}

void MessageReader::grow_to(std::size_t size) {
  if (size <= message_.size()) return;
  message_ = Bytes::build(size, [this](char* larger) {
    std::copy_n(buffer_, filled_, larger);
    buffer_ = larger;
  });
}

void MessageReader::append(BytesView piece) {
  const std::size_t needed = filled_ + piece.size();
  // At first the buffer grows with the bytes received, and not with the length that the prefix claims. A client sends
  // more than HTTP/2's first window only when the whole message is reserved.
  constexpr std::size_t doubling_bytes_max = 65'535;
  if (needed > message_.size())
    grow_to(needed > doubling_bytes_max ? message_bytes_ : std::min(2 * needed, message_bytes_));
  piece.copy(buffer_ + filled_, piece.size());
  filled_ = needed;
}

std::optional<GrpcStatus> MessageReader::read(BytesView bytes, std::vector<Bytes>& messages) {
  while (!bytes.empty()) {
    if (prefix_filled_ < message_prefix_bytes) {
      const std::size_t taken = std::min(message_prefix_bytes - prefix_filled_, bytes.size());
      std::memcpy(prefix_.data() + prefix_filled_, bytes.data(), taken);
      prefix_filled_ += taken;
      bytes.remove_prefix(taken);
      if (prefix_filled_ < message_prefix_bytes) return std::nullopt;
      if (auto failure = check_prefix()) return failure;
    }
    const BytesView piece = bytes.substr(0, message_bytes_ - filled_);
    bytes.remove_prefix(piece.size());
    append(piece);
    if (filled_ < message_bytes_) return std::nullopt;
    if (prefix_[0] == 0) {
      messages.push_back(std::move(message_));
    } else {
      const auto plain = TRY(gunzip(message_.view(), message_bytes_max_));
      messages.push_back(Bytes::copy_of(plain));
    }
    clear();
  }
  return std::nullopt;
}

Result<Duration, std::string> parse_timeout(std::string_view value) {
  if (value.size() < 2) return "transport: timeout string is too short: " + in_quotes(value);
  if (value.size() > 9) return "transport: timeout string is too long: " + in_quotes(value);
  const auto unit = std::find_if(timeout_units.begin(), timeout_units.end(),
                                 [&](const TimeoutUnit& u) { return u.letter == value.back(); });
  if (unit == timeout_units.end()) return "transport: timeout unit is not recognized: " + in_quotes(value);
  std::int64_t count = 0;
  for (const char c : value.substr(0, value.size() - 1)) {
    if (c < '0' || c > '9') {
      return "strconv.ParseUint: parsing " + in_quotes(value.substr(0, value.size() - 1)) + ": invalid syntax";
    }
    count = count * 10 + (c - '0');
  }
  if (count > Duration::max().nanoseconds() / unit->nanoseconds) return Duration::max();
  return Duration::nanoseconds(count * unit->nanoseconds);
}

std::string format_timeout(Duration timeout) {
  const std::int64_t nanoseconds = std::max<std::int64_t>(timeout.nanoseconds(), 0);
  for (const TimeoutUnit& unit : timeout_units) {
    const std::int64_t count = nanoseconds / unit.nanoseconds + (nanoseconds % unit.nanoseconds == 0 ? 0 : 1);
    if (count <= timeout_value_max) return std::to_string(count) + unit.letter;
  }
  return std::to_string(timeout_value_max) + 'H';
}

std::string percent_encode(std::string_view text) {
  std::string encoded;
  encoded.reserve(text.size());
  for (const char c : text) {
    if (c >= ' ' && c <= '~' && c != '%') {
      encoded.push_back(c);
    } else {
      encoded += percent_escape(c);
    }
  }
  return encoded;
}

std::string percent_decode(std::string_view text) {
  std::string decoded;
  decoded.reserve(text.size());
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool is_escape = text[i] == '%' && i + 2 < text.size();
    const auto byte = is_escape ? to_integer<std::uint8_t>(text.substr(i + 1, 2), 16) : std::nullopt;
    if (!byte) {
      decoded.push_back(text[i]);
      continue;
    }
    decoded.push_back(static_cast<char>(*byte));
    i += 2;
  }
  return decoded;
}

std::string in_quotes(std::string_view text) {
  std::string out = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') {
      out.push_back('\\');
      out.push_back(c);
    } else if (c >= ' ' && c <= '~') {
      out.push_back(c);
    } else {
      out += backslash_escape(c);
    }
  }
  out.push_back('"');
  return out;
}

}  // namespace metastore::api
