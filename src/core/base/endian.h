// Numbers of one to eight bytes, as files and protocols have them. A store keeps the lowest `size` bytes.
#ifndef METASTORE_CORE_BASE_ENDIAN_H_
#define METASTORE_CORE_BASE_ENDIAN_H_

#include <boost/endian/conversion.hpp>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "core/base/assert.h"

namespace metastore {

inline std::uint64_t load_little(std::string_view bytes) {
  std::uint64_t word = 0;
  ASSERT(bytes.size() <= sizeof word);
  bytes.copy(reinterpret_cast<char*>(&word), bytes.size());
  return boost::endian::little_to_native(word);
}

inline std::uint64_t load_big(std::string_view bytes) {
  std::uint64_t word = 0;
  ASSERT(bytes.size() <= sizeof word);
  bytes.copy(reinterpret_cast<char*>(&word) + sizeof word - bytes.size(), bytes.size());
  return boost::endian::big_to_native(word);
}

inline void store_little(char* out, std::uint64_t number, std::size_t size) {
  ASSERT(size <= sizeof number);
  boost::endian::native_to_little_inplace(number);
  std::memcpy(out, &number, size);
}

inline void store_big(char* out, std::uint64_t number, std::size_t size) {
  ASSERT(size <= sizeof number);
  boost::endian::native_to_big_inplace(number);
  std::memcpy(out, reinterpret_cast<const char*>(&number) + sizeof number - size, size);
}

inline std::string little_endian(std::uint64_t number, std::size_t size) {
  std::string bytes(size, '\0');
  store_little(bytes.data(), number, size);
  return bytes;
}

inline std::string big_endian(std::uint64_t number, std::size_t size) {
  std::string bytes(size, '\0');
  store_big(bytes.data(), number, size);
  return bytes;
}

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_ENDIAN_H_
