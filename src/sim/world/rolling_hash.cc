#include "sim/world/rolling_hash.h"

#include <xxhash.h>

#include "core/base/text.h"

namespace metastore::sim {

void RollingHash::add(std::uint8_t kind, std::uint64_t member, BytesView bytes) {
  const XXH128_hash_t contents = XXH3_128bits(bytes.data(), bytes.size());
  const std::uint64_t words[] = {high_, low_, kind, member, contents.high64, contents.low64};
  const XXH128_hash_t hash = XXH3_128bits(words, sizeof(words));
  bytes_ += bytes.size();
  high_ = hash.high64;
  low_ = hash.low64;
}

std::string RollingHash::text() const { return hexadecimal(high_, 16) + hexadecimal(low_, 16); }

}  // namespace metastore::sim
