// Builds the replicated state from etcd's database: keys with their history, leases, alarms, users and roles, and
// what it says of the cluster. Rows that etcd cannot have written are refused.
#ifndef METASTORE_BACKUP_ETCD_DATABASE_H_
#define METASTORE_BACKUP_ETCD_DATABASE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "backup/bolt_reader.h"
#include "backup/etcd_changes.h"
#include "backup/offline_state.h"
#include "backup/snapshot_file.h"

namespace metastore::backup {

struct Database {
  /// Its applied entry is the last one of the former cluster that is known to be in it; the term is 0 before etcd 3.5.
  /// Its members are reliable from 3.6 on (etcd_members.h). A restored database has no cluster version.
  OfflineState state;
  std::vector<std::string> notes = {};  ///< Sentences for the operator.
  std::string storage_version = {};     ///< Empty before etcd 3.6.
  /// If not null, the store has its revisions but no records. Such a database can only be restored.
  std::unique_ptr<FileChanges> changes = {};
  std::uint64_t bump = 0;  ///< What was added to the file's revision.

  std::uint64_t live_keys() const { return changes != nullptr ? changes->live_keys() : state.store().live_keys(); }
};

/// If `bump` is not 0, the revision is raised by it and all history is compacted. If the state has a disk, its large
/// values stay in the reader's file, which must outlive the database.
port::StorageResult<Database> load_database(BoltReader reader, std::uint64_t bump, const mvcc::Residence& residence);
/// Opens a snapshot and loads it. The database keeps the file, and its large values stay there.
port::StorageResult<Database> load_snapshot(std::unique_ptr<port::File> file, const std::string& name, HashCheck check,
                                            std::uint64_t bump, port::Logger* progress);
/// The same for a restore, with the same checks. All changes stay in the file. No `bump` means offline_bump().
port::StorageResult<Database> survey_snapshot(std::unique_ptr<port::File> file, const std::string& name,
                                              HashCheck check, std::optional<std::uint64_t> bump,
                                              port::Logger* progress);

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_ETCD_DATABASE_H_
