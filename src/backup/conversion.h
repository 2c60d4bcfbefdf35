// Turns the data directory of an etcd member into that of the same member of MetaStore (decisions: Swapping the
// program). The database becomes the checkpoint, and the log behind it is translated entry by entry. Ids, term and vote
// stay. etcd's files are only read, and renamed at the end. After a failure, etcd or another conversion can go on.
#ifndef METASTORE_BACKUP_CONVERSION_H_
#define METASTORE_BACKUP_CONVERSION_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "backup/database_survey.h"
#include "backup/etcd_database.h"
#include "backup/etcd_entries.h"
#include "backup/file_swap.h"
#include "core/host/port/engine.h"
#include "core/host/port/executors.h"
#include "storage/wal_record.h"

namespace metastore::backup {

/// Requires, here and below: finish_swap() has succeeded.
bool belongs_to_etcd(port::Files& files);

struct ConversionOptions {
  EtcdSettings settings;
  MachineLimits machine = {};
  bool discards_v2_keys = false;
};

/// What the stopped etcd had at the last entry that it knew to be committed, for a comparison with other members.
struct CommittedState {
  LogIndex index;
  Revision revision;
  std::vector<LeaseId> leases;
  OfflineState state = {};  ///< Also has the effects of later entries.
};

struct Conversion {
  std::string kept_suffix;   ///< Ends the names of etcd's files.
  bool has_member = false;   ///< False: etcd had never begun a log here, and the directory is now empty.
  std::string etcd_version;  ///< Such as "3.5"; empty if the directory does not say.
  LogIndex checkpoint;
  std::uint64_t entries = 0;  ///< Behind the checkpoint.
  Revision revision;
  std::vector<std::string> notes;  ///< Sentences for the operator.
  std::vector<std::string> needs;  ///< Sentences about disk and memory.
  bool is_etcd_running = false;
  bool has_logins = false;
  storage::Metadata metadata = {};
  std::vector<Member> members = {};  ///< Empty while etcd runs.
  /// None while etcd runs, for a restored directory on which it has not run, and after commit_conversion().
  std::optional<CommittedState> committed = {};
};

/// Requires: belongs_to_etcd(). `data_id` is drawn at random. `progress` may be null.
port::StorageResult<Conversion> convert(port::Files& files, port::Engines& engines, DataId data_id,
                                        const ConversionOptions& options, port::Logger* progress);
/// The two steps of convert(). The first one leaves etcd's files as they are, and abandon_conversion() undoes it.
port::StorageResult<Conversion> stage_conversion(port::Files& files, port::Engines& engines, FileSwap& swap,
                                                 DataId data_id, const ConversionOptions& options,
                                                 port::Logger* progress);
port::StorageResult<Conversion> commit_conversion(FileSwap& swap, Conversion staged);
port::StorageError abandon_conversion(FileSwap& swap, const port::StorageError& reason);
/// Makes the checks of convert(), and changes nothing. While etcd runs, the last entries of its log are not tried, and
/// the result has only the flags, the version, metadata, notes and needs.
port::StorageResult<Conversion> try_conversion(port::Files& files, const ConversionOptions& options,
                                               bool is_etcd_running);

/// For a directory of ours that had no guard, and on which etcd was started. Errors: etcd has appended entries.
port::StorageStatus check_log_is_ours(port::Files& files);

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_CONVERSION_H_
