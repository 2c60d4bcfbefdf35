// The log of a running member. It writes log lines at or above its level to standard error, standard output, files
// and systemd's journal. Each output has a thread and a bounded queue, so a stalled output delays neither the caller
// nor another output. A line that finds no room or cannot be written is dropped and counted.
#ifndef METASTORE_SERVER_LOGGING_LOG_POSIX_H_
#define METASTORE_SERVER_LOGGING_LOG_POSIX_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/host/port/executors.h"
#include "core/host/port/loop.h"
#include "server/logging/log_plan.h"

namespace metastore::server {

class LogPosix final : public port::Logger {
 public:
  LogPosix(const port::Loop& loop, LogPlan plan);
  /// Waits for the lines as wait_for_log() does. The thread of a stalled output is left running.
  ~LogPosix();
  LogPosix(const LogPosix&) = delete;
  LogPosix& operator=(const LogPosix&) = delete;

  /// Opens the outputs of the plan. Errors: a sentence that names the file.
  Status<std::string> open();
  /// Any thread may call it.
  void log(const std::vector<LogLine>& lines) override;
  /// The sum over all outputs.
  const std::atomic<std::uint64_t>& dropped_lines() const;

 private:
  struct Output;
  struct Shared;

  const port::Loop& loop_;
  const std::shared_ptr<Shared> shared_;
};

}  // namespace metastore::server

#endif  // METASTORE_SERVER_LOGGING_LOG_POSIX_H_
