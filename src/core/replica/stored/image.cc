#include "core/replica/stored/image.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "core/base/assert.h"
#include "core/base/text.h"
#include "core/replica/stored/state_rows.h"

namespace metastore {
namespace {

RowError refusal(std::string_view table, BytesView key, std::string_view reason,
                 RowError::Kind kind = RowError::Kind::invalid) {
  return {"the row " + hexadecimal_bytes(key) + " of table " + std::string(table) + " " + std::string(reason), kind};
}

}  // namespace

Image::Image(Source source, const mvcc::Residence& residence)
    : StoredState{.applier = std::make_unique<kv::Applier>(residence)},
      source_(source),
      records_(std::make_unique<mvcc::Restoration>(applier->store())) {}

Status<RowError> Image::take(Table table, BytesView key, BytesView value) {
  switch (table) {
    case Table::state:
      return take_state_row(key, value);
    case Table::records:
      return take_record(key, value);
    case Table::leases:
      return take_lease(key, value);
    case Table::members:
      return take_member(key, value);
    case Table::alarms:
      return take_alarm(key, value);
  }
  return refusal(std::to_string(static_cast<int>(table)), key, "belongs to a table that is unknown to this version",
                 RowError::Kind::unknown);
}

Status<RowError> Image::take_state_row(BytesView key, BytesView value) {
  const auto restore = [&](BytesView prefix, auto account) -> Status<RowError> {
    if (!account.has_value()) return refusal("state", key, "cannot be read");
    applier->accounts().restore(key.substr(prefix.size()), *std::move(account));
    return Done{};
  };
  if (key.starts_with(row_keys::user)) return restore(row_keys::user, kv::decode_user(value));
  if (key.starts_with(row_keys::role)) return restore(row_keys::role, kv::decode_role(value));
  if (const std::optional<Revision> bump = decode_bump({Table::state, key, value})) {
    applier->store().restore_bump(*bump);
    return Done{};
  }
  if (key == row_keys::applied) {
    std::optional<raft::Mark> mark = decode_applied_row(value);
    if (!mark) return refusal("state", key, "cannot be read");
    applied = *std::move(mark);
    return Done{};
  }
  if (key == row_keys::revisions) {
    const std::optional<RevisionsRow> revisions = decode_revisions_row(value);
    if (!revisions) return refusal("state", key, "cannot be read");
    current_ = revisions->current;
    compacted_ = revisions->compacted;
    records_->expect_compaction(compacted_);
    return Done{};
  }
  Decoder in(value);
  if (key == row_keys::cluster_version) {
    cluster_version = in.bytes();
  } else if (key == row_keys::auth) {
    const bool is_enabled = in.boolean();
    applier->accounts().restore(is_enabled, in.u64());
  } else {
    return refusal("state", key, "is unknown to this version", RowError::Kind::unknown);
  }
  if (!in.ok() || !in.at_end()) return refusal("state", key, "cannot be read");
  return Done{};
}

Status<RowError> Image::take_record(BytesView key, BytesView value) {
  const auto revision = decode_revision(key);
  const std::optional<RecordRow> row = decode_record_row(value);
  if (!revision || !row || (row->digest && source_ != Source::checkpoint))
    return refusal("records", key, "cannot be read");
  const bool is_settled = source_ == Source::snapshot && revision->main < compacted_;
  const bool is_good =
      is_settled ? !row->is_tombstone && records_->settle(*revision, row->message) : row->add_to(*records_, *revision);
  if (!is_good) return refusal("records", key, row->digest ? "is not a valid outline" : "is not a valid record");
  return Done{};
}

Status<RowError> Image::take_lease(BytesView key, BytesView value) {
  const std::optional<LeaseRow> row = decode_lease_row(key, value);
  if (!row) return refusal("leases", key, "cannot be read");
  if (!applier->lessor().restore(row->id, row->ttl_seconds, row->remaining_seconds)) {
    return refusal("leases", key, "appears twice");
  }
  return Done{};
}

Status<RowError> Image::take_member(BytesView key, BytesView value) {
  const auto id = decode_number(key);
  Decoder in(value);
  const bool is_removed = in.boolean();
  if (id.has_value() && in.ok() && is_removed && in.at_end()) {
    *id == 0 ? members.restore_provisional() : members.restore_removed(MemberId(*id));
    return Done{};
  }
  Member member{.id = is_removed ? in.tagged<MemberId>() : MemberId(id.value_or(0))};
  const auto texts = [&] {
    std::vector<std::string> list;
    for (std::uint64_t count = in.u64(); count > 0 && in.ok(); --count) list.emplace_back(in.bytes());
    return list;
  };
  member.name = in.bytes();
  member.peer_urls = texts();
  member.client_urls = texts();
  member.is_learner = in.boolean();
  // A stored row may end before the data id or the version.
  if (!in.at_end()) member.data_id = in.tagged<DataId>();
  if (!in.at_end()) member.version = in.bytes();
  if (!id.has_value() || !in.ok() || !in.at_end()) return refusal("members", key, "cannot be read");
  is_removed ? members.restore_removed(MemberId(*id), std::move(member)) : members.restore(std::move(member));
  return Done{};
}

Status<RowError> Image::take_alarm(BytesView key, BytesView value) {
  const auto type = decode_number(key.substr(0, 8));
  const auto member = decode_number(key.substr(std::min<std::size_t>(8, key.size())));
  if (!type.has_value() || !member.has_value() || !value.empty()) return refusal("alarms", key, "cannot be read");
  if (!kv::is_known_alarm(*type))
    return refusal("alarms", key, "is an alarm that is unknown to this version", RowError::Kind::unknown);
  applier->alarms().restore({static_cast<kv::AlarmType>(*type), MemberId(*member)});
  return Done{};
}

Status<std::string> Image::finish() {
  TRY(finish_some(std::numeric_limits<std::uint64_t>::max()));
  return Done{};
}

Result<bool, std::string> Image::finish_some(std::uint64_t keys) {
  if (records_ != nullptr && !records_->finish(current_, compacted_)) {
    return "the records do not end at the revision in the row " + std::string(row_keys::revisions);
  }
  // A member that joins may have stored the bump of a snapshot that it has not installed yet.
  if (applier->store().bump_revision() > compacted_) applier->store().restore_bump(Revision());
  const bool is_finished = records_ != nullptr && !records_->has_leases();
  records_.reset();
  if (is_finished) return true;
  lease::Lessor& lessor = applier->lessor();
  std::string dangling;
  mvcc::KeyRange rest = mvcc::KeyRange::all();
  rest.key = next_key_;
  const auto next = applier->store().range_some(rest, current_, keys, [&](mvcc::Record record) {
    if (record.lease() == LeaseId()) return true;
    if (!lessor.exists(record.lease())) {
      dangling = record.key();
      return false;
    }
    lessor.attach(record.lease(), record.key());
    return true;
  });
  if (!dangling.empty()) return "the key " + hexadecimal_bytes(dangling) + " refers to a lease that does not exist";
  if (!next.has_value()) return true;
  next_key_ = std::string(*next);
  return false;
}

}  // namespace metastore
