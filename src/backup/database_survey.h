// Measures what etcd's database will take as a state of ours, and compares that with the machine. It keeps no rows in
// memory, and changes nothing. etcd may write to the file meanwhile.
#ifndef METASTORE_BACKUP_DATABASE_SURVEY_H_
#define METASTORE_BACKUP_DATABASE_SURVEY_H_

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/limits.h"
#include "core/base/tagged.h"
#include "core/host/port/files.h"

namespace metastore::backup {

/// Where the converted member will run.
struct MachineLimits {
  Limits limits = {};
  std::uint64_t memory_bytes = UINT64_MAX;
  std::uint64_t file_bytes_max = UINT64_MAX;  ///< ulimit -f
  std::uint64_t page_bytes = 4'096;           ///< Of the engine's file.
  bool has_log_disk = false;                  ///< The log is on another file system.
};

struct DatabaseSurvey {
  LogIndex applied;
  std::string cluster_version;
  bool has_peers = false;
  bool has_logins = false;
  std::uint64_t checkpoint_bytes = 0;
  // As a member would charge them.
  std::uint64_t kept_bytes = 0;
  std::uint64_t deletion_bytes = 0;
};

/// Errors: also a name that check_storable() would refuse.
port::StorageResult<DatabaseSurvey> survey_database(port::Files& files, const MachineLimits& machine);

/// Rounds up, such as "12 MiB".
std::string mebibytes(std::uint64_t bytes);
/// Checks the room for the checkpoint, unless it `is_written`, and for running. Returns a sentence with the figures.
port::StorageResult<std::string> check_disk(port::Files& files, const DatabaseSurvey& survey,
                                            const MachineLimits& machine, bool is_written);
/// Returns a sentence with the figures. Memory that is only scarce gets a note.
port::StorageResult<std::string> check_memory(const DatabaseSurvey& survey, const MachineLimits& machine,
                                              std::vector<std::string>& notes);

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_DATABASE_SURVEY_H_
