#include "core/kv/spliced.h"

#include <bit>

#include "core/mvcc/hash.h"

namespace metastore::kv {

void Spliced::share(std::size_t offset, mvcc::Record record) {
  const mvcc::Digest digest = record.digest();
  shared.emplace_back(offset, record.share());
  shared_bytes += digest.size;
  shared_hash = std::rotl(shared_hash, 1) + digest.hash;
}

void Spliced::share(std::size_t offset, const Spliced& other) {
  for (const auto& [before, message] : other.shared) shared.emplace_back(offset + before, message);
  shared_bytes += other.shared_bytes;
  shared_hash = std::rotl(shared_hash, static_cast<int>(other.shared.size())) + other.shared_hash;
}

std::vector<Bytes> Spliced::pieces() const {
  std::vector<Bytes> all;
  all.reserve(2 * shared.size() + 1);
  append_pieces(all);
  return all;
}

void Spliced::append_pieces(std::vector<Bytes>& out) const {
  std::size_t at = 0;
  for (const auto& [before, message] : shared) {
    out.push_back(bytes.slice(at, before - at));
    out.push_back(message);
    at = before;
  }
  if (at < bytes.size()) out.push_back(bytes.slice(at, bytes.size() - at));
}

std::uint64_t Spliced::hash() const { return shared.empty() ? 0 : mvcc::seeded_hash(bytes.view(), shared_hash); }

}  // namespace metastore::kv
