// The log of a running member. It writes log lines at or above its level to standard error, standard output, files
// and systemd's journal. A line that cannot be written is lost, and the member continues.
#ifndef METASTORE_SERVER_LOGGING_LOG_POSIX_H_
#define METASTORE_SERVER_LOGGING_LOG_POSIX_H_

#include <memory>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/host/port/executors.h"
#include "core/host/port/loop.h"
#include "server/logging/log_plan.h"

namespace metastore::server {

class LogFile;

class LogPosix final : public port::Logger {
 public:
  LogPosix(const port::Loop& loop, LogPlan plan);
  ~LogPosix();
  LogPosix(const LogPosix&) = delete;
  LogPosix& operator=(const LogPosix&) = delete;

  /// Opens the files of the plan. Errors: a sentence that names the file.
  Status<std::string> open();
  void log(const std::vector<LogLine>& lines) override;

 private:
  const port::Loop& loop_;
  const LogPlan plan_;
  std::vector<std::unique_ptr<LogFile>> files_;
  int journal_ = -1;
  std::string text_;  ///< The lines of one call; a member to reuse its memory.
};

}  // namespace metastore::server

#endif  // METASTORE_SERVER_LOGGING_LOG_POSIX_H_
