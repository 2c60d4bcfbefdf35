#include "backup/survivors.h"

#include <string>

#include "core/base/endian.h"

namespace metastore::backup {

std::optional<mvcc::RevisionPair> Survivors::add(BytesView key, mvcc::RevisionPair revision, bool is_tombstone) {
  hash_.add(key);
  const std::string hash = hash_.finish();
  const Digest digest{load_little({hash.data(), 8}), load_little({hash.data() + 8, 8})};
  auto& tree = newest_[digest.second % newest_.size()];
  const auto [newest, is_first] = tree.try_emplace(digest, revision);
  const auto replaced = is_first ? std::nullopt : std::optional(std::exchange(newest->second, revision));
  if (is_tombstone) tree.erase(newest);
  live_keys_ = live_keys_ + (is_first ? 1 : 0) - (is_tombstone ? 1 : 0);
  if (replaced && replaced->main < compacted_ && revision.main <= compacted_) left_out_.insert(*replaced);
  if (is_tombstone && revision.main < compacted_) left_out_.insert(revision);
  return replaced;
}

}  // namespace metastore::backup
