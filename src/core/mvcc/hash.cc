#include "core/mvcc/hash.h"

#include <xxhash.h>

namespace metastore::mvcc {

std::uint64_t seeded_hash(BytesView bytes, std::uint64_t seed) {
#if defined(__x86_64__)
  constexpr std::size_t wide_bytes_min = 1'024;
  if (bytes.size() >= wide_bytes_min && __builtin_cpu_supports("avx2"))
    return hash_with_avx2(bytes.data(), bytes.size(), seed);
#endif
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

std::uint64_t seeded_hash(std::span<const HashedPart> parts, std::uint64_t seed) {
#if defined(__x86_64__)
  if (__builtin_cpu_supports("avx2")) return hash_with_avx2(parts.data(), parts.size(), seed);
#endif
  XXH3_state_t state{};
  XXH3_64bits_reset_withSeed(&state, seed);
  for (const HashedPart& part : parts) XXH3_64bits_update(&state, part.bytes, part.size);
  return XXH3_64bits_digest(&state);
}

std::uint64_t hash_of(Record record) {
  if (record.is_large()) return record.digest().hash;
  // The message has the main revision.
  return hash_of(record.encoded(), {.sub = record.sub()}, record.tombstone());
}

std::uint64_t hash_of(BytesView message, RevisionPair revision, bool is_tombstone) {
  const auto sub = static_cast<std::uint64_t>(revision.sub);
  return seeded_hash(message, sub << 1 | (is_tombstone ? 1 : 0));
}

std::uint64_t hash_of(std::span<const HashedPart> message, RevisionPair revision) {
  return seeded_hash(message, static_cast<std::uint64_t>(revision.sub) << 1);
}

std::uint64_t hash_of(BytesView bytes) { return seeded_hash(bytes, 0); }

}  // namespace metastore::mvcc
