#include "net/worker_asio.h"

#include <pthread.h>
#include <sched.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <boost/asio/post.hpp>
#include <cerrno>
#include <utility>
#include <vector>

#include "core/base/assert.h"

namespace metastore::net {
namespace {

/// Linux's struct sched_attr, which Debian 12's C library lacks.
struct SchedulingAttributes {
  std::uint32_t size;
  std::uint32_t policy;
  std::uint64_t flags;
  std::int32_t nice;
  std::uint32_t priority;
  std::uint64_t runtime_ns;
  std::uint64_t deadline_ns;
  std::uint64_t period_ns;
};

/// A thread with SCHED_BATCH preempts no other when it wakes. From Linux 6.12 on, a thread that wakes can preempt one
/// with a longer slice; the usual slice is at most 3 ms. If a call is refused, only the latency of requests suffers.
/// Source: sched(7), sched_setattr(2), and kernel/sched/fair.c.
void give_way_to_other_threads() {
  SchedulingAttributes attributes{};
  // A policy that the operator has chosen stays.
  if (::syscall(SYS_sched_getattr, 0, &attributes, sizeof attributes, 0) != 0 || attributes.policy != SCHED_OTHER)
    return;
  attributes.policy = SCHED_BATCH;
  attributes.runtime_ns = 10'000'000;
  ::syscall(SYS_sched_setattr, 0, &attributes, 0);
}

}  // namespace

/// Jobs that have run and whose `done` is still to be called on the loop.
struct WorkerAsio::Returned {
  std::mutex mutex;
  std::vector<port::Job*> jobs;  ///< Under the mutex.
  bool open = true;              ///< False once the worker is destroyed. Used by the loop's thread only.

  void deliver() {
    std::vector<port::Job*> ready;
    {
      const std::lock_guard lock(mutex);
      ready.swap(jobs);
    }
    for (port::Job* job : ready) {
      if (open) job->done();
    }
  }
};

WorkerAsio::WorkerAsio(LoopAsio& loop, const char* name, Kind kind)
    : loop_(loop), returned_(std::make_shared<Returned>()) {
  ASSERT(::sem_init(&wanted_, 0, 0) == 0);
  thread_ = std::thread([this, name, kind] { work(name, kind); });
}

WorkerAsio::~WorkerAsio() {
  returned_->open = false;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  ASSERT(::sem_post(&wanted_) == 0);
  thread_.join();
  ::sem_destroy(&wanted_);
}

void WorkerAsio::submit(port::Job& job) {
  {
    const std::lock_guard lock(mutex_);
    jobs_.push_back(&job);
  }
  ASSERT(::sem_post(&wanted_) == 0);
}

void WorkerAsio::work(const char* name, Kind kind) {
  ::pthread_setname_np(::pthread_self(), name);
  if (kind == Kind::bulk) give_way_to_other_threads();
  for (;;) {
    port::Job* job = nullptr;
    while (::sem_wait(&wanted_) != 0) ASSERT(errno == EINTR);
    {
      const std::lock_guard lock(mutex_);
      if (stopping_) return;
      job = jobs_.front();
      jobs_.pop_front();
    }
    job->run();
    bool first = false;
    {
      const std::lock_guard lock(returned_->mutex);
      first = returned_->jobs.empty();
      returned_->jobs.push_back(job);
    }
    if (!first) continue;
    boost::asio::post(loop_.context(),
                      [&loop = loop_, returned = returned_] { loop.run_turn([&] { returned->deliver(); }); });
  }
}

}  // namespace metastore::net
