#include "server/logging/log_posix.h"

#include <pthread.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <condition_variable>
#include <list>
#include <mutex>
#include <string_view>
#include <thread>
#include <utility>

#include "server/logging/log_file_posix.h"
#include "server/logging/log_lines.h"
#include "server/logging/log_queue.h"
#include "server/process/exit_posix.h"

namespace metastore::server {
namespace {

constexpr std::size_t queued_bytes_max = 1 << 20;
/// What is left for a slow reader when the process exits.
constexpr std::size_t last_bytes_max = 8 << 10;

/// `line` has one newline, at its end. Source: systemd's native journal protocol; the priorities are syslog's.
bool send_to_journal(int socket, const std::string& path, LogLevel level, std::string_view line) {
  constexpr std::string_view priorities = "7643";
  const std::string entry = std::string("PRIORITY=") + priorities[static_cast<std::size_t>(level)] +
                            "\nSYSLOG_IDENTIFIER=metastore\nMESSAGE=" + std::string(line);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  return ::sendto(socket, entry.data(), entry.size(), MSG_NOSIGNAL, reinterpret_cast<const sockaddr*>(&address),
                  sizeof address) >= 0;
}

}  // namespace

struct LogPosix::Output {
  ~Output() {
    if (is_journal && descriptor >= 0) ::close(descriptor);
  }

  bool write(const LogPlan& plan, LogLevel level, std::string_view text, WallTime now) {
    if (file) return file->append(text, now);
    if (!is_journal) return write_log_text(descriptor, text);
    // What the journal does not take goes to standard error, as in etcd.
    return send_to_journal(descriptor, plan.journal_socket, level, text) ||
           std::ranges::contains(plan.descriptors, STDERR_FILENO) || write_log_text(STDERR_FILENO, text);
  }

  std::unique_ptr<LogFile> file;
  int descriptor = -1;
  bool is_journal = false;
  std::thread thread;
  // The rest is under the mutex.
  LogQueue queue;
  std::uint64_t unreported = 0;  ///< Dropped lines that no line of this output mentions yet.
  bool is_busy = false;          ///< Lines are queued or being written.
};

/// It lives as long as any of the threads. No thread holds the mutex while it writes.
struct LogPosix::Shared {
  explicit Shared(LogPlan plan_) : plan(std::move(plan_)) {}

  void add(const LogLine& line, WallTime now);
  void write_until_closed(Output& output);
  void count_dropped(Output& output, std::uint64_t lines) {
    output.unreported += lines;
    dropped += lines;
  }

  const LogPlan plan;
  std::list<Output> outputs;
  std::atomic<std::uint64_t> dropped = 0;
  std::mutex mutex;
  std::condition_variable has_work;
  WallTime latest;  ///< The time of the last line. The threads may outlive the clock.
  bool is_closed = false;
};

void LogPosix::Shared::add(const LogLine& line, WallTime now) {
  if (line.level < plan.level) return;
  std::string text;
  append_log_line(text, now, line, plan.format);
  std::unique_lock lock(mutex);
  latest = now;
  for (Output& output : outputs) {
    // A huge line, as with a name that a client has chosen, must not push out the others.
    if (text.size() > queued_bytes_max / 8) {
      count_dropped(output, 1);
      continue;
    }
    output.queue.push(line.level, text);
    count_dropped(output, output.queue.shrink_to(queued_bytes_max));
    if (!std::exchange(output.is_busy, true)) ++log_backlog.busy_outputs;
  }
  lock.unlock();
  has_work.notify_all();
}

void LogPosix::Shared::write_until_closed(Output& output) {
  // A pipe takes up to PIPE_BUF bytes in one piece, so neither an exit nor another writer splits a line.
  const std::size_t batch_bytes =
      output.is_journal ? 0 : std::min<std::size_t>(PIPE_BUF, plan.rotation ? plan.rotation->bytes_max : SIZE_MAX);
  const LogLevel notice_level = std::max(LogLevel::warn, plan.level);
  for (std::unique_lock lock(mutex);;) {
    if (log_backlog.is_overdue) count_dropped(output, output.queue.shrink_to(last_bytes_max));
    if (output.queue.empty() && std::exchange(output.is_busy, false)) --log_backlog.busy_outputs;
    has_work.wait(lock, [&] { return is_closed || output.is_busy; });
    if (is_closed && !output.is_busy) return;
    const LogQueue::Batch batch = output.queue.pop(batch_bytes);
    const std::uint64_t missing = output.unreported;
    const WallTime now = latest;
    lock.unlock();

    std::string notice;
    if (missing > 0)
      append_log_line(notice, now, {notice_level, "dropped log lines", {{"count", missing}}}, plan.format);
    const bool is_reported = missing > 0 && output.write(plan, notice_level, notice, now);
    const bool is_written = output.write(plan, batch.level, batch.text, now);
    const std::string failure = output.file ? output.file->take_failure() : "";
    if (!failure.empty()) add({LogLevel::warn, "failed to rotate the log", {{"error", failure}}}, now);

    lock.lock();
    if (is_reported) output.unreported -= missing;
    if (!is_written) count_dropped(output, batch.lines);
  }
}

LogPosix::LogPosix(const port::Loop& loop, LogPlan plan)
    : loop_(loop), shared_(std::make_shared<Shared>(std::move(plan))) {}

LogPosix::~LogPosix() {
  if (shared_->outputs.empty()) return;
  wait_for_log();
  std::unique_lock lock(shared_->mutex);
  shared_->is_closed = true;
  const bool is_stalled = std::ranges::any_of(shared_->outputs, &Output::is_busy);
  lock.unlock();
  shared_->has_work.notify_all();
  for (Output& output : shared_->outputs) is_stalled ? output.thread.detach() : output.thread.join();
}

Status<std::string> LogPosix::open() {
  const LogPlan& plan = shared_->plan;
  std::list<Output> outputs;
  for (const int descriptor : plan.descriptors) outputs.emplace_back().descriptor = descriptor;
  if (!plan.journal_socket.empty()) {
    outputs.emplace_back().is_journal = true;
    outputs.back().descriptor = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  }
  for (const std::string& path : plan.files) {
    auto file = std::make_unique<LogFile>(path, plan.rotation);
    if (const auto opened = file->open(loop_.wall_now()); !opened) return opened.error() + "; change --log-outputs";
    outputs.emplace_back().file = std::move(file);
  }
  shared_->outputs = std::move(outputs);
  for (Output& output : shared_->outputs) {
    output.thread = std::thread([shared = shared_, &output] { shared->write_until_closed(output); });
    ::pthread_setname_np(output.thread.native_handle(), "log-output");
  }
  return Done{};
}

void LogPosix::log(const std::vector<LogLine>& lines) {
  const WallTime now = loop_.wall_now();
  for (const LogLine& line : lines) shared_->add(line, now);
}

const std::atomic<std::uint64_t>& LogPosix::dropped_lines() const { return shared_->dropped; }

}  // namespace metastore::server
