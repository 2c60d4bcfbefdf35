#include "recorder/digest.h"

#include <xxhash.h>

#include <bit>

#include "core/base/field_codec.h"

namespace metastore::recorder {
namespace {

/// XXH3 has a quick way for up to 240 bytes. Its way for more pays off only from about a kilobyte on.
std::uint64_t hash_of(BytesView bytes) {
  const std::size_t piece = bytes.size() > 1'024 ? bytes.size() : 240;
  std::uint64_t hash = 0;
  for (std::size_t at = 0; at < bytes.size(); at += piece) {
    hash = std::rotl(hash, 7) ^ XXH3_64bits(bytes.data() + at, std::min(piece, bytes.size() - at));
  }
  return hash;
}

/// An output for write_value() that hashes instead of copying.
struct Digest {
  void u64(std::uint64_t value) { sum = std::rotl((sum ^ value) * 0x9e37'79b9'7f4a'7c15, 29); }
  void i64(std::int64_t value) { u64(static_cast<std::uint64_t>(value)); }
  void bytes(BytesView value) {
    if (value.size() <= shared_bytes_min) return u64(XXH3_64bits(value.data(), value.size()));
    // Many watchers in a row share the bytes of their events.
    if (value.data() != last.data() || value.size() != last.size()) last_hash = hash_of(value);
    last = value;
    u64(last_hash);
  }

  static constexpr std::size_t shared_bytes_min = 64;
  std::uint64_t sum = 1;
  BytesView last;
  std::uint64_t last_hash = 0;
};

}  // namespace

std::uint32_t digest_of(const Effects& effects) {
  Digest digest;
  write_value(digest, effects);
  return static_cast<std::uint32_t>(digest.sum ^ digest.sum >> 32);
}

}  // namespace metastore::recorder
