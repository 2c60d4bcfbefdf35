// A file of log lines. With rotation, a full file is renamed to NAME-TIME.EXTENSION, as etcd names it. A thread
// compresses and removes such backups, so that new lines do not wait for that. No other file is touched.
#ifndef METASTORE_SERVER_LOGGING_LOG_FILE_POSIX_H_
#define METASTORE_SERVER_LOGGING_LOG_FILE_POSIX_H_

#include <atomic>
#include <future>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/result.h"
#include "core/base/time.h"
#include "server/logging/log_plan.h"

namespace metastore::server {

/// Waits as long as the descriptor has no room. False if the text could not be written.
bool write_log_text(int descriptor, std::string_view text);

class LogFile {
 public:
  LogFile(std::string path, const std::optional<LogRotation>& rotation) : path_(std::move(path)), rotation_(rotation) {}
  ~LogFile();
  LogFile(const LogFile&) = delete;
  LogFile& operator=(const LogFile&) = delete;

  /// Errors: a sentence that names the file.
  Status<std::string> open(WallTime now);
  /// False if the lines could not be written.
  bool append(std::string_view lines, WallTime now);
  /// What has failed in rotating since the last call. Mostly empty.
  std::string take_failure();

 private:
  Status<std::string> rotate(WallTime now);
  void stop_tidying();

  const std::string path_;
  const std::optional<LogRotation> rotation_;
  int descriptor_ = -1;
  WallTime rotates_from_;  ///< In the future after a failure.
  std::string failure_;
  std::atomic<bool> is_interrupted_ = false;
  std::future<std::string> tidying_;
};

}  // namespace metastore::server

#endif  // METASTORE_SERVER_LOGGING_LOG_FILE_POSIX_H_
