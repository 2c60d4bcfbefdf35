#include "backup/compacted_rows.h"

#include "backup/sha256.h"
#include "core/base/assert.h"
#include "core/mvcc/record.h"

namespace metastore::backup {

void CompactedRows::add(mvcc::RevisionPair revision, bool is_tombstone, BytesView message) {
  mvcc::RecordFields fields;
  ASSERT(mvcc::parse(message, fields));
  Sha256 hash;
  hash.add(fields.key);
  Digest digest;
  hash.finish().copy(digest.data(), digest.size());
  const auto [newest, is_first] = newest_.try_emplace(digest, revision);
  if (!is_first && newest->second.main < compacted_) removed_.insert(newest->second);
  newest->second = revision;
  if (is_tombstone && revision.main < compacted_) removed_.insert(revision);
}

}  // namespace metastore::backup
