#include "server/process/exit_posix.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <csignal>
#include <cstddef>
#include <cstdio>

namespace metastore::server {
namespace {

/// How long an exit waits for all log lines, and then for the last ones.
constexpr int all_lines_ms = 1'000;
constexpr int last_lines_ms = 2'000;
/// One exit may wait several times. Once an output has missed its time, each further wait is this short.
constexpr int stalled_ms = 50;
constexpr unsigned last_write_seconds_max = 10;

std::atomic<void (*)()> clean_up_hook = nullptr;
std::atomic<int> deadline_status = 1;
std::atomic<bool> has_crashed = false;
std::atomic<bool> is_output_stalled = false;

bool is_log_written_within(int milliseconds) {
  for (; log_backlog.busy_outputs > 0 && milliseconds > 0; milliseconds -= 5) ::poll(nullptr, 0, 5);
  return log_backlog.busy_outputs == 0;
}

void exit_at_once(int number) {
  wait_for_log();
  if (const auto clean_up = clean_up_hook.load()) clean_up();
  ::_exit(number == SIGALRM ? deadline_status.load() : 0);
}

void on_crash(int number) {
  if (!has_crashed.exchange(true)) {
    exit_within(failing_seconds_max, 128 + number);
    if (const auto hook = crash_hook.load()) hook(number);
  }
  exit_by_signal(number);
}

/// A member uses `stderr` only for its last message: a failed start, an assertion, an exception, or lack of memory.
/// That message follows the log's lines, and is lost if the reader has stalled. It allocates nothing.
ssize_t write_last_message(void*, const char* text, std::size_t size) {
  wait_for_log();
  // poll() cannot tell that the disk under a regular file hangs.
  const unsigned deadline = ::alarm(last_write_seconds_max);
  pollfd output{STDERR_FILENO, POLLOUT, 0};
  std::size_t done = 0;
  while (done < size && ::poll(&output, 1, is_output_stalled ? stalled_ms : last_lines_ms) > 0) {
    const ssize_t written = ::write(STDERR_FILENO, text + done, std::min<std::size_t>(size - done, PIPE_BUF));
    if (written <= 0) break;
    done += static_cast<std::size_t>(written);
  }
  if (done < size) is_output_stalled = true;
  ::alarm(deadline);
  return static_cast<ssize_t>(size);
}

}  // namespace

void obey_signals_as_process_1() {
  if (::getpid() != 1) return;
  for (const int number : {SIGHUP, SIGINT, SIGQUIT, SIGABRT, SIGPIPE, SIGTERM}) {
    if (std::signal(number, exit_by_signal) == SIG_IGN) std::signal(number, SIG_IGN);
  }
}

void guard_member_exits(void (*clean_up)()) {
  clean_up_hook = clean_up;
  // A broken pipe and the file size limit (ulimit -f) are errors of the write. The flight recorder takes SIGUSR1 later.
  for (const int number : {SIGPIPE, SIGXFSZ, SIGUSR1}) std::signal(number, SIG_IGN);
  for (const int number : {SIGTERM, SIGINT, SIGALRM}) std::signal(number, exit_at_once);
  for (const int number : {SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL}) std::signal(number, on_crash);
  // In glibc, `stderr` is a variable. Replacing it also covers the messages of libraries.
  if (std::FILE* const stream = ::fopencookie(nullptr, "w", {nullptr, write_last_message, nullptr, nullptr})) {
    std::setvbuf(stream, nullptr, _IONBF, 0);
    stderr = stream;
  }
}

void wait_for_log() {
  if (is_log_written_within(is_output_stalled ? stalled_ms : all_lines_ms) || is_output_stalled) return;
  log_backlog.is_overdue = true;
  is_output_stalled = !is_log_written_within(last_lines_ms);
  log_backlog.is_overdue = false;
}

void exit_by_signal(int number) {
  wait_for_log();
  std::signal(number, SIG_DFL);
  // A signal is blocked during its handler.
  sigset_t signals;
  ::sigemptyset(&signals);
  ::sigaddset(&signals, number);
  ::pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
  std::raise(number);
  ::_exit(128 + number);
}

void exit_within(unsigned seconds, int status) {
  deadline_status = status;
  ::alarm(seconds);
}

}  // namespace metastore::server
