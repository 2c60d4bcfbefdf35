#include "backup/snapshot_file.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "backup/etcd_schema.h"
#include "backup/survivors.h"
#include "core/base/crc32c.h"
#include "core/kv/alarms.h"
#include "core/kv/fields.h"
#include "core/proto/field_numbers.h"
#include "core/replica/stored/conf_change.h"
#include "storage/each_row.h"

namespace metastore::backup {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;

namespace {

/// Pages are multiples of this, so the size of a file tells whether a hash follows them.
constexpr std::uint64_t page_unit_bytes = 512;

/// etcdutl does not read these rows, so an invalid one is no error here.
void note_cluster_row(std::string_view bucket, BytesView key, BytesView value, SnapshotStatus& status) {
  if (bucket == buckets::auth && key == etcd_keys::auth_enabled) status.is_auth_enabled = value == "\1";
  if (Member member; bucket == buckets::members && read_etcd_json(value, member))
    status.members.restore(std::move(member));
  if (std::uint64_t type = 0;
      bucket == buckets::alarm && kv::read_fields(key, kv::field(proto::AlarmMember::alarm, type)))
    status.has_corrupt_alarm |= type == static_cast<std::uint64_t>(kv::AlarmType::corrupt);
}

}  // namespace

StorageResult<BoltReader> open_snapshot(port::File& file, const std::string& name, HashCheck check,
                                        port::Logger* progress) {
  StorageResult<BoltReader> reader = BoltReader::open(file, name, progress);
  if (!reader) return reader;
  if (!reader.value().has(buckets::key) || !reader.value().has(buckets::meta)) {
    return StorageError{name + " is not a snapshot: it is a bbolt file without etcd's buckets"};
  }
  const std::uint64_t size = TRY(file.size());
  const std::uint64_t behind = size % page_unit_bytes;
  if (check == HashCheck::skipped || (check == HashCheck::if_present && behind == 0)) return reader;
  if (behind != Sha256::digest_bytes) {
    return StorageError{name + " does not end with a hash: it is cut short, or it was copied from a data directory " +
                        "and needs --skip-hash-check"};
  }
  reader.value().expect_hash(size - behind, progress);
  return reader;
}

StorageStatus append_hash(port::File& file, port::Logger* progress) {
  const std::uint64_t size = TRY(file.size());
  const std::string hash = TRY(FileHash(file, size, progress).finish());
  const BytesView part = hash;
  return file.write_at(size, {&part, 1});
}

StorageResult<SnapshotStatus> status_of(BoltReader reader) {
  SnapshotStatus status;
  Survivors keys(mvcc::never_compacted);
  for (const std::string& bucket : reader.buckets()) {
    status.hash = crc32c_extend(status.hash, bucket);
    storage::EachRow count([&](BytesView key, BytesView value) -> StorageStatus {
      status.hash = crc32c_extend(crc32c_extend(status.hash, key), value);
      if (bucket == buckets::meta && key == etcd_keys::storage_version) {
        if (value.find_first_not_of("0123456789.") != BytesView::npos)
          return reader.damaged("its version is not valid");
        status.version = value;
      }
      if (bucket == buckets::meta && (key == etcd_keys::scheduled_compaction || key == etcd_keys::finished_compaction))
        status.compacted = std::max(status.compacted, decode_change(value).value_or(ChangeKey()).revision.main);
      if (bucket != buckets::key) {
        note_cluster_row(bucket, key, value, status);
        return Done{};
      }
      const std::optional<ChangeKey> change = decode_change(key);
      BytesView changed;
      if (!change || !kv::read_fields(value, kv::field(proto::KeyValue::key, changed))) {
        return reader.damaged("the change after revision " + std::to_string(status.revision.value()) + " is not valid");
      }
      status.revision = change->revision.main;
      keys.add(changed, change->revision, change->is_tombstone);
      return Done{};
    });
    if (const StorageStatus read = reader.read(bucket, count); !read) return reader.conclude(read).error();
  }
  TRY(reader.conclude(Done{}));
  status.keys = keys.live_keys();
  status.size_bytes = reader.size_bytes();
  return status;
}

}  // namespace metastore::backup
