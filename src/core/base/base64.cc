#include "core/base/base64.h"

#include <absl/strings/escaping.h>

#include <array>
#include <cstdint>

namespace metastore {
namespace {

constexpr std::string_view standard_digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
constexpr std::string_view url_digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

constexpr std::uint8_t no_digit = 64;
constexpr auto digit_values = [] {
  std::array<std::uint8_t, 256> values{};
  values.fill(no_digit);
  for (const std::string_view digits : {standard_digits, url_digits}) {
    for (std::uint8_t value = 0; value < 64; ++value) values[static_cast<unsigned char>(digits[value])] = value;
  }
  return values;
}();

}  // namespace

std::string encode_base64(BytesView bytes) { return absl::Base64Escape({bytes.data(), bytes.size()}); }

std::string encode_base64_url(BytesView bytes) { return absl::WebSafeBase64Escape({bytes.data(), bytes.size()}); }

// Abseil's decoder would skip white space, and take a dot for padding.
std::optional<std::string> decode_base64(std::string_view text) {
  if (text.size() % 4 == 0 && text.ends_with('=')) text.remove_suffix(text.ends_with("==") ? 2 : 1);
  if (text.size() % 4 == 1) return std::nullopt;
  std::string bytes;
  bytes.reserve(text.size() * 3 / 4);
  std::uint32_t bits = 0;
  int count = 0;
  for (const char digit : text) {
    const std::uint8_t value = digit_values[static_cast<unsigned char>(digit)];
    if (value == no_digit) return std::nullopt;
    bits = bits << 6 | value;
    count += 6;
    if (count < 8) continue;
    count -= 8;
    bytes += static_cast<char>(bits >> count);
  }
  return bytes;
}

}  // namespace metastore
