#include "net/io_threads_asio.h"

#include <pthread.h>

#include <algorithm>
#include <boost/asio/post.hpp>
#include <string>
#include <utility>

namespace metastore::net {

std::size_t io_threads_for(std::size_t cores) { return cores <= 2 ? 0 : std::min<std::size_t>(cores / 2, 8); }

const IoThreads::Thresholds IoThreads::usual = {.write_bytes = 4'096, .turn_bytes = 16'384, .thread_bytes = 262'144};

IoThreads::IoThreads(LoopAsio& loop, std::size_t count, const Thresholds& thresholds)
    : loop_(loop), thresholds_(thresholds), asleep_(count) {
  for (std::size_t number = 0; number < count; ++number) threads_.emplace_back([this, number] { work(number); });
  if (count > 0) loop_.set_io_threads(this);
}

IoThreads::~IoThreads() {
  loop_.set_io_threads(nullptr);
  loop_.cancel(*this);
  *is_open_ = false;
  run();
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  woken_.notify_all();
  for (std::thread& thread : threads_) thread.join();
  collect();
}

void IoThreads::submit(port::Job& job, std::size_t bytes, bool is_urgent) {
  turn_.push_back({&job, bytes, is_urgent});
  turn_bytes_ += bytes;
  loop_.run_soon(*this);
}

void IoThreads::run() {
  if (std::exchange(turn_bytes_, 0) < thresholds_.turn_bytes) {
    for (const Entry& entry : std::exchange(turn_, {})) {
      entry.job->run();
      entry.job->done();
    }
    return;
  }
  std::unique_lock lock(mutex_);
  for (Entry& entry : turn_) {
    entry.due = share_bytes_ + entry.bytes;
    backlog_bytes_ += entry.bytes;
    queue_.push(entry);
  }
  turn_.clear();
  unlock_and_wake(lock);
}

void IoThreads::unlock_and_wake(std::unique_lock<std::mutex>& lock) {
  const bool wakes = !queue_.empty() && asleep_ > 0 && wake_ups_ == 0 &&
                     backlog_bytes_ >= (count() - asleep_) * thresholds_.thread_bytes;
  if (wakes) {
    --asleep_;
    ++wake_ups_;
  }
  lock.unlock();
  if (wakes) woken_.notify_one();
}

void IoThreads::work(std::size_t number) {
  ::pthread_setname_np(::pthread_self(), ("io-" + std::to_string(number)).c_str());
  for (std::unique_lock lock(mutex_);; ++asleep_) {
    woken_.wait(lock, [this] { return wake_ups_ > 0 || is_stopping_; });
    if (wake_ups_ == 0) return;
    --wake_ups_;
    while (!queue_.empty()) {
      const Entry entry = queue_.top();
      share_bytes_ += entry.bytes / queue_.size() + 1;
      queue_.pop();
      unlock_and_wake(lock);
      entry.job->run();
      lock.lock();
      backlog_bytes_ -= entry.bytes;
      finished_.push_back(entry.job);
      finished_bytes_ += entry.bytes;
      // A finished job waits only for short ones, because its connection cannot continue meanwhile.
      const bool can_wait = !queue_.empty() && finished_bytes_ + queue_.top().bytes < thresholds_.thread_bytes;
      if (can_wait || std::exchange(is_loop_told_, true)) continue;
      lock.unlock();
      boost::asio::post(loop_.context(), [this, is_open = is_open_] {
        if (*is_open) collect();
      });
      lock.lock();
    }
  }
}

void IoThreads::collect() {
  std::vector<port::Job*> jobs;
  {
    const std::lock_guard lock(mutex_);
    jobs.swap(finished_);
    finished_bytes_ = 0;
    is_loop_told_ = false;
  }
  for (port::Job* job : jobs) job->done();
}

}  // namespace metastore::net
