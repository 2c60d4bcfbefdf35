// Reports the member's state to the init system, by the protocol of sd_notify(3): READY=1 once clients are served,
// STOPPING=1 at the end, and WATCHDOG=1 as often as the init system requires. The loop sends the watchdog messages, so
// a hanging loop sends none. Without NOTIFY_SOCKET nothing is sent.
#ifndef METASTORE_SERVER_PROCESS_INIT_SYSTEM_POSIX_H_
#define METASTORE_SERVER_PROCESS_INIT_SYSTEM_POSIX_H_

#include <span>
#include <string>
#include <string_view>

#include "core/host/port/executors.h"
#include "core/host/port/loop.h"

namespace metastore::server {

class InitSystem final : private port::Task {
 public:
  /// `environment` as in environ(7). Both ports outlive it.
  InitSystem(port::Loop& loop, port::Logger& log, std::span<const std::string_view> environment);
  ~InitSystem();
  InitSystem(const InitSystem&) = delete;
  InitSystem& operator=(const InitSystem&) = delete;

  bool is_listening() const { return !socket_.empty(); }
  /// `state`: an assignment, such as "READY=1".
  void tell(std::string_view state);

 private:
  void run() override;
  /// False if it must be tried again. Never blocks: all services share the socket's queue, which may be full.
  bool send();

  port::Loop& loop_;
  port::Logger& log_;
  const std::string socket_;  ///< A path, or an abstract name that begins with '@'.
  Duration sign_period_;      ///< Between watchdog messages; 0: none are wanted.
  Instant next_sign_ = Instant::never();
  std::string untold_;  ///< Lines that are not sent yet.
  bool is_failure_told_ = false;
};

}  // namespace metastore::server

#endif  // METASTORE_SERVER_PROCESS_INIT_SYSTEM_POSIX_H_
