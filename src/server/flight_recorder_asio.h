// The flight recorder of a real member: its directory, its thread, and the moments at which the trace is kept. A kept
// trace is a complete copy in a directory named for its cause. A failure never replaces the copy of an earlier one.
// The copies of failures are removed after --trace-retention, because no operator may know of them.
#ifndef METASTORE_SERVER_FLIGHT_RECORDER_ASIO_H_
#define METASTORE_SERVER_FLIGHT_RECORDER_ASIO_H_

#include <boost/asio/signal_set.hpp>
#include <functional>
#include <memory>
#include <string>
#include <thread>

#include "net/loop_asio.h"
#include "net/worker_asio.h"
#include "recorder/recorder.h"
#include "recorder/trace_directory_posix.h"
#include "server/member.h"
#include "storage/files_memory.h"

namespace metastore::server {

/// Must outlive the member's workers. At most one exists.
class FlightRecorder final : private port::Recorder, private port::Task {
 public:
  /// `log` must take lines from any thread.
  FlightRecorder(net::LoopAsio& loop, port::Logger& log) : loop_(loop), log_(log), signals_(loop.context()) {}
  ~FlightRecorder() override {
    worker_.reset();
    loop_.cancel(*this);
  }

  /// Begins to record, before the loop runs. With a size of 0 it removes the ring instead. `data` is null with
  /// --engine=memory. Otherwise `path` may be empty. Without a size, it follows the disk.
  port::StorageStatus start(LocalMember& member, storage::PosixFiles* data, std::string path,
                            std::optional<std::uint64_t> size, Duration retention);
  /// Call it after the loop has stopped.
  void stop(bool has_failed);

 private:
  /// One step of a copy that is made while the member runs.
  struct Step final : port::Job {
    Step(std::function<void()> work_, std::function<void()> next_) : work(std::move(work_)), next(std::move(next_)) {}
    void run() override { work(); }
    void done() override { next(); }
    const std::function<void()> work;
    const std::function<void()> next;
  };
  struct Copy {
    std::string cause;
    recorder::TraceDirectory from;
    std::unique_ptr<recorder::NewDirectory> to;
    int halves_left = 2;
    port::StorageStatus turns = Done{};
    port::StorageStatus records = Done{};
  };

  void begin_turn(std::span<const Input> inputs) override { recorder_->begin_turn(inputs); }
  void end_turn(Effects& effects) override;
  const port::RecorderCounts& counts() const override { return recorder_->counts(); }
  std::uint64_t held_bytes() const override { return recorder_->held_bytes(); }
  /// Looks for expired copies, on the worker.
  void run() override { worker_->submit(expire_); }
  /// Removes the expired copies of failures, and sets `next_look_`.
  void remove_expired();
  void await_signal();
  static void on_fatal_signal(int number);
  void finish(const std::string& cause, bool is_kept);
  /// Begins the next copy in `causes_`, unless one is under way.
  void keep_next();
  void on_copy_begun();
  void on_half_copied();
  void on_copy_ended();
  std::string kept_path(const std::string& cause) const { return files_->full_path("kept-" + cause); }
  /// None if there is nothing to do; the log says why.
  std::optional<Copy> begin_copy(const std::string& cause);
  void end_copy(const Copy& copy);
  void report(std::string_view message, const std::string& cause, const port::StorageStatus& status);

  net::LoopAsio& loop_;
  port::Logger& log_;
  const std::thread::id loop_thread_ = std::this_thread::get_id();
  boost::asio::signal_set signals_;
  LocalMember* member_ = nullptr;  ///< Null unless it is recorded.
  storage::MemoryFiles no_data_;
  port::Worker* engine_worker_ = nullptr;  ///< The recorder's own, if there is no engine.
  std::unique_ptr<storage::PosixFiles> files_;
  std::unique_ptr<recorder::Recorder> recorder_;
  std::unique_ptr<net::WorkerAsio> worker_;
  std::set<std::string> causes_;
  std::string cause_;  ///< Of the copy that is under way, or empty.
  std::optional<Copy> copy_;
  Step begin_{[this] { copy_ = begin_copy(cause_); }, [this] { on_copy_begun(); }};
  Step turns_{[this] { copy_->turns = copy_->from.copy_turns(copy_->to->files()); }, [this] { on_half_copied(); }};
  Step records_{[this] { copy_->records = copy_->from.copy_records(copy_->to->files()); },
                [this] { on_half_copied(); }};
  Step end_{[this] { end_copy(*std::exchange(copy_, std::nullopt)); }, [this] { on_copy_ended(); }};
  Step expire_{[this] { remove_expired(); }, [this] { loop_.run_at(*this, loop_.now() + next_look_); }};
  Duration retention_;
  Duration next_look_;
  bool is_corrupt_ = false;
};

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLIGHT_RECORDER_ASIO_H_
