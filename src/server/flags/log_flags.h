// The flags about log lines as settings, with etcd's checks. Files are opened later, where they are used.
#ifndef METASTORE_SERVER_FLAGS_LOG_FLAGS_H_
#define METASTORE_SERVER_FLAGS_LOG_FLAGS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/log_line.h"
#include "core/base/result.h"
#include "server/flags/flags.h"
#include "server/logging/log_lines.h"

namespace metastore::server {

/// Source: the settings of lumberjack, the library that etcd rotates with.
struct LogRotation {
  std::uint64_t bytes_max = 100 << 20;
  std::uint64_t days_max = 0;     ///< Older backups are removed. 0: none.
  std::uint64_t backups_max = 0;  ///< 0: all are kept.
  bool uses_local_time = false;   ///< In the names of backups.
  bool compresses = false;
};

struct LogPlan {
  LogLevel level = LogLevel::info;
  LogFormat format = LogFormat::json;
  std::vector<int> descriptors;  ///< Of standard output and standard error.
  std::vector<std::string> files;
  std::string journal_socket;  ///< Empty: nothing goes to systemd's journal.
  std::optional<LogRotation> rotation;
};

/// Errors: a sentence that says what to change.
Result<LogPlan, std::string> log_plan_of(const Flags& flags);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_LOG_FLAGS_H_
