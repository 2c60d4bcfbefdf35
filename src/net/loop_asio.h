// The loop of a real member: Asio's io_context on one thread, the system's clocks and its entropy.
// run_soon() collects tasks into one batch, which runs after all ready sockets were read. So everything that arrived in
// this turn is in the host's inbox before the host steps. A task that another task schedules joins the batch, but no
// task runs twice in it. All functions are called on the loop's thread; other threads only post handlers to context()
// (worker_asio, io_threads_asio).
#ifndef METASTORE_NET_LOOP_ASIO_H_
#define METASTORE_NET_LOOP_ASIO_H_

#include <array>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "core/host/port/loop.h"
#include "net/poller_asio.h"
#include "net/socket_budget.h"

namespace metastore::net {

class IoThreads;

class LoopAsio final : public port::Loop {
 public:
  LoopAsio();

  /// Runs handlers until stop().
  void run();
  /// Call it from a handler: run() returns after that handler.
  void stop();

  Instant now() const override;
  WallTime wall_now() const override;
  std::array<std::uint64_t, 2> entropy() override;
  void run_soon(port::Task& task) override;
  void run_at(port::Task& task, Instant at) override;
  void cancel(port::Task& task) override;

  /// For a handler: calls `deliver`, and then runs the tasks that it has scheduled. A batch that is posted to Asio
  /// costs one more epoll_wait.
  template <typename Deliver>
  void run_turn(Deliver deliver) {
    const bool is_posted = std::exchange(is_batch_due_, true);
    deliver();
    if (!is_posted) run_batch();
  }

  boost::asio::io_context& context() { return context_; }
  Poller& poller() { return poller_; }
  SocketBudget& sockets() { return sockets_; }
  /// Null if the loop sends everything itself.
  IoThreads* io_threads() { return io_threads_; }
  void set_io_threads(IoThreads* threads) { io_threads_ = threads; }
  /// All connections read into this buffer, one after the other. It is large enough for the requests that arrive in one
  /// turn, so that they share one sync, and no larger than what one turn should step.
  std::span<char> read_buffer() { return read_buffer_; }

 private:
  void post_batch();
  void run_batch();
  void clear_deadline(port::Task& task);
  void arm();
  void on_timer();

  SocketBudget sockets_;
  IoThreads* io_threads_ = nullptr;
  boost::asio::io_context context_{1};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_;
  Poller poller_{*this};
  boost::asio::steady_timer timer_;
  std::vector<port::Task*> soon_;  ///< In order; a canceled task leaves a null. Task::Place::soon is its index + 1.
  std::uint64_t batches_ = 0;
  bool is_batch_due_ = false;  ///< It is posted, runs, or follows in run_turn().
  std::set<std::pair<Instant, port::Task*>> deadlines_;
  std::array<char, 64 * 1024> read_buffer_;
  Instant armed_at_ = Instant::never();  ///< When the timer fires; it may be earlier than the first deadline.
};

/// Makes LoopAsio::run() return.
class StopLoop final : public port::Task {
 public:
  explicit StopLoop(LoopAsio& loop) : loop_(loop) {}
  void run() override { loop_.stop(); }

 private:
  LoopAsio& loop_;
};

}  // namespace metastore::net

#endif  // METASTORE_NET_LOOP_ASIO_H_
