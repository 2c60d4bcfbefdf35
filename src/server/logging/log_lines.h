// Formats log lines as etcd's log lines: one JSON object a line, in zap's form, with the keys level, ts, caller and
// msg, then the line's own fields (etcd: Log lines). The output is valid JSON whatever bytes the fields hold, and
// has only visible characters besides its own tabs and line ends.
#ifndef METASTORE_SERVER_LOGGING_LOG_LINES_H_
#define METASTORE_SERVER_LOGGING_LOG_LINES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/log_line.h"
#include "core/base/time.h"

namespace metastore::server {

enum class LogFormat : std::uint8_t {
  json,
  console,  ///< Time, level, caller and message between tabs, then the fields as JSON.
};

/// Appends `line` with its newline.
void append_log_line(std::string& out, WallTime time, const LogLine& line, LogFormat format = LogFormat::json);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_LOGGING_LOG_LINES_H_
