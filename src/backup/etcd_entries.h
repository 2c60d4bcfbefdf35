// Translates normal log entries between etcd and MetaStore (decisions: Swapping the program). A translation depends on
// the entry alone, and keeps its index and term. It has the effect of the original, unless releases of etcd disagree
// about that effect; apply_undisputed() finds those entries.
#ifndef METASTORE_BACKUP_ETCD_ENTRIES_H_
#define METASTORE_BACKUP_ETCD_ENTRIES_H_

#include <cstdint>
#include <optional>
#include <string>

#include "backup/offline_state.h"
#include "core/base/result.h"
#include "core/raft/types.h"

namespace metastore::backup {

/// What etcd takes from its flags when it applies an entry.
struct EtcdSettings {
  /// Returns the bcrypt hash of a password, which etcd 3.4 logs in clear text. The salt has 16 bytes.
  std::string (*hash_password)(BytesView password, BytesView salt) = nullptr;
  std::int64_t lease_ttl_seconds_min = 0;
};

/// The version of a member that has published itself under etcd. A release that converts it has this command level.
inline constexpr const char* version_under_etcd = "3.0.0+commands.3";

/// Whether etcd's database may lack the entry's effect: it is a request of the v2 API, or it sets a member's attributes
/// or the cluster's version.
bool is_outside_database(BytesView data);
/// Whether the entry cannot come from MetaStore. etcd writes such an entry before it serves a client.
bool is_written_by_etcd(const raft::Entry& entry);

/// The data of the entry for our log. Empty if it changes nothing that we keep. None if etcd cannot have written it.
std::optional<Bytes> from_etcd(const raft::Entry& entry, const EtcdSettings& settings);
/// The data of the entry for the log of etcd 3.5 to 3.7.
Bytes to_etcd(const raft::Entry& entry);

/// Applies a normal entry of ours. Returns why a release of etcd would give it another effect, as part of a sentence.
/// The entry is applied in that case too.
port::StorageResult<std::optional<std::string>> apply_undisputed(OfflineState& state, BytesView data);

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_ETCD_ENTRIES_H_
