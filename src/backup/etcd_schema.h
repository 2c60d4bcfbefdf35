// The names of the buckets and rows in etcd's database. docs/reference/snapshots.md lists what each holds.
// Source: etcd's server/storage/schema/bucket.go and server/storage/mvcc/revision.go.
#ifndef METASTORE_BACKUP_ETCD_SCHEMA_H_
#define METASTORE_BACKUP_ETCD_SCHEMA_H_

#include <cstdint>
#include <optional>
#include <string>

#include "core/base/bytes.h"
#include "core/base/integer.h"
#include "core/base/text.h"
#include "core/mvcc/etcd_key.h"
#include "core/replica/stored/state_rows.h"

namespace metastore::backup {

namespace buckets {
inline constexpr const char* key = "key";
inline constexpr const char* meta = "meta";
inline constexpr const char* lease = "lease";
inline constexpr const char* alarm = "alarm";
inline constexpr const char* cluster = "cluster";
inline constexpr const char* members = "members";
inline constexpr const char* members_removed = "members_removed";
inline constexpr const char* auth = "auth";
inline constexpr const char* users = "authUsers";
inline constexpr const char* roles = "authRoles";
}  // namespace buckets

namespace etcd_keys {
inline constexpr const char* applied_index = "consistent_index";
inline constexpr const char* applied_term = "term";
inline constexpr const char* conf_state = "confState";
inline constexpr const char* cluster_version = "clusterVersion";
inline constexpr const char* finished_compaction = "finishedCompactRev";
inline constexpr const char* scheduled_compaction = "scheduledCompactRev";
inline constexpr const char* storage_version = "storageVersion";
inline constexpr const char* auth_enabled = "authEnabled";
inline constexpr const char* auth_revision = "authRevision";
}  // namespace etcd_keys

using mvcc::revision_max;
/// The largest bump of a restore.
constexpr std::uint64_t bump_max(Revision revision) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(mvcc::raised_revision_max - revision.value(), 0));
}

/// etcd writes the id of a member in hexadecimal.
inline std::string member_key(MemberId id) { return hexadecimal(id.value()); }

inline std::optional<MemberId> decode_member_key(BytesView key) {
  const std::uint64_t id = to_integer<std::uint64_t>(key, 16).value_or(0);
  if (id == 0) return std::nullopt;
  return MemberId(id);
}

struct ChangeKey {
  mvcc::RevisionPair revision;
  bool is_tombstone = false;
};

/// Reads an mvcc::EtcdKey.
inline std::optional<ChangeKey> decode_change(BytesView key) {
  if (key.size() < 17) return std::nullopt;
  const auto main = static_cast<std::int64_t>(*decode_number(key.substr(0, 8)));
  const auto sub = static_cast<std::int64_t>(*decode_number(key.substr(9, 8)));
  if (main < 0 || main > revision_max || sub < 0 || sub > revision_max) return std::nullopt;
  const ChangeKey change{{Revision(main), sub}, key.size() > 17};
  if (mvcc::EtcdKey(change.revision, change.is_tombstone).view() != key) return std::nullopt;
  return change;
}

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_ETCD_SCHEMA_H_
