#include "backup/snapshot_file.h"

#include <absl/container/btree_set.h>

#include <algorithm>
#include <optional>

#include "backup/etcd_schema.h"
#include "backup/sha256.h"
#include "core/base/crc32c.h"
#include "core/kv/fields.h"
#include "core/proto/field_numbers.h"
#include "storage/each_row.h"

namespace metastore::backup {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;

namespace {

/// Pages are multiples of this, so the size of a file tells whether a hash follows them.
constexpr std::uint64_t page_unit_bytes = 512;
constexpr std::uint64_t hashed_at_once_bytes = 1 << 18;

StorageResult<std::string> hash_of(port::File& file, std::uint64_t pages_bytes, port::Logger* sink) {
  storage::ProgressMeter progress(sink, "computing the hash", pages_bytes);
  Sha256 hash;
  std::string bytes;
  for (std::uint64_t offset = 0; offset < pages_bytes; offset += bytes.size()) {
    bytes.resize(std::min(hashed_at_once_bytes, pages_bytes - offset));
    const StorageResult<std::size_t> got = file.read_at(offset, bytes);
    if (!got) return got.error();
    hash.add({bytes.data(), got.value()});
    progress.advance(bytes.size());
  }
  return hash.finish();
}

StorageResult<bool> hash_matches(port::File& file, std::uint64_t pages_bytes, port::Logger* sink) {
  const StorageResult<std::string> hash = hash_of(file, pages_bytes, sink);
  if (!hash) return hash.error();
  std::string bytes(Sha256::digest_bytes, '\0');
  if (const StorageResult<std::size_t> got = file.read_at(pages_bytes, bytes); !got) return got.error();
  return bytes == hash.value();
}

}  // namespace

StorageResult<BoltReader> open_snapshot(port::File& file, const std::string& name, HashCheck check,
                                        port::Logger* progress) {
  StorageResult<BoltReader> reader = BoltReader::open(file, name, progress);
  if (!reader) return reader;
  if (!reader.value().has(buckets::key) || !reader.value().has(buckets::meta)) {
    return StorageError{name + " is not a snapshot: it is a bbolt file without etcd's buckets"};
  }
  const StorageResult<std::uint64_t> size = file.size();
  if (!size) return size.error();
  const std::uint64_t behind = size.value() % page_unit_bytes;
  if (check == HashCheck::skipped || (check == HashCheck::if_present && behind == 0)) return reader;
  if (behind != Sha256::digest_bytes) {
    return StorageError{name + " does not end with a hash: it is cut short, or it was copied from a data directory " +
                        "and needs --skip-hash-check"};
  }
  const StorageResult<bool> matches = hash_matches(file, size.value() - behind, progress);
  if (!matches) return matches.error();
  if (!matches.value()) return reader.value().damaged("its SHA-256 hash does not match its contents");
  return reader;
}

StorageStatus append_hash(port::File& file, port::Logger* progress) {
  const StorageResult<std::uint64_t> size = file.size();
  if (!size) return size.error();
  const StorageResult<std::string> hash = hash_of(file, size.value(), progress);
  if (!hash) return hash.error();
  const BytesView part = hash.value();
  return file.write_at(size.value(), {&part, 1});
}

StorageResult<SnapshotStatus> status_of(BoltReader reader) {
  SnapshotStatus status;
  absl::btree_set<std::string> keys;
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
      if (bucket != buckets::key) return Done{};
      const std::optional<ChangeKey> change = decode_change(key);
      std::string changed;
      if (!change || !kv::read_fields(value, kv::field(proto::KeyValue::key, changed))) {
        return reader.damaged("the change after revision " + std::to_string(status.revision.value()) + " is not valid");
      }
      status.revision = change->revision.main;
      if (change->is_tombstone) {
        keys.erase(changed);
      } else {
        keys.insert(std::move(changed));
      }
      return Done{};
    });
    if (const StorageStatus read = reader.read(bucket, count); !read) return read.error();
  }
  status.keys = keys.size();
  status.size_bytes = reader.size_bytes();
  return status;
}

}  // namespace metastore::backup
