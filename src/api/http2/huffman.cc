#include "api/http2/huffman.h"

#include <array>
#include <cstddef>
#include <cstdint>

namespace metastore::api::http2 {
namespace {

constexpr int code_bits_min = 5;
constexpr int code_bits_max = 30;
constexpr std::uint16_t end_symbol = 256;

/// By symbol. The code is canonical: codes rise with their length, and then with their symbol.
constexpr std::array<std::uint8_t, end_symbol + 1> code_bits = {
    13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28, 28, 28, 28, 28, 28,
    28, 28, 28, 6,  10, 10, 12, 13, 6,  8,  11, 10, 10, 8,  11, 8,  6,  6,  6,  5,  5,  5,  6,  6,  6,  6,  6,  6,  6,
    7,  8,  15, 6,  12, 10, 13, 6,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,
    7,  8,  7,  8,  13, 19, 13, 14, 6,  15, 5,  6,  5,  6,  5,  6,  6,  6,  5,  7,  7,  6,  6,  6,  5,  6,  7,  6,  5,
    5,  6,  7,  7,  7,  7,  7,  15, 11, 14, 13, 28, 20, 22, 20, 20, 22, 22, 22, 23, 22, 23, 23, 23, 23, 23, 24, 23, 24,
    24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24, 22, 21, 20, 22, 22, 23, 23, 21, 23, 22, 22, 24, 21, 22,
    23, 23, 21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22, 23, 22, 22, 23, 26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26,
    27, 27, 26, 24, 25, 19, 21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27, 20, 24, 20, 21, 22, 21, 21, 23,
    22, 22, 25, 25, 24, 24, 26, 23, 26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26, 30};

struct CanonicalCode {
  constexpr CanonicalCode() {
    std::uint32_t code = 0;
    std::uint32_t place = 0;
    for (int bits = code_bits_min; bits <= code_bits_max; ++bits) {
      code <<= 1;
      offsets[bits] = code - place;
      for (std::uint16_t symbol = 0; symbol <= end_symbol; ++symbol) {
        if (code_bits[symbol] != bits) continue;
        symbols[place++] = symbol;
        ++code;
      }
      ends[bits] = code;
    }
    for (std::uint32_t byte = 0; byte < bits_min.size(); ++byte) {
      int bits = code_bits_min;
      while (bits <= 8 && byte >> (8 - bits) >= ends[bits]) ++bits;
      bits_min[byte] = static_cast<std::uint8_t>(bits);
    }
  }

  /// In the order of their codes.
  std::array<std::uint16_t, end_symbol + 1> symbols{};
  /// By length: the number after the last code.
  std::array<std::uint32_t, code_bits_max + 1> ends{};
  /// By length: subtract this from a code to get its index in `symbols`.
  std::array<std::uint32_t, code_bits_max + 1> offsets{};
  /// By the next eight bits: the least length of the next code. For usual characters, it is the length.
  std::array<std::uint8_t, 256> bits_min{};
};
constexpr CanonicalCode canonical_code;

}  // namespace

bool decode_huffman(BytesView coded, std::string& text) {
  text.resize(coded.size() * 8 / code_bits_min);
  char* out = text.data();
  // The next bits are the highest ones.
  std::uint64_t window = 0;
  int window_bits = 0;
  for (;;) {
    for (; window_bits <= 56 && !coded.empty(); window_bits += 8, coded.remove_prefix(1))
      window |= std::uint64_t{static_cast<unsigned char>(coded.front())} << (56 - window_bits);
    int bits = canonical_code.bits_min[window >> 56];
    while (window >> (64 - bits) >= canonical_code.ends[bits]) ++bits;
    if (bits > window_bits) break;
    const std::uint16_t symbol = canonical_code.symbols[(window >> (64 - bits)) - canonical_code.offsets[bits]];
    if (symbol == end_symbol) return false;
    *out++ = static_cast<char>(symbol);
    window <<= bits;
    window_bits -= bits;
  }
  text.resize(static_cast<std::size_t>(out - text.data()));
  // The padding is less than a byte of ones.
  return window_bits < 8 && window == ~(UINT64_MAX >> window_bits);
}

}  // namespace metastore::api::http2
