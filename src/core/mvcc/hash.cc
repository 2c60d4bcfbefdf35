#include "core/mvcc/hash.h"

#include <xxhash.h>

namespace metastore::mvcc {

std::uint64_t hash_of(Record record) {
  if (record.is_large()) return record.digest().hash;
  // The message has the main revision.
  return hash_of(record.encoded(), {.sub = record.sub()}, record.tombstone());
}

std::uint64_t hash_of(BytesView message, RevisionPair revision, bool is_tombstone) {
  const auto sub = static_cast<std::uint64_t>(revision.sub);
  return XXH3_64bits_withSeed(message.data(), message.size(), sub << 1 | (is_tombstone ? 1 : 0));
}

std::uint64_t hash_of(BytesView bytes) { return XXH3_64bits(bytes.data(), bytes.size()); }

}  // namespace metastore::mvcc
