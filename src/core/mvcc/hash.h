// The hash of one record. The store's hash is a sum of these, so each change can update it, and it does not depend on
// the order of a scan.
#ifndef METASTORE_CORE_MVCC_HASH_H_
#define METASTORE_CORE_MVCC_HASH_H_

#include <cstdint>
#include <span>

#include "core/base/bytes.h"
#include "core/mvcc/hash_avx2.h"
#include "core/mvcc/record.h"

namespace metastore::mvcc {

/// Covers the record's message, its position within its revision, and whether it is a tombstone.
std::uint64_t hash_of(Record record);
std::uint64_t hash_of(BytesView message, RevisionPair revision, bool is_tombstone);
/// For the message of a put, in pieces.
std::uint64_t hash_of(std::span<const HashedPart> message, RevisionPair revision);
std::uint64_t hash_of(BytesView bytes);

/// XXH3, with AVX2 if the processor has it.
std::uint64_t seeded_hash(BytesView bytes, std::uint64_t seed);
/// The same for bytes that lie in several places.
std::uint64_t seeded_hash(std::span<const HashedPart> parts, std::uint64_t seed);

}  // namespace metastore::mvcc

#endif  // METASTORE_CORE_MVCC_HASH_H_
