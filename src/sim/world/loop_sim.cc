#include "sim/world/loop_sim.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"

namespace metastore::sim {
namespace {

constexpr std::int64_t million = 1'000'000;

}  // namespace

LoopSim::LoopSim(World& world, Prng prng, std::uint32_t pace_ppm_max)
    : world_(world), prng_(prng), begin_(world.now()) {
  // As if the machine had been running for up to 100 days.
  origin_ = Instant() + prng_.between(Duration::seconds(1), Duration::seconds(8'640'000));
  const std::int64_t most = pace_ppm_max;
  if (most > 0) pace_ppm_ = prng_.between(-most, most);
}

void LoopSim::Appointment::run() {
  if (loop.is_paused_) return loop.held_.push_back(this);
  // The task may cancel itself, which destroys this object.
  task.run();
}

void LoopSim::resume() {
  is_paused_ = false;
  for (Appointment* const due : std::exchange(held_, {})) {
    if (!due->timer.is_pending()) due->timer = world_.at(world_.now(), *due);
  }
}

Duration LoopSim::paced(Duration elapsed) const {
  const std::int64_t whole = elapsed.nanoseconds() / million;
  const std::int64_t rest = elapsed.nanoseconds() % million;
  return elapsed + Duration::nanoseconds(whole * pace_ppm_ + rest * pace_ppm_ / million);
}

Instant LoopSim::in_world(Instant at) const {
  const Duration wanted = at - origin_;
  if (wanted <= Duration()) return world_.now();
  const std::int64_t pace = million + pace_ppm_;
  Duration elapsed =
      Duration::nanoseconds(wanted.nanoseconds() / pace * million + wanted.nanoseconds() % pace * million / pace);
  // Never early, in spite of rounding.
  while (paced(elapsed) < wanted) elapsed = elapsed + Duration::nanoseconds(1);
  return begin_ + elapsed;
}

WallTime LoopSim::wall_time_at(Instant world_time) {
  constexpr std::int64_t beginning_of_2026 = 1'767'225'600'000'000'000;
  return {beginning_of_2026 + world_time.nanoseconds()};
}

WallTime LoopSim::wall_now() const { return wall_time_at(world_.now() + jumped_); }

Instant LoopSim::soon() {
  const bool lags = lag_max_ > Duration() && prng_.chance(1, 2);
  return world_.now() + (lags ? prng_.between(Duration(), lag_max_) : Duration());
}

void LoopSim::run_soon(port::Task& task) {
  Appointment& turn = of(task).turn;
  if (!turn.timer.is_pending()) turn.timer = world_.at(soon(), turn);
}

void LoopSim::run_at(port::Task& task, Instant at) {
  Appointment& deadline = of(task).deadline;
  forget(deadline);
  if (at != Instant::never()) deadline.timer = world_.at(at <= now() ? soon() : in_world(at), deadline);
}

void LoopSim::forget(Appointment& appointment) {
  appointment.timer.cancel();
  if (!held_.empty()) std::erase(held_, &appointment);
}

void LoopSim::cancel(port::Task& task) {
  const auto found = tasks_.find(&task);
  if (found == tasks_.end()) return;
  forget(found->second.turn);
  forget(found->second.deadline);
  tasks_.erase(found);
}

WorkerSim::WorkerSim(World& world, Prng prng, const WorkerLatency& latency)
    : world_(world), prng_(prng), latency_(latency) {}

void WorkerSim::submit(port::Job& job) {
  waiting_.push_back(&job);
  if (waiting_.size() == 1) begin_work();
}

void WorkerSim::begin_work() {
  Duration work = prng_.between(latency_.work_min, latency_.work_max) + std::exchange(next_stall_, Duration());
  if (prng_.chance(latency_.stall_chance, 1000)) {
    work = work + latency_.stall;
    ++stalls_;
  }
  busy_until_ = world_.now() + work;
  work_ = world_.after(work, working_);
}

void WorkerSim::resume() {
  is_paused_ = false;
  if (std::exchange(is_work_held_, false)) work_ = world_.at(world_.now(), working_);
  for (std::size_t i = 0; i < reports_held_; ++i) worked_[i].timer = world_.at(world_.now(), reporting_);
  reports_held_ = 0;
}

void WorkerSim::finish_work() {
  if (is_paused_) {
    is_work_held_ = true;
    return;
  }
  port::Job* const job = waiting_.front();
  waiting_.pop_front();
  job->run();
  // Reports arrive in the order of the work.
  last_report_ = std::max(last_report_, world_.now() + prng_.between(Duration(), latency_.report_max));
  worked_.emplace_back().job = job;
  worked_.back().timer = world_.at(last_report_, reporting_);
  if (!waiting_.empty()) begin_work();
}

void WorkerSim::report() {
  if (is_paused_) {
    ++reports_held_;
    return;
  }
  port::Job* const job = worked_.front().job;
  worked_.pop_front();
  job->done();
}

}  // namespace metastore::sim
