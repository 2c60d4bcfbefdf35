#include "server/logging/log_posix.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "server/logging/log_file_posix.h"
#include "server/logging/log_lines.h"

namespace metastore::server {
namespace {

/// `line` has one newline, at its end. Source: systemd's native journal protocol; the priorities are syslog's.
bool send_to_journal(int socket, const std::string& path, LogLevel level, std::string_view line) {
  constexpr std::string_view priorities = "7643";
  const std::string entry = std::string("PRIORITY=") + priorities[static_cast<std::size_t>(level)] +
                            "\nSYSLOG_IDENTIFIER=metastore\nMESSAGE=" + std::string(line);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  return ::sendto(socket, entry.data(), entry.size(), MSG_DONTWAIT | MSG_NOSIGNAL,
                  reinterpret_cast<const sockaddr*>(&address), sizeof address) >= 0;
}

}  // namespace

LogPosix::LogPosix(const port::Loop& loop, LogPlan plan) : loop_(loop), plan_(std::move(plan)) {
  if (!plan_.journal_socket.empty()) journal_ = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
}

LogPosix::~LogPosix() {
  if (journal_ >= 0) ::close(journal_);
}

Status<std::string> LogPosix::open() {
  for (const std::string& path : plan_.files) {
    auto file = std::make_unique<LogFile>(path, plan_.rotation);
    if (const auto opened = file->open(loop_.wall_now()); !opened) return opened.error() + "; change --log-outputs";
    files_.push_back(std::move(file));
  }
  return Done{};
}

void LogPosix::log(const std::vector<LogLine>& lines) {
  text_.clear();
  const WallTime now = loop_.wall_now();
  for (const LogLine& line : lines) {
    if (line.level < plan_.level) continue;
    const std::size_t begin = text_.size();
    append_log_line(text_, now, line, plan_.format);
    const std::string_view text = std::string_view(text_).substr(begin);
    if (plan_.journal_socket.empty() || send_to_journal(journal_, plan_.journal_socket, line.level, text)) continue;
    // What the journal does not take goes to standard error, as in etcd.
    if (std::ranges::count(plan_.descriptors, STDERR_FILENO) == 0) write_log_text(STDERR_FILENO, text);
  }
  if (text_.empty()) return;
  for (const int descriptor : plan_.descriptors) write_log_text(descriptor, text_);
  for (const auto& file : files_) file->append(text_, now);
  for (const auto& file : files_) {
    const std::string failure = file->take_failure();
    if (!failure.empty()) log({{LogLevel::warn, "failed to rotate the log", {{"error", failure}}}});
  }
}

}  // namespace metastore::server
