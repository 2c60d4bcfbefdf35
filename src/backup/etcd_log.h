// Reads the log of an etcd member as etcd does, and changes nothing. All whole entries count, committed or not, because
// the cluster may have acknowledged an entry before this member learned of its commit.
#ifndef METASTORE_BACKUP_ETCD_LOG_H_
#define METASTORE_BACKUP_ETCD_LOG_H_

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "backup/etcd_database.h"
#include "backup/etcd_entries.h"
#include "core/host/port/executors.h"
#include "core/host/port/files.h"
#include "storage/wal_record.h"

namespace metastore::backup {

struct LogEnd {
  Term term;
  LogIndex index;
};

struct EtcdLog {
  storage::Metadata metadata;
  raft::HardState hard_state;
  raft::Mark snapshot;  ///< The newest committed one.
  /// Consecutive. Of those that the database holds, an entry has its data only if is_outside_database().
  std::vector<raft::Entry> entries;
  std::uint64_t v2_requests = 0;  ///< Of clients.
  bool is_torn = false;

  LogEnd end() const;
  std::optional<Term> term_at(LogIndex index) const;
  /// Whether the log has all entries behind `index`, up to its commit index at least.
  bool continues(LogIndex index) const;
};

/// Reads at least the entries from `first` on. `applied`: the last entry that the database holds.
port::StorageResult<EtcdLog> read_etcd_log(port::Files& files, std::string_view directory, LogIndex first,
                                           LogIndex applied);
port::StorageError lacks_entries(LogIndex after);

/// Translates a normal entry of etcd's, applies it, and returns the translation.
/// Errors: the entry is unknown, or releases of etcd would judge it differently.
port::StorageResult<Bytes> apply_etcd_entry(OfflineState& state, const raft::Entry& entry,
                                            const EtcdSettings& settings);

/// Applies all entries that the database lacks, for a new cluster. `log`: the directory of the segments. `progress`
/// may be null.
port::StorageResult<LogEnd> apply_etcd_log(port::Files& log, Database& database, const EtcdSettings& settings,
                                           port::Logger* progress);

/// Whether the log is readable, and has no entry and no vote.
bool has_empty_log(port::Files& files);

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_ETCD_LOG_H_
