// The formatted lines that wait for one output of the log. When they are too many, the oldest line of the lowest level
// is dropped. So errors are dropped last, and the lines just before an exit remain. Lines never change their order.
#ifndef METASTORE_SERVER_LOGGING_LOG_QUEUE_H_
#define METASTORE_SERVER_LOGGING_LOG_QUEUE_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

#include "core/base/log_line.h"

namespace metastore::server {

class LogQueue {
 public:
  struct Batch {
    std::string text;
    LogLevel level = LogLevel::debug;  ///< Of its last line.
    std::uint64_t lines = 0;
  };

  bool empty() const { return bytes_ == 0; }
  /// Requires: !text.empty().
  void push(LogLevel level, std::string text);
  /// Takes the oldest line, and those after it that fit into `bytes_max`.
  Batch pop(std::size_t bytes_max);
  /// Drops lines until at most `bytes_max` are left, and returns their number. Each level may keep an eighth of that
  /// size, so a flood of warnings does not hide that the member has stopped.
  std::uint64_t shrink_to(std::size_t bytes_max);

 private:
  struct Line {
    std::uint64_t number = 0;
    std::string text;
  };
  struct Level {
    std::deque<Line> lines;
    std::size_t bytes = 0;
  };

  void remove_oldest(Level& level);

  std::array<Level, 4> levels_;
  std::uint64_t pushed_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace metastore::server

#endif  // METASTORE_SERVER_LOGGING_LOG_QUEUE_H_
