#include "core/mvcc/hash_avx2.h"

#include <xxhash.h>

namespace metastore::mvcc {

std::uint64_t hash_with_avx2(const char* bytes, std::size_t size, std::uint64_t seed) {
  return XXH3_64bits_withSeed(bytes, size, seed);
}

std::uint64_t hash_with_avx2(const HashedPart* parts, std::size_t count, std::uint64_t seed) {
  XXH3_state_t state{};
  XXH3_64bits_reset_withSeed(&state, seed);
  for (std::size_t i = 0; i < count; ++i) XXH3_64bits_update(&state, parts[i].bytes, parts[i].size);
  return XXH3_64bits_digest(&state);
}

}  // namespace metastore::mvcc
