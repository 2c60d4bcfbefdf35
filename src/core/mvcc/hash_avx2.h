// XXH3 with AVX2, for large values. xxHash chooses its instructions at compile time, so this file has its own compiler
// options. It must include no other inline code, because the linker could keep that copy for all processors.
#ifndef METASTORE_CORE_MVCC_HASH_AVX2_H_
#define METASTORE_CORE_MVCC_HASH_AVX2_H_

#include <cstddef>
#include <cstdint>

namespace metastore::mvcc {

struct HashedPart {
  const char* bytes;
  std::size_t size;
};

/// Equal to XXH3_64bits_withSeed().   Requires: an amd64 processor with AVX2.
std::uint64_t hash_with_avx2(const char* bytes, std::size_t size, std::uint64_t seed);
std::uint64_t hash_with_avx2(const HashedPart* parts, std::size_t count, std::uint64_t seed);

}  // namespace metastore::mvcc

#endif  // METASTORE_CORE_MVCC_HASH_AVX2_H_
