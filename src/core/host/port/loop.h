// The clock and the scheduler of one loop thread, as the host and the sessions use them. Two implementations: Asio's
// io_context (net/loop_asio) and the simulator's (sim/loop_sim). The caller owns its Tasks, and must cancel a Task
// before destroying it, unless the loop is gone. Scheduling allocates no closures.
#ifndef METASTORE_CORE_HOST_PORT_LOOP_H_
#define METASTORE_CORE_HOST_PORT_LOOP_H_

#include <array>
#include <cstddef>
#include <cstdint>

#include "core/base/time.h"

namespace metastore::port {

class Task {
 public:
  Task() = default;
  Task(const Task&) = delete;
  Task& operator=(const Task&) = delete;
  virtual void run() = 0;

  /// The loop's own data about this task, so that it need not search or allocate. Only loops use it.
  struct Place {
    std::size_t soon = 0;
    std::uint64_t batch = 0;  ///< The last one in which it ran.
    Instant deadline = Instant::never();
  };
  Place place;

 protected:
  ~Task() = default;
};

class Loop {
 public:
  virtual ~Loop() = default;

  /// Monotonic. It may stay equal within one turn.
  virtual Instant now() const = 0;
  virtual WallTime wall_now() const = 0;
  /// 16 unpredictable bytes. A simulation draws them from the seed.
  virtual std::array<std::uint64_t, 2> entropy() = 0;

  /// Runs `task` once and soon, never within this call. A second call before the task ran has no effect.
  virtual void run_soon(Task& task) = 0;
  /// Runs `task` once at or after `at`. A task has one deadline: the latest call wins, and Instant::never() clears it.
  virtual void run_at(Task& task, Instant at) = 0;
  /// Removes `task` from the queue and clears its deadline.
  virtual void cancel(Task& task) = 0;
};

/// One piece of blocking work. `run` is called on a worker thread and must not touch data that the loop uses meanwhile.
/// `done` is called on the loop afterwards.
class Job {
 public:
  virtual void run() = 0;
  virtual void done() = 0;

 protected:
  ~Job() = default;
};

/// A worker thread that runs jobs one after another. In a simulation, jobs are events with a random latency.
class Worker {
 public:
  virtual ~Worker() = default;
  /// `job` must stay alive until its `done`. After the worker is destroyed, neither function is called.
  virtual void submit(Job& job) = 0;
};

}  // namespace metastore::port

#endif  // METASTORE_CORE_HOST_PORT_LOOP_H_
