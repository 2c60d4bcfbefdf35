// Opens a snapshot of ours or of etcd's: a bbolt file with etcd's buckets, and behind it the SHA-256 of its pages. The
// database in etcd's data directory is the same without the hash. Also computes what `etcdutl snapshot status` shows.
#ifndef METASTORE_BACKUP_SNAPSHOT_FILE_H_
#define METASTORE_BACKUP_SNAPSHOT_FILE_H_

#include <algorithm>
#include <cstdint>
#include <string>

#include "backup/bolt_reader.h"
#include "core/replica/stored/members.h"

namespace metastore::backup {

enum class HashCheck : std::uint8_t { required, if_present, skipped };

/// The hash is checked while the rows are read: see BoltReader::conclude().
/// Errors: one sentence that begins with `name`.
port::StorageResult<BoltReader> open_snapshot(port::File& file, const std::string& name, HashCheck check,
                                              port::Logger* progress);

/// Makes a snapshot of a database.
port::StorageStatus append_hash(port::File& file, port::Logger* progress);

struct SnapshotStatus {
  std::uint32_t hash = 0;  ///< The CRC-32C of all names, keys and values.
  Revision revision;       ///< Of the last change in the file.
  std::uint64_t keys = 0;  ///< That exist at this revision.
  std::uint64_t size_bytes = 0;
  std::string version;  ///< The storage version, which etcd writes from 3.6 on.
  Revision compacted = {};
  bool is_auth_enabled = false;
  bool has_corrupt_alarm = false;
  Members members = {};  ///< Without the removed ones.

  /// The revision of a member with this data. A compaction may have removed the last change.
  Revision current() const { return std::max({revision, compacted, Revision(1)}); }
};

port::StorageResult<SnapshotStatus> status_of(BoltReader reader);

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_SNAPSHOT_FILE_H_
