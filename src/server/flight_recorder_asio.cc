#include "server/flight_recorder_asio.h"

#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <boost/asio/post.hpp>
#include <chrono>
#include <csignal>
#include <filesystem>

#include "server/process/exit_posix.h"

namespace metastore::server {
namespace {

constexpr const char* recorder_thread = "recorder";
/// How long a crashed thread waits for the loop to begin the copy. That thread may hold a lock that the loop needs.
constexpr unsigned loop_patience_seconds = 10;

FlightRecorder* running_recorder = nullptr;

/// Tells peers and clients at once that this member is gone, since the copy takes a while.
void break_connections() {
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd", error)) {
    const int descriptor = std::stoi(entry.path().filename());
    int type = 0;
    socklen_t size = sizeof type;
    const bool is_socket =
        descriptor > STDERR_FILENO && ::getsockopt(descriptor, SOL_SOCKET, SO_TYPE, &type, &size) == 0;
    if (is_socket && type == SOCK_STREAM) ::shutdown(descriptor, SHUT_RDWR);
  }
}

/// The ring, the log and the engine may be on different file systems. The smallest one decides.
port::StorageResult<std::uint64_t> default_size(const storage::PosixFiles& ring, const storage::PosixFiles* data) {
  std::vector<std::string> paths = {ring.full_path("")};
  if (data != nullptr)
    paths.insert(paths.end(), {data->full_path(storage::wal_directory), data->full_path(storage::engine_directory)});
  std::uint64_t disk_bytes = UINT64_MAX;
  for (const std::string& path : paths) {
    std::error_code error;
    disk_bytes = std::min<std::uint64_t>(disk_bytes, std::filesystem::space(path, error).capacity);
    if (error) return port::StorageError{"cannot measure the disk of " + path + ": " + error.message()};
  }
  return recorder::default_ring_bytes(disk_bytes);
}

}  // namespace

port::StorageStatus FlightRecorder::start(LocalMember& member, storage::PosixFiles* directory, std::string path,
                                          std::optional<std::uint64_t> size, Duration retention) {
  port::Files& data = directory != nullptr ? *directory : static_cast<port::Files&>(no_data_);
  if (path.empty()) path = directory->full_path(storage::default_trace_directory);
  std::error_code error;
  // Links may be left even if the ring is gone.
  if (size == 0U && !std::filesystem::exists(path, error)) return recorder::Ring(data, data, 0).open({});
  files_ = TRY(storage::PosixFiles::open_exclusively(std::filesystem::absolute(path, error)));
  for (const auto& entry : std::filesystem::directory_iterator(path, error)) {
    const std::string name = entry.path().filename();
    const bool is_interrupted_copy = name.starts_with("kept-") && name.contains(".partial-");
    if (is_interrupted_copy) std::filesystem::remove_all(entry, error);
    if (error) return port::StorageError{"cannot remove " + entry.path().string() + ": " + error.message()};
  }
  worker_ = std::make_unique<net::WorkerAsio>(loop_, recorder_thread);
  retention_ = std::min(retention, Duration::max());
  // The first look is not left to the worker, because a member may fail at once, and keep a new copy.
  if (retention > Duration()) {
    expire_.run();
    expire_.done();
  }
  if (size == 0U) return recorder::Ring(*files_, data, 0).open({});
  const std::uint64_t bytes_max = TRY(size ? *size : default_size(*files_, directory));
  TRY(recorder::write_sources(*files_, directory));
  engine_worker_ = directory != nullptr ? &member.checkpointer()->jobs().worker : worker_.get();
  recorder_ = std::make_unique<recorder::Recorder>(
      member.replica(), bytes_max, retention,
      recorder::RecorderPorts{loop_, *files_, data, *worker_, member.checkpointer(), log_});
  TRY(recorder_->start());
  member_ = &member;
  member.record_with(*this);
  is_corrupt_ = member.replica().applier().alarms().is_raised(kv::AlarmType::corrupt);
  running_recorder = this;
  crash_hook = on_fatal_signal;
  signals_.add(SIGUSR1);
  await_signal();
  log_.log({{LogLevel::info, "the flight recorder is on", {{"trace-dir", path}, {"trace-size", bytes_max}}}});
  return Done{};
}

void FlightRecorder::end_turn(Effects& effects) {
  recorder_->end_turn(effects);
  // Every change of the alarms is logged.
  if (effects.log_lines.empty()) return;
  const bool was_corrupt =
      std::exchange(is_corrupt_, member_->replica().applier().alarms().is_raised(kv::AlarmType::corrupt));
  if (!is_corrupt_ || was_corrupt) return;
  causes_.insert("corrupt");
  keep_next();
}

void FlightRecorder::remove_expired() {
  namespace fs = std::filesystem;
  // A new copy may appear, or the clock may be set.
  next_look_ = retention_ / recorder::ring_files;
  for (const char* const cause : {"assertion", "crash", "error", "corrupt"}) {
    const std::string path = kept_path(cause);
    std::error_code error;
    const fs::file_time_type kept_at = fs::last_write_time(path, error);
    if (error) continue;
    const std::chrono::nanoseconds age = fs::file_time_type::clock::now() - kept_at;
    if (const Duration left = retention_ - Duration::nanoseconds(age.count()); left > Duration()) {
      next_look_ = std::min(next_look_, left);
      continue;
    }
    // If the removal is interrupted, the next start completes it.
    const std::string partial = path + ".partial-expired";
    fs::rename(path, partial, error);
    if (!error) fs::remove_all(partial, error);
    LogLine line{error ? LogLevel::warn : LogLevel::info,
                 error ? "failed to remove a kept trace" : "removed a kept trace",
                 {{"reason", "--trace-retention has passed"}, {"path", path}}};
    if (error) line.fields.push_back({"error", error.message()});
    log_.log({line});
  }
}

void FlightRecorder::await_signal() {
  signals_.async_wait([this](const boost::system::error_code& error, int) {
    if (error) return;
    causes_.insert("signal");
    keep_next();
    await_signal();
  });
}

void FlightRecorder::on_fatal_signal(int number) {
  // None of this is safe in a signal handler. An assertion raises the signal between two statements, so it works there.
  // After a crash it is an attempt, which the exit's deadline or a second crash ends.
  const auto keep_and_end = [number] {
    exit_within(failing_seconds_max, 128 + number);
    running_recorder->finish(number == SIGABRT ? "assertion" : "crash", true);
    exit_by_signal(number);
  };
  if (std::this_thread::get_id() == running_recorder->loop_thread_) return keep_and_end();
  // Keeping the trace waits for the recorder's thread, so it is impossible after a crash of that thread.
  std::array<char, 16> thread{};
  ::pthread_getname_np(::pthread_self(), thread.data(), thread.size());
  if (std::string_view(thread.data()) == recorder_thread) return;
  exit_within(loop_patience_seconds, 128 + number);
  boost::asio::post(running_recorder->loop_.context(), keep_and_end);
  for (;;) ::pause();
}

void FlightRecorder::stop(bool has_failed) {
  if (member_ == nullptr) return;
  crash_hook = nullptr;
  finish(has_failed ? "error" : "stop", has_failed);
}

void FlightRecorder::finish(const std::string& cause, bool is_kept) {
  if (is_kept) break_connections();
  worker_.reset();
  recorder_->finish(cause, cause == "assertion");
  std::optional<Copy> copy = is_kept ? begin_copy(cause) : std::nullopt;
  if (!copy) return;
  copy->turns = copy->from.copy_turns(copy->to->files());
  if (copy->turns) copy->records = copy->from.copy_records(copy->to->files());
  end_copy(*copy);
}

void FlightRecorder::keep_next() {
  if (!cause_.empty() || causes_.empty()) return;
  cause_ = causes_.extract(causes_.begin()).value();
  worker_->submit(begin_);
}

void FlightRecorder::on_copy_begun() {
  if (!copy_) return on_copy_ended();
  recorder_->flush(cause_);
  // On these workers, the ring and the engine stand still.
  worker_->submit(turns_);
  engine_worker_->submit(records_);
}

void FlightRecorder::on_half_copied() {
  if (--copy_->halves_left == 0) worker_->submit(end_);
}

void FlightRecorder::on_copy_ended() {
  cause_.clear();
  keep_next();
}

std::optional<FlightRecorder::Copy> FlightRecorder::begin_copy(const std::string& cause) {
  if (cause != "signal" && files_->exists(kept_path(cause))) {
    report("the trace of an earlier failure is kept", cause, Done{});
    return std::nullopt;
  }
  using User = recorder::TraceDirectory::User;
  auto from = recorder::TraceDirectory::open(
      files_->full_path(""), cause == "error" || cause == "crash" ? User::failing_member : User::member);
  auto to = recorder::NewDirectory::create(kept_path(cause));
  if (from && to) {
    // The copy of an earlier signal makes room. If it stays, complete() reports that.
    std::error_code error;
    std::filesystem::remove_all(kept_path(cause), error);
    return Copy{cause, std::move(from).value(), std::move(to).value()};
  }
  report("failed to keep the trace", cause, from ? to.error() : from.error());
  return std::nullopt;
}

void FlightRecorder::end_copy(const Copy& copy) {
  port::StorageStatus status = copy.turns ? copy.records : copy.turns;
  if (status) status = copy.to->complete();
  report(status ? "kept the trace" : "failed to keep the trace", copy.cause, status);
}

void FlightRecorder::report(std::string_view message, const std::string& cause, const port::StorageStatus& status) {
  const std::string path = status ? kept_path(cause) : files_->full_path("");
  LogLine line{status && cause == "signal" ? LogLevel::info : LogLevel::error,
               message,
               {{"cause", cause}, {"path", path}, {"replay", "metastore-sim replay " + path}}};
  if (!status) line.fields.push_back({"error", status.error().message()});
  log_.log({line});
}

}  // namespace metastore::server
