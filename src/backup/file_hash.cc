#include "backup/file_hash.h"

#include <algorithm>
#include <utility>

namespace metastore::backup {

using port::StorageResult;
using port::StorageStatus;

StorageStatus FileHash::follow(std::uint64_t offset, BytesView found) {
  if (offset < hashed_ || offset + found.size() > bytes_) return Done{};
  if (const StorageStatus status = read_until(offset); !status) return status;
  hash_.add(found);
  hashed_ += found.size();
  return Done{};
}

StorageStatus FileHash::read_until(std::uint64_t end) {
  constexpr std::uint64_t read_at_once_bytes = 1 << 18;
  while (hashed_ < end) {
    buffer_.resize(std::min(read_at_once_bytes, end - hashed_));
    const StorageResult<std::size_t> got = file_.read_at(hashed_, buffer_);
    if (!got) return got.error();
    hash_.add({buffer_.data(), got.value()});
    hashed_ += buffer_.size();
    if (hashed_ < end) progress_.advance(hashed_ - std::exchange(shown_, hashed_));
  }
  return Done{};
}

StorageResult<std::string> FileHash::finish() {
  if (const StorageStatus status = read_until(bytes_); !status) return status.error();
  return hash_.finish();
}

StorageResult<bool> FileHash::matches() {
  const StorageResult<std::string> hash = finish();
  if (!hash) return hash.error();
  std::string stored(Sha256::digest_bytes, '\0');
  if (const StorageResult<std::size_t> got = file_.read_at(bytes_, stored); !got) return got.error();
  return stored == hash.value();
}

}  // namespace metastore::backup
