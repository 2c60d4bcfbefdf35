#include "core/base/crc32c.h"

#include <array>
#include <cstddef>
#include <cstring>

#if defined(__aarch64__)
#include <arm_acle.h>
#include <sys/auxv.h>
#endif

namespace metastore {

namespace {

using Tables = std::array<std::array<std::uint32_t, 256>, 8>;

/// tables[k][b] is the effect of byte b followed by k zero bytes (Intel's slicing-by-8).
constexpr Tables make_tables() {
  constexpr std::uint32_t polynomial = 0x82f63b78;  // Castagnoli's, with reversed bits.
  Tables tables{};
  for (std::uint32_t byte = 0; byte < 256; ++byte) {
    std::uint32_t crc = byte;
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? polynomial : 0);
    tables[0][byte] = crc;
  }
  for (std::size_t k = 1; k < tables.size(); ++k) {
    for (std::size_t byte = 0; byte < 256; ++byte) {
      const std::uint32_t before = tables[k - 1][byte];
      tables[k][byte] = (before >> 8) ^ tables[0][before & 0xff];
    }
  }
  return tables;
}

constexpr Tables tables = make_tables();

std::uint32_t little_endian_word(const char* bytes) {
  const auto byte = [bytes](int at) { return static_cast<std::uint32_t>(static_cast<unsigned char>(bytes[at])); };
  return byte(0) | byte(1) << 8 | byte(2) << 16 | byte(3) << 24;
}

#if defined(__x86_64__)
#define METASTORE_CRC_TARGET __attribute__((target("sse4.2")))
bool has_instruction() { return __builtin_cpu_supports("sse4.2"); }
METASTORE_CRC_TARGET std::uint32_t add_8_bits(std::uint32_t crc, std::uint8_t bits) {
  return __builtin_ia32_crc32qi(crc, bits);
}
METASTORE_CRC_TARGET std::uint64_t add_64_bits(std::uint64_t crc, std::uint64_t bits) {
  return __builtin_ia32_crc32di(crc, bits);
}
#elif defined(__aarch64__)
#define METASTORE_CRC_TARGET __attribute__((target("+crc")))
bool has_instruction() { return (::getauxval(AT_HWCAP) & HWCAP_CRC32) != 0; }
METASTORE_CRC_TARGET std::uint32_t add_8_bits(std::uint32_t crc, std::uint8_t bits) { return __crc32cb(crc, bits); }
METASTORE_CRC_TARGET std::uint64_t add_64_bits(std::uint64_t crc, std::uint64_t bits) {
  return __crc32cd(static_cast<std::uint32_t>(crc), bits);
}
#endif

#if defined(METASTORE_CRC_TARGET)
/// The instruction takes three cycles, but one can begin in each cycle. So three lanes of this size run side by side.
constexpr std::size_t lane_bytes = 256;

/// Moves a checksum past a lane of zeros. That is linear, so each of its bytes has a table.
class LaneShift {
 public:
  constexpr LaneShift() {
    for (std::size_t bit = 0; bit < 32; ++bit) {
      std::uint32_t crc = 1U << bit;
      for (std::size_t i = 0; i < lane_bytes; ++i) crc = (crc >> 8) ^ tables[0][crc & 0xff];
      for (std::size_t byte = 0; byte < 256; ++byte) shifted_[bit / 8][byte] ^= (byte >> bit % 8 & 1) != 0 ? crc : 0;
    }
  }
  std::uint64_t operator()(std::uint64_t crc) const {
    return shifted_[0][crc & 0xff] ^ shifted_[1][crc >> 8 & 0xff] ^ shifted_[2][crc >> 16 & 0xff] ^
           shifted_[3][crc >> 24];
  }

 private:
  std::array<std::array<std::uint32_t, 256>, 4> shifted_{};
};
constexpr LaneShift past_lane;

METASTORE_CRC_TARGET std::uint64_t add_word(std::uint64_t crc, const char* at) {
  std::uint64_t word;
  std::memcpy(&word, at, sizeof word);
  return add_64_bits(crc, word);
}

METASTORE_CRC_TARGET std::uint32_t extend_by_instruction(std::uint32_t crc, BytesView bytes) {
  std::uint64_t wide = ~crc;
  const char* at = bytes.data();
  std::size_t left = bytes.size();
  for (; left >= 3 * lane_bytes; left -= 3 * lane_bytes, at += 3 * lane_bytes) {
    std::uint64_t second = 0;
    std::uint64_t third = 0;
    for (std::size_t i = 0; i < lane_bytes; i += 8) {
      wide = add_word(wide, at + i);
      second = add_word(second, at + lane_bytes + i);
      third = add_word(third, at + 2 * lane_bytes + i);
    }
    wide = past_lane(past_lane(wide) ^ second) ^ third;
  }
  for (; left >= 8; left -= 8, at += 8) wide = add_word(wide, at);
  auto narrow = static_cast<std::uint32_t>(wide);
  for (; left > 0; --left, ++at) narrow = add_8_bits(narrow, static_cast<unsigned char>(*at));
  return ~narrow;
}
#endif

}  // namespace

std::uint32_t crc32c_extend(std::uint32_t crc, BytesView bytes) {
#if defined(METASTORE_CRC_TARGET)
  if (has_instruction()) return extend_by_instruction(crc, bytes);
#endif
  return crc32c_extend_by_table(crc, bytes);
}

std::uint32_t crc32c_extend_by_table(std::uint32_t crc, BytesView bytes) {
  crc = ~crc;
  const char* at = bytes.data();
  std::size_t left = bytes.size();
  for (; left >= 8; left -= 8, at += 8) {
    const std::uint32_t low = little_endian_word(at) ^ crc;
    const std::uint32_t high = little_endian_word(at + 4);
    crc = tables[7][low & 0xff] ^ tables[6][(low >> 8) & 0xff] ^ tables[5][(low >> 16) & 0xff] ^ tables[4][low >> 24] ^
          tables[3][high & 0xff] ^ tables[2][(high >> 8) & 0xff] ^ tables[1][(high >> 16) & 0xff] ^
          tables[0][high >> 24];
  }
  for (; left > 0; --left, ++at) crc = (crc >> 8) ^ tables[0][(crc ^ static_cast<unsigned char>(*at)) & 0xff];
  return ~crc;
}

}  // namespace metastore
