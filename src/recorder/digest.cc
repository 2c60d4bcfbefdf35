#include "recorder/digest.h"

#include <xxhash.h>

#include <array>
#include <bit>
#include <cstring>

#include "core/base/field_codec.h"

namespace metastore::recorder {
namespace {

using Words [[gnu::vector_size(16)]] = std::uint64_t;

/// Fletcher's sums, two words at a time. For a reply of usual size they take half the time of XXH3, and they only have
/// to notice an accident. Requires: at least sizeof(Words) bytes.
std::uint64_t hash_of(BytesView bytes) {
  Words sums[2] = {};
  const auto add = [&](std::size_t at) {
    Words words;
    std::memcpy(&words, bytes.data() + at, sizeof words);
    sums[0] += words;
    // Without the shift, the high bits of words would overflow and be lost.
    sums[1] += sums[0] ^ sums[0] >> 32;
  };
  const std::size_t last = bytes.size() - sizeof(Words);
#pragma GCC unroll 4
  for (std::size_t at = 0; at < last; at += sizeof(Words)) add(at);
  add(last);
  return XXH3_64bits(sums, sizeof sums) + bytes.size();
}

/// The hash of the bytes at one address.
class Remembered {
 public:
  std::uint64_t hash(BytesView bytes) {
    if (bytes.data() != bytes_.data() || bytes.size() != bytes_.size()) hash_ = hash_of(bytes);
    bytes_ = bytes;
    return hash_;
  }

 private:
  BytesView bytes_;
  std::uint64_t hash_ = 0;
};

/// An output for write_value() that hashes instead of copying.
struct Digest {
  void u64(std::uint64_t value) { sum = std::rotl((sum ^ value) * 0x9e37'79b9'7f4a'7c15, 29); }
  void i64(std::int64_t value) { u64(static_cast<std::uint64_t>(value)); }
  void bytes(BytesView value) {
    if (value.size() < sizeof(Words)) return u64(XXH3_64bits(value.data(), value.size()));
    // Watchers share the bytes of their events, so the last hash is kept. The head of each response lies between two
    // shared blocks, and must not replace that hash.
    constexpr std::size_t head_bytes_max = 128;
    if (value.size() <= head_bytes_max) return u64(hash_of(value));
    u64(last.hash(value));
  }

  /// A new entry occurs in the log write, and in a message to each follower.
  void put(const raft::Entry* entry) {
    constexpr std::size_t remembered_bytes_min = 1'024;
    if (entry->data.size() >= remembered_bytes_min) {
      if (!entries) entries.emplace();
      Remembered& known = (*entries)[entry->index.value() % entries->size()];
      known.hash(entry->data.view());
      last = known;
    }
    Fields::visit(*entry, [this](std::string_view, const auto&... fields) { (write_value(*this, fields), ...); });
  }

  void put(const Chunk* chunk) {
    u64(chunk->id.value());
    u64(chunk->message_bytes);
    if (chunk->is_of_backup) return;
    if (chunk->events_hash != 0) {
      u64(chunk->events_hash);
      return bytes(chunk->parts.front().view());
    }
    if (chunk->records_hash == 0) return write_value(*this, chunk->parts);
    u64(chunk->records_hash);
    for (std::size_t i = 0; i < chunk->parts.size(); i += 2) bytes(chunk->parts[i].view());
  }
  /// These effects count only if there are some. So a new kind leaves the digests of stored traces as they are.
  void put(const std::vector<mvcc::Fetch>* fetches) {
    for (const mvcc::Fetch& fetch : *fetches) write_value(*this, fetch);
  }
  void put(const std::vector<raft::LogRead>* reads) {
    for (const raft::LogRead& read : *reads) write_value(*this, read);
  }
  template <typename T>
    requires(std::is_same_v<T, mvcc::RevisionPair> || std::is_same_v<T, bool> || std::is_same_v<T, LogLoss> ||
             std::is_same_v<T, HealthReports>)
  void put(const std::optional<T>* effect) {
    if (effect->has_value()) write_value(*this, **effect);
  }

  std::uint64_t sum = 1;
  Remembered last;
  std::optional<std::array<Remembered, 64>> entries;  ///< By index.
};

}  // namespace

[[gnu::flatten]] std::uint32_t digest_of(const Effects& effects) {
  Digest digest;
  write_value(digest, effects);
  return static_cast<std::uint32_t>(digest.sum ^ digest.sum >> 32);
}

}  // namespace metastore::recorder
