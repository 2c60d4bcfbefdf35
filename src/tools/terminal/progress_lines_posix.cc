#include "tools/terminal/progress_lines_posix.h"

#include <cstdio>
#include <string>

namespace metastore::tools {

void ProgressLines::log(const std::vector<LogLine>& lines) {
  const auto now = std::chrono::steady_clock::now();
  if (now < shown_at_ + std::chrono::seconds(2)) return;
  shown_at_ = now;
  const std::string percent = std::to_string(get_as<std::uint64_t>(lines.back().fields.front().value));
  std::fputs((std::string(lines.back().message) + ": " + percent + "%\n").c_str(), stderr);
}

}  // namespace metastore::tools
