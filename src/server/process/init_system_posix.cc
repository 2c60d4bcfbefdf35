#include "server/process/init_system_posix.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <utility>

#include "core/base/integer.h"

namespace metastore::server {
namespace {

constexpr Duration retry_pause = Duration::milliseconds(20);
constexpr std::int64_t sign_microseconds_min = 1'000;
constexpr std::int64_t sign_microseconds_max = 3'600'000'000;

std::string_view value_of(std::span<const std::string_view> environment, std::string_view name) {
  for (const std::string_view variable : environment) {
    const bool is_it = variable.starts_with(name) && variable.substr(name.size()).starts_with('=');
    if (is_it) return variable.substr(name.size() + 1);
  }
  return {};
}

/// 0 if `text` is not a number.
std::int64_t number_of(std::string_view text) { return to_integer<std::int64_t>(text).value_or(0); }

}  // namespace

InitSystem::InitSystem(port::Loop& loop, port::Logger& log, std::span<const std::string_view> environment)
    : loop_(loop), log_(log), socket_(value_of(environment, "NOTIFY_SOCKET")) {
  const std::int64_t microseconds = number_of(value_of(environment, "WATCHDOG_USEC"));
  const std::string_view process = value_of(environment, "WATCHDOG_PID");
  const bool is_watched = microseconds > 0 && (process.empty() || number_of(process) == ::getpid());
  if (socket_.empty() || !is_watched) return;
  // Half the timeout, as sd_watchdog_enabled(3) advises.
  sign_period_ = Duration::microseconds(std::clamp(microseconds / 2, sign_microseconds_min, sign_microseconds_max));
  next_sign_ = loop_.now();
  loop_.run_at(*this, next_sign_);
}

InitSystem::~InitSystem() { loop_.cancel(*this); }

void InitSystem::tell(std::string_view state) {
  if (socket_.empty()) return;
  untold_.append(state).append("\n");
  run();
}

void InitSystem::run() {
  const Instant now = loop_.now();
  if (now >= next_sign_) {
    untold_ += "WATCHDOG=1\n";
    next_sign_ = now + sign_period_;
  }
  loop_.run_at(*this, send() ? next_sign_ : std::min(next_sign_, now + retry_pause));
}

bool InitSystem::send() {
  if (untold_.empty()) return true;
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  int error = ENAMETOOLONG;
  if (socket_.size() < sizeof address.sun_path) {
    std::memcpy(address.sun_path, socket_.data(), socket_.size());
    if (socket_.starts_with('@')) address.sun_path[0] = '\0';
    const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + socket_.size());
    const int descriptor = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    const ssize_t sent = ::sendto(descriptor, untold_.data(), untold_.size(), MSG_DONTWAIT | MSG_NOSIGNAL,
                                  reinterpret_cast<const sockaddr*>(&address), length);
    error = sent < 0 ? errno : 0;
    ::close(descriptor);
  }
  if (error == EAGAIN || error == EINTR || error == ENOBUFS) return false;
  untold_.clear();
  // Later messages are still sent: the init system may only be restarting.
  if (error != 0 && !std::exchange(is_failure_told_, true)) {
    log_.log({{LogLevel::warn,
               "failed to notify systemd for readiness",
               {{"socket", socket_}, {"error", std::string(std::strerror(error))}}}});
  }
  return true;
}

}  // namespace metastore::server
