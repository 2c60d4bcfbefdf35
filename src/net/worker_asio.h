// A real worker thread (decisions: One loop thread). Jobs go in through one queue, and their completions return to the
// loop through another one. Nothing else is shared. The destructor waits for the running job, whose `done` is not
// called, and drops the queued ones. Destroy a worker on the loop's thread, before its jobs and before the loop.
#ifndef METASTORE_NET_WORKER_ASIO_H_
#define METASTORE_NET_WORKER_ASIO_H_

#include <semaphore.h>

#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <thread>

#include "core/host/port/loop.h"
#include "net/loop_asio.h"

namespace metastore::net {

class WorkerAsio final : public port::Worker {
 public:
  /// A bulk worker gets the same share of the CPU, but lets other threads go first when they wake.
  enum class Kind : std::uint8_t { urgent, bulk };

  /// `name` is a literal of at most 15 characters. `top -H` and `perf` show it.
  WorkerAsio(LoopAsio& loop, const char* name, Kind kind = Kind::urgent);
  ~WorkerAsio() override;
  WorkerAsio(const WorkerAsio&) = delete;
  WorkerAsio& operator=(const WorkerAsio&) = delete;

  void submit(port::Job& job) override;

 private:
  struct Returned;

  void work(const char* name, Kind kind);

  LoopAsio& loop_;
  std::shared_ptr<Returned> returned_;  ///< Shared with handlers that may run after the worker's end.
  std::mutex mutex_;
  /// A condition variable costs one more system call for each job, and std::counting_semaphore spins before it sleeps.
  sem_t wanted_{};
  std::deque<port::Job*> jobs_;  ///< Under mutex_.
  bool stopping_ = false;        ///< Under mutex_.
  std::thread thread_;
};

}  // namespace metastore::net

#endif  // METASTORE_NET_WORKER_ASIO_H_
