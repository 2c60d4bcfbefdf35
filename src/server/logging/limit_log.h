// Counts the lines that report a limit (core/base/limit_line.h), and passes on only a few of them. It adds the limit's
// value and the flag that raises it. It also thins out frequent lines, and those of refusal_lines.h. All
// others pass unchanged.
#ifndef METASTORE_SERVER_LOGGING_LIMIT_LOG_H_
#define METASTORE_SERVER_LOGGING_LIMIT_LOG_H_

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "core/base/limits.h"
#include "core/host/port/executors.h"
#include "core/host/port/loop.h"

namespace metastore::server {

class LimitLog final : public port::Logger {
 public:
  struct Count {
    std::uint64_t total = 0;
    std::uint64_t logged = 0;  ///< Since `period_began`.
    Instant period_began;
  };

  /// `loop` and `log` outlive this.
  LimitLog(const Limits& limits, const port::Loop& loop, port::Logger& log) : limits_(limits), loop_(loop), log_(log) {}

  void log(const std::vector<LogLine>& lines) override;
  /// By the names of the limits that were reached.
  const std::map<std::string_view, Count>& counts() const { return counts_; }

 private:
  const Limits limits_;
  const port::Loop& loop_;
  port::Logger& log_;
  std::map<std::string_view, Count> counts_;
  std::map<std::string, Count> others_;  ///< Refusals by their calls, and frequent lines by their messages.
};

}  // namespace metastore::server

#endif  // METASTORE_SERVER_LOGGING_LIMIT_LOG_H_
