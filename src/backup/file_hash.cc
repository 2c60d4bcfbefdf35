#include "backup/file_hash.h"

#include <algorithm>
#include <utility>

namespace metastore::backup {

using port::StorageResult;
using port::StorageStatus;

StorageStatus FileHash::follow(std::uint64_t offset, BytesView found) {
  if (offset < hashed_ || offset + found.size() > bytes_) return Done{};
  TRY(read_until(offset));
  hash_.add(found);
  hashed_ += found.size();
  return Done{};
}

StorageStatus FileHash::read_until(std::uint64_t end) {
  constexpr std::uint64_t read_at_once_bytes = 1 << 18;
  while (hashed_ < end) {
    buffer_.resize(std::min(read_at_once_bytes, end - hashed_));
    const std::size_t got = TRY(file_.read_at(hashed_, buffer_));
    hash_.add({buffer_.data(), got});
    hashed_ += buffer_.size();
    if (hashed_ < end) progress_.advance(hashed_ - std::exchange(shown_, hashed_));
  }
  return Done{};
}

StorageResult<std::string> FileHash::finish() {
  TRY(read_until(bytes_));
  return hash_.finish();
}

StorageResult<bool> FileHash::matches() {
  const std::string hash = TRY(finish());
  std::string stored(Sha256::digest_bytes, '\0');
  TRY(file_.read_at(bytes_, stored));
  return stored == hash;
}

}  // namespace metastore::backup
