#include "backup/retained_rows.h"

#include <algorithm>
#include <utility>

#include "backup/sha256.h"
#include "core/base/assert.h"
#include "core/mvcc/record.h"
#include "core/replica/stored/state_rows.h"

namespace metastore::backup {

port::StorageResult<bool> RetainedRows::read_some(port::Engine& engine, std::size_t bytes, bool as_outlines,
                                                  port::RowVisitor& visitor) {
  first_key_ = std::exchange(next_key_, {});
  visitor_ = &visitor;
  bytes_left_ = std::max<std::size_t>(bytes, 1);
  as_outlines_ = as_outlines;
  wants_more_ = true;
  if (const port::StorageStatus status = engine.read(Table::records, *this); !status) return status.error();
  if (!next_key_.empty()) return false;
  newest_.clear();
  return !std::exchange(is_surveying_, false);
}

port::StorageStatus RetainedRows::row(BytesView key, BytesView value) {
  const mvcc::RevisionPair revision = *decode_revision(key);
  const bool is_in_pass = revision.main <= (is_surveying_ ? compacted_ : current_);
  wants_more_ = is_in_pass && bytes_left_ > 0;
  if (is_in_pass && !wants_more_) next_key_ = key;
  if (!wants_more_) return Done{};
  bytes_left_ -= std::min(bytes_left_, key.size() + value.size());
  if (is_surveying_) {
    survey(revision, value);
  } else if (!left_out_.contains(revision)) {
    return visitor_->row(key, value);
  }
  return Done{};
}

void RetainedRows::survey(mvcc::RevisionPair revision, BytesView value) {
  mvcc::RecordFields fields;
  ASSERT(parse_record_row(value, fields));
  Sha256 hash;
  hash.add(fields.key);
  Digest digest;
  hash.finish().copy(digest.data(), digest.size());
  const auto [newest, is_first] = newest_.try_emplace(digest, revision);
  if (!is_first && newest->second.main < compacted_) left_out_.insert(newest->second);
  newest->second = revision;
  if (fields.tombstone && revision.main < compacted_) left_out_.insert(revision);
}

}  // namespace metastore::backup
