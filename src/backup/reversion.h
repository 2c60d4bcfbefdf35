// Turns the data directory of a stopped member into that of the same member of etcd 3.5 to 3.7 (decisions: Swapping
// the program). The committed state becomes etcd's database, and the entries behind it are translated. Ids, term and
// vote stay. Our files are only read, and renamed at the end.
#ifndef METASTORE_BACKUP_REVERSION_H_
#define METASTORE_BACKUP_REVERSION_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "backup/offline_state.h"
#include "core/host/port/engine.h"
#include "core/host/port/executors.h"
#include "storage/identity.h"
#include "storage/wal_record.h"

namespace metastore::backup {

struct StoppedMember {
  storage::Identity identity;
  storage::Metadata metadata;
  raft::HardState hard_state;
  OfflineState state;             ///< With all entries that the member knows to be committed.
  std::vector<raft::Entry> tail;  ///< The other entries.
};

/// Changes neither log nor checkpoint. `progress` may be null, here and below.
port::StorageResult<StoppedMember> read_stopped_member(port::Files& files, port::Engines& engines,
                                                       port::Logger* progress);

/// Applies the other entries too, as --force-new-cluster would.
port::StorageStatus apply_tail(StoppedMember& member);

/// Whether revert() can write for this release, such as "3.5".
bool can_revert_to(std::string_view etcd_version);

/// Returns the suffix under which our files are kept. Requires: can_revert_to(), and `member` is from `files`.
/// Errors: the tail has a change of members, or an entry that etcd would judge differently.
port::StorageResult<std::string> revert(port::Files& files, StoppedMember member, std::string_view etcd_version,
                                        port::Logger* progress);

/// What a reverted directory keeps for the next conversion, because etcd's files have no place for it.
inline constexpr std::string_view reverted_path = "member/reverted";
struct RevertedMember {
  storage::Identity identity;
  Members members;  ///< Only their data ids and versions.
};
/// None unless the directory was reverted for the member of `metadata`.
port::StorageResult<std::optional<RevertedMember>> read_reverted(port::Files& files, const storage::Metadata& metadata);

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_REVERSION_H_
