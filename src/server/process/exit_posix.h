// Every way in which the process exits, other than by returning from main(). An exit must never rely on the default
// action of a signal, because Linux drops such a signal for process 1 of a container (pid_namespaces(7)). It must never
// wait for the host without a deadline. Signal handlers may call all of these functions except guard_member_exits().
#ifndef METASTORE_SERVER_PROCESS_EXIT_POSIX_H_
#define METASTORE_SERVER_PROCESS_EXIT_POSIX_H_

#include <atomic>

namespace metastore::server {

/// A failed member exits after this time, even if its trace is not kept yet.
inline constexpr unsigned failing_seconds_max = 60;

/// What an exit and the threads of the log know of each other.
struct LogBacklog {
  std::atomic<int> busy_outputs = 0;
  std::atomic<bool> is_overdue = false;  ///< The exit is near, so outputs skip to their last lines.
};
inline LogBacklog log_backlog;

/// If set, the first thread that crashes calls it with the signal's number. The process exits when it returns.
inline std::atomic<void (*)(int)> crash_hook = nullptr;

/// Lets Ctrl-C and the like terminate process 1 as they terminate any other. Each program calls it first.
void obey_signals_as_process_1();
/// From now on, crashes wait for the log, and the stream `stderr` has a deadline. SIGTERM and SIGINT exit with
/// status 0. A signal handler calls `clean_up` before that exit, and before that of exit_within().
void guard_member_exits(void (*clean_up)());

/// Waits until all log lines are written, but only for some seconds.
void wait_for_log();
/// Terminates the process by the signal. Process 1 exits with 128 + `number`, as a shell would report it.
[[noreturn]] void exit_by_signal(int number);
/// The process exits with `status` if it still runs after that time. It replaces an earlier deadline.
void exit_within(unsigned seconds, int status);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_PROCESS_EXIT_POSIX_H_
