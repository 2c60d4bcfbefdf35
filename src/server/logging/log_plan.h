// Where log lines go, and in which form. The flags decide it.
#ifndef METASTORE_SERVER_LOGGING_LOG_PLAN_H_
#define METASTORE_SERVER_LOGGING_LOG_PLAN_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/log_line.h"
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

}  // namespace metastore::server

#endif  // METASTORE_SERVER_LOGGING_LOG_PLAN_H_
