#include "backup/retained_rows.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/mvcc/record.h"
#include "core/replica/stored/state_rows.h"

namespace metastore::backup {

port::StorageResult<bool> RetainedRows::read_some(port::Engine& engine, std::size_t bytes, Values values,
                                                  port::RowVisitor& visitor) {
  first_key_ = std::exchange(next_key_, {});
  visitor_ = &visitor;
  bytes_left_ = std::max<std::size_t>(bytes, 1);
  values_ = is_surveying_ ? Values::unread : values;
  wants_more_ = true;
  TRY(engine.read(Table::records, *this));
  if (!next_key_.empty()) return false;
  survivors_.forget_keys();
  return !std::exchange(is_surveying_, false);
}

port::StorageStatus RetainedRows::row(BytesView key, BytesView value) {
  const mvcc::RevisionPair revision = *decode_revision(key);
  const bool is_in_pass = revision.main <= (is_surveying_ ? compacted_ : current_);
  wants_more_ = is_in_pass && bytes_left_ > 0;
  if (is_in_pass && !wants_more_) next_key_ = key;
  if (!wants_more_) return Done{};
  const bool survives = is_surveying_ || survivors_.contains(revision);
  const std::optional<Outline> outline = survives && values_ == Values::fetched ? decode_outline(value) : std::nullopt;
  bytes_left_ -= std::min(bytes_left_, key.size() + value.size() + (outline ? outline->digest.size : 0));
  if (!is_surveying_) return survives ? visitor_->row(key, value) : Done{};
  mvcc::RecordFields fields;
  ASSERT(parse_record_row(value, fields));
  survivors_.add(fields.key, revision, fields.tombstone);
  return Done{};
}

}  // namespace metastore::backup
