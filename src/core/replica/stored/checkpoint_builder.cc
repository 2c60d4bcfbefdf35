#include "core/replica/stored/checkpoint_builder.h"

#include "core/base/assert.h"
#include "core/replica/stored/state_rows.h"

namespace metastore {

void CheckpointBuilder::on_written(LogIndex applied_index) {
  ASSERT(is_under_way());
  ASSERT(applied_index == emitted_);
  written_ = applied_index;
  written_revision_ = revision_;
  is_under_way_ = false;
}

void CheckpointBuilder::on_replaced(LogIndex applied_index) {
  ASSERT(!is_under_way());
  written_ = emitted_ = applied_index;
  kept_erases_.clear();
  members_version_ = 0;
  cluster_version_.clear();
}

bool CheckpointBuilder::is_due(Instant now, LogIndex applied, const mvcc::Store& store) const {
  const Instant due = due_at(applied, store);
  if (due == Instant::never()) return false;
  // An erase takes about as long to encode as so many bytes of a record.
  constexpr std::uint64_t erase_bytes = 128;
  return now >= due || store.unsaved_bytes() + store.unsaved_erases() * erase_bytes >= limits_.checkpoint_bytes;
}

Instant CheckpointBuilder::due_at(LogIndex applied, const mvcc::Store& store) const {
  // A compaction may free records long after its entry, and a backup holds erases back.
  const bool has_erases = !keeps_from_.has_value() && (store.unsaved_erases() > 0 || !kept_erases_.empty());
  return is_under_way() || (applied == emitted_ && !has_erases) ? Instant::never() : emitted_at_ + interval_;
}

Checkpoint CheckpointBuilder::take(Instant now, const raft::Mark& applied, kv::Applier& applier, const Members& members,
                                   std::string_view cluster_version) {
  ASSERT(!is_under_way());
  ASSERT(applied.index >= emitted_);
  is_under_way_ = true;
  revision_ = applier.store().current_revision();
  emitted_ = applied.index;
  emitted_at_ = now;
  put_applied(rows_, applied);
  put_revisions(rows_, applier.store());
  if (cluster_version_ != cluster_version) {
    cluster_version_ = cluster_version;
    put_cluster_version(rows_, cluster_version);
  }
  const std::size_t before_records = rows_.size();
  std::vector<mvcc::Record> records;
  records.reserve(applier.store().unsaved_count());
  applier.store().take_changes([&](mvcc::Record record) { records.push_back(record); },
                               [&](mvcc::RevisionPair revision) { kept_erases_.push_back(revision); });
  applier.lessor().take_changes(
      [&](LeaseId id, std::int64_t ttl_seconds, std::int64_t remaining_seconds) {
        put_lease(rows_, id, ttl_seconds, remaining_seconds);
      },
      [&](LeaseId id) { erase_lease(rows_, id); });
  applier.alarms().take_changes([&](const kv::Alarm& alarm) { put_alarm(rows_, alarm); },
                                [&](const kv::Alarm& alarm) { rows_.erase(Table::alarms, NumberKey(alarm).view()); });
  put_account_changes(rows_, applier.accounts());
  if (members_version_ != members.version()) {
    members_version_ = members.version();
    for (const MemberId id : members.dropped()) rows_.erase(Table::members, NumberKey(id.value()).view());
    put_members(rows_, members);
  }
  const std::size_t before_erases = rows_.size();
  for (; !kept_erases_.empty() && first_kept_ < keeps_from_.value_or(UINT64_MAX); ++first_kept_) {
    rows_.erase(Table::records, NumberKey(kept_erases_.front()).view());
    kept_erases_.pop_front();
  }
  const Bytes others = rows_.take();
  Checkpoint checkpoint =
      join_rows(others.view().substr(0, before_records), records, others.view().substr(before_records));
  rows_bytes_ = checkpoint.size_bytes();
  checkpoint.applied_index = emitted_;
  checkpoint.erases_bytes = others.size() - before_erases;
  return checkpoint;
}

}  // namespace metastore
