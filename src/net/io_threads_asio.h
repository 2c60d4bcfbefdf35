// The threads that encrypt and send large writes (decisions: I/O threads). A wake-up costs about as much as a write. So
// the loop hands over the jobs of a turn together, a further thread wakes only for a backlog, and finished jobs return
// in batches. Jobs must never block. All public functions are called on the loop's thread.
#ifndef METASTORE_NET_IO_THREADS_ASIO_H_
#define METASTORE_NET_IO_THREADS_ASIO_H_

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <queue>
#include <thread>
#include <vector>

#include "core/host/port/loop.h"
#include "net/loop_asio.h"

namespace metastore::net {

/// The default of --io-threads. Two cores get none, because the loop and the log's thread need them.
std::size_t io_threads_for(std::size_t cores);

class IoThreads final : private port::Task {
 public:
  struct Thresholds {
    std::size_t write_bytes;   ///< A smaller write is not worth a job.
    std::size_t turn_bytes;    ///< The loop runs the jobs of a smaller turn itself.
    std::size_t thread_bytes;  ///< The backlog that is worth a further thread, or an early return of finished jobs.
  };
  static const Thresholds usual;

  /// The connections of `loop` use these threads from now on. With a count of 0, nothing changes.
  IoThreads(LoopAsio& loop, std::size_t count, const Thresholds& thresholds = usual);
  /// Finishes all jobs. Requires: the connections are destroyed.
  ~IoThreads();

  std::size_t count() const { return threads_.size(); }
  bool wants(std::size_t bytes) const { return bytes >= thresholds_.write_bytes; }
  /// Urgent jobs start first. The others share the threads by their bytes, so a short job overtakes long ones.
  /// `job` must stay alive until its `done`.
  void submit(port::Job& job, std::size_t bytes, bool is_urgent);
  /// Calls `done` of the jobs that have run. Without this call, that happens a little later.
  void collect();

 private:
  struct Entry {
    port::Job* job;
    std::size_t bytes;
    bool is_urgent;
    std::uint64_t due = 0;  ///< In terms of `share_bytes_`.
    bool operator<(const Entry& other) const { return is_urgent != other.is_urgent ? !is_urgent : due > other.due; }
  };

  /// Hands over the jobs of this turn.
  void run() override;
  void work(std::size_t number);
  /// Unlocks, and wakes one more thread if the backlog needs it.
  void unlock_and_wake(std::unique_lock<std::mutex>& lock);

  LoopAsio& loop_;
  const Thresholds thresholds_;
  std::vector<Entry> turn_;
  std::size_t turn_bytes_ = 0;
  /// Cleared by the destructor, for handlers that run after it.
  const std::shared_ptr<bool> is_open_ = std::make_shared<bool>(true);
  std::vector<std::thread> threads_;

  std::mutex mutex_;  ///< Guards the fields below.
  std::condition_variable woken_;
  std::priority_queue<Entry> queue_;
  /// What a job that has always waited would have sent, if all waiting jobs advanced equally (fair queuing).
  std::uint64_t share_bytes_ = 0;
  std::size_t backlog_bytes_ = 0;  ///< Of waiting and running jobs.
  std::size_t asleep_;             ///< Threads for which no wake-up is under way.
  std::size_t wake_ups_ = 0;
  std::vector<port::Job*> finished_;
  std::size_t finished_bytes_ = 0;
  bool is_loop_told_ = false;
  bool is_stopping_ = false;
};

}  // namespace metastore::net

#endif  // METASTORE_NET_IO_THREADS_ASIO_H_
