#include "backup/snapshot_writer.h"

#include <algorithm>
#include <map>
#include <utility>

#include "backup/etcd_schema.h"
#include "backup/snapshot_file.h"
#include "core/base/assert.h"
#include "core/host/port/remedy.h"
#include "core/kv/auth_messages.h"
#include "core/kv/message.h"
#include "core/proto/field_numbers.h"
#include "core/replica/stored/conf_change.h"
#include "core/replica/stored/image_reader.h"
#include "storage/each_row.h"
#include "storage/fetcher.h"
#include "storage/progress_meter.h"
#include "storage/schema.h"

namespace metastore::backup {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;

namespace {

constexpr std::uint64_t written_at_once_bytes = 1 << 20;

/// All buckets but those of keys and leases. They name no version, because an older etcd stops at a newer one.
Buckets small_buckets(const StoredState& state) {
  Buckets all;
  for (const char* name : {buckets::alarm, buckets::cluster, buckets::members, buckets::members_removed, buckets::auth,
                           buckets::users, buckets::roles}) {
    all.try_emplace(name);
  }
  all[buckets::meta][etcd_keys::applied_index] = NumberKey(state.applied.index.value()).view();
  if (const Revision compacted = state.applier->store().compact_revision(); compacted != mvcc::never_compacted) {
    for (const char* key : {etcd_keys::scheduled_compaction, etcd_keys::finished_compaction}) {
      all[buckets::meta][key] = mvcc::EtcdKey({compacted}, false).view();
    }
  }
  for (const kv::Alarm& alarm : state.applier->alarms().list(kv::AlarmType::none)) {
    const Bytes key = kv::build_message([&](auto& out) {
      out.varint(proto::AlarmMember::memberID, alarm.member);
      out.varint(proto::AlarmMember::alarm, alarm.type);
    });
    all[buckets::alarm].emplace(key.view(), "");
  }
  for (const auto& [id, member] : state.members.all()) all[buckets::members][member_key(id)] = etcd_json(member);
  for (const MemberId id : state.members.removed()) all[buckets::members_removed][member_key(id)] = "removed";
  const auth::Accounts& accounts = state.applier->accounts();
  all[buckets::auth][etcd_keys::auth_enabled] = accounts.is_enabled() ? '\1' : '\0';
  all[buckets::auth][etcd_keys::auth_revision] = NumberKey(accounts.revision()).view();
  for (const auto& [name, user] : accounts.users()) all[buckets::users][name] = kv::encode_user(name, user).view();
  for (const auto& [name, role] : accounts.roles()) all[buckets::roles][name] = kv::encode_role(name, role).view();
  return all;
}

/// etcd's leasepb.Lease, without the remaining time. etcd would renew the lease only for that time, for ever, unless
/// its gate LeaseCheckpoint is on. Source: Renew() in etcd's server/lease/lessor.go.
Bytes lease_message(std::uint64_t id, std::int64_t ttl_seconds) {
  return kv::build_message([&](auto& out) {
    out.varint(proto::Lease::ID, id);
    out.varint(proto::Lease::TTL, ttl_seconds);
  });
}

void add_buckets(BoltWriter& writer, const Buckets& all) {
  for (const auto& [name, rows] : all) {
    for (const auto& [key, value] : rows) writer.add(key, value);
    writer.end_bucket(name);
  }
}

/// Adds the empty row of a bump if it lies between these two revisions.
void add_bump(BoltWriter& writer, Revision bump, Revision after, Revision before = Revision(INT64_MAX)) {
  if (after < bump && bump < before) writer.add(mvcc::EtcdKey({bump}, false).view(), "");
}

/// etcdutl reports the revision of the last row. After a restore with a bump there is none at the current revision, so
/// a snapshot gets the empty row that etcdutl's own bump leaves. Revision 1 is that of an empty store.
void add_current(BoltWriter& writer, Revision current, Revision last_row) {
  add_bump(writer, current, std::max(last_row, Revision(1)));
}

void add_change(BoltWriter& writer, mvcc::RevisionPair revision, bool is_tombstone, BytesView message) {
  // etcd's tombstone holds only the key. Ours also has the revision, as its last field.
  if (is_tombstone)
    message.remove_suffix(kv::varint_field_size(proto::KeyValue::mod_revision, kv::to_varint(revision.main)));
  writer.add(mvcc::EtcdKey(revision, is_tombstone).view(), message);
}

StorageStatus write_rows(const OfflineState& state, const Buckets& more, bool is_snapshot, port::File& file,
                         port::Logger* sink) {
  BoltWriter writer;
  Buckets all = small_buckets(state);
  for (const auto& [name, rows] : more) all[name].insert(rows.begin(), rows.end());
  state.applier->lessor().all([&](LeaseId id, std::int64_t ttl_seconds, std::int64_t) {
    const std::uint64_t number = kv::to_varint(id);
    all[buckets::lease].emplace(NumberKey(number).view(), lease_message(number, ttl_seconds).view());
  });
  all.try_emplace(buckets::lease);
  // The first pages are known only at the end.
  std::uint64_t offset = writer.file_bytes();
  const auto write_pages = [&] {
    const Bytes pages = writer.take_pages().bytes;
    const BytesView part = pages.view();
    return file.write_at(std::exchange(offset, offset + pages.size()), {&part, 1});
  };
  add_buckets(writer, all);
  const auto records = records_by_revision(state.applier->store(), state.applier->store().compact_revision());
  storage::ProgressMeter progress(sink, "writing the database", records.size());
  std::string buffer;
  const Revision bump = state.applier->store().bump_revision();
  Revision last;
  for (const auto& [revision, record] : records) {
    const BytesView message = TRY(state.message_of(record, buffer));
    add_bump(writer, bump, std::exchange(last, revision.main), revision.main);
    add_change(writer, revision, record.tombstone(), message);
    progress.advance(1);
    if (writer.file_bytes() - offset < written_at_once_bytes) continue;
    TRY(write_pages());
  }
  add_bump(writer, bump, last);
  if (is_snapshot) add_current(writer, state.applier->store().current_revision(), std::max(last, bump));
  writer.end_bucket(buckets::key);
  const std::string first = writer.finish();
  TRY(write_pages());
  const BytesView part = first;
  return file.write_at(0, {&part, 1});
}

}  // namespace

StorageStatus write_database(const OfflineState& state, const Buckets& more, port::File& file, port::Logger* sink) {
  return write_rows(state, more, false, file, sink);
}

StorageStatus write_snapshot(const OfflineState& state, port::File& file, port::Logger* progress) {
  const StorageStatus status = write_rows(state, {}, true, file, progress);
  return status ? append_hash(file, progress) : status;
}

StorageStatus SnapshotWriter::begin(port::Engine& engine) {
  Image image;
  for (const Table table : storage::tables) {
    if (table == Table::records) continue;
    storage::EachRow take([&](BytesView key, BytesView value) -> StorageStatus {
      // There may be many leases, and they take less memory as pages than in an image.
      if (table == Table::leases) {
        const std::optional<LeaseRow> row = decode_lease_row(key, value);
        ASSERT(row.has_value());
        writer_.add(key, lease_message(kv::to_varint(row->id), row->ttl_seconds).view());
      } else if (const Status<RowError> status = image.take(table, key, value); !status) {
        return StorageError{status.error().cause};
      }
      return Done{};
    });
    TRY(engine.read(table, take));
  }
  writer_.end_bucket(buckets::lease);
  if (const Status<std::string> status = image.finish(); !status) return StorageError{status.error()};
  add_buckets(writer_, small_buckets(image));
  const mvcc::Store& store = image.applier->store();
  records_.emplace(store.current_revision(), store.compact_revision());
  if (expected_ &&
      (expected_->revision != store.current_revision() || expected_->compacted != store.compact_revision()))
    expected_.reset();
  encoded_bytes_ = store.encoded_bytes();
  bump_ = store.bump_revision();
  current_ = store.current_revision();
  counter_ = writer_;
  counter_->count_only();
  return Done{};
}

void SnapshotWriter::add_record(mvcc::RevisionPair revision, BytesView value) {
  const std::optional<RecordRow> row = decode_record_row(value);
  ASSERT(row.has_value());
  BoltWriter& writer = counter_ ? *counter_ : writer_;
  add_bump(writer, bump_, std::exchange(last_added_, revision.main), revision.main);
  encoded_bytes_ += mvcc::Record::place_bytes + (row->digest ? row->digest->size : row->message.size());
  if (row->digest) return writer.add(mvcc::EtcdKey(revision, false).view(), mvcc::Wanted{revision, *row->digest});
  add_change(writer, revision, row->is_tombstone, row->message);
}

StorageResult<SnapshotWriter::Slice> SnapshotWriter::next(port::Engine& engine, std::size_t bytes) {
  if (!records_.has_value()) {
    TRY(begin(engine));
  }
  storage::EachRow take([this](BytesView key, BytesView value) -> StorageStatus {
    add_record(*decode_revision(key), value);
    return Done{};
  });
  const auto values = counter_ ? RetainedRows::Values::unread : RetainedRows::Values::fetched;
  const bool is_pass_over = TRY(records_->read_some(engine, bytes, values, take));
  const bool is_last = is_pass_over && !counter_.has_value();

  Slice slice;
  if (is_pass_over) {
    BoltWriter& writer = counter_ ? *counter_ : writer_;
    add_bump(writer, bump_, last_added_);
    add_current(writer, current_, std::max(std::exchange(last_added_, Revision()), bump_));
  }
  if (counter_.has_value()) {
    if (!is_pass_over) return slice;
    if (expected_ && encoded_bytes_ < expected_->encoded_bytes)
      return port::damage_error(engine.name() + " is damaged: it lacks a record that the member has in memory");
    counter_->end_bucket(buckets::key);
    slice.pages = Bytes::copy_of(counter_->finish());
    remaining_bytes_ = counter_->file_bytes();
    counter_.reset();
  } else {
    if (is_last) {
      writer_.end_bucket(buckets::key);
      writer_.finish();
    }
    BoltWriter::Pages pages = writer_.take_pages();
    TRY(storage::fetch_scanned(engine, pages.gaps));
    slice.pages = std::move(pages.bytes);
  }
  // Both passes must see the same rows.
  ASSERT(is_last ? slice.pages.size() == remaining_bytes_ : slice.pages.size() < remaining_bytes_);
  slice.remaining_bytes = remaining_bytes_ -= slice.pages.size();
  hash_.add(slice.pages.view());
  if (is_last) slice.digest = hash_.finish();
  return slice;
}

}  // namespace metastore::backup
