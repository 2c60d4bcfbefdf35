// Shows the progress of a command on standard error. It takes the lines of a storage::ProgressMeter.
#ifndef METASTORE_TOOLS_TERMINAL_PROGRESS_LINES_POSIX_H_
#define METASTORE_TOOLS_TERMINAL_PROGRESS_LINES_POSIX_H_

#include <chrono>
#include <vector>

#include "core/host/port/executors.h"

namespace metastore::tools {

/// Prints at most one line of progress in two seconds, so short work prints none.
class ProgressLines final : public port::Logger {
 public:
  void log(const std::vector<LogLine>& lines) override;

 private:
  std::chrono::steady_clock::time_point shown_at_ = std::chrono::steady_clock::now();
};

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_TERMINAL_PROGRESS_LINES_POSIX_H_
