#include "server/logging/log_queue.h"

#include <algorithm>
#include <utility>

namespace metastore::server {

void LogQueue::push(LogLevel level, std::string text) {
  Level& own = levels_[static_cast<std::size_t>(level)];
  own.bytes += text.size();
  bytes_ += text.size();
  own.lines.push_back({pushed_++, std::move(text)});
}

LogQueue::Batch LogQueue::pop(std::size_t bytes_max) {
  const auto first_number = [](const Level& level) { return level.lines.empty() ? UINT64_MAX : level.lines[0].number; };
  Batch batch;
  for (; !empty(); ++batch.lines) {
    const auto oldest = std::ranges::min_element(levels_, {}, first_number);
    const std::string& text = oldest->lines.front().text;
    if (batch.lines > 0 && batch.text.size() + text.size() > bytes_max) break;
    batch.text += text;
    batch.level = static_cast<LogLevel>(oldest - levels_.begin());
    remove_oldest(*oldest);
  }
  return batch;
}

std::uint64_t LogQueue::shrink_to(std::size_t bytes_max) {
  std::uint64_t dropped = 0;
  for (Level& level : levels_) {
    for (; bytes_ > bytes_max && level.bytes > bytes_max / 8; ++dropped) remove_oldest(level);
  }
  return dropped;
}

void LogQueue::remove_oldest(Level& level) {
  level.bytes -= level.lines.front().text.size();
  bytes_ -= level.lines.front().text.size();
  level.lines.pop_front();
}

}  // namespace metastore::server
