// One member's loop thread and worker threads in virtual time. A crash destroys these objects, and their pending work
// is never done. While the process is paused they do nothing. Work that becomes due meanwhile is done in its order
// after the pause; the clocks do not stop. The monotonic clock starts at a drawn value at each boot, as after a reboot
// of the machine, and has its own drawn speed. The wall clock can be set forward and back.
#ifndef METASTORE_SIM_WORLD_LOOP_SIM_H_
#define METASTORE_SIM_WORLD_LOOP_SIM_H_

#include <deque>
#include <map>
#include <vector>

#include "core/base/prng.h"
#include "core/host/port/loop.h"
#include "sim/world/calling.h"
#include "sim/world/world.h"

namespace metastore::sim {

class LoopSim final : public port::Loop {
 public:
  /// The clock is up to `pace_ppm_max` millionths faster or slower than that of the world.
  LoopSim(World& world, Prng prng, std::uint32_t pace_ppm_max = 0);
  LoopSim(const LoopSim&) = delete;
  LoopSim& operator=(const LoopSim&) = delete;

  Instant now() const override { return origin_ + paced(world_.now() - begin_); }
  WallTime wall_now() const override;
  /// What a wall clock that never jumps shows.
  static WallTime wall_time_at(Instant world_time);
  std::array<std::uint64_t, 2> entropy() override { return {prng_.next(), prng_.next()}; }
  void run_soon(port::Task& task) override;
  void run_at(port::Task& task, Instant at) override;
  void cancel(port::Task& task) override;

  /// Without a lag, a task that is due at once runs before any later input, as in a batch of the real loop. With one,
  /// half of those tasks wait for up to this time, and inputs come between them, as between two batches.
  void lag_by(Duration most) { lag_max_ = most; }
  void pause() { is_paused_ = true; }
  void resume();
  /// Requires: no task was scheduled.
  void start_at(Instant origin) { origin_ = origin; }
  /// Moves the wall clock forward, or back if `by` is negative.
  void jump(Duration by) { jumped_ = jumped_ + by; }

 private:
  /// A pending run of a task, at the world's time.
  struct Appointment final : port::Task {
    Appointment(LoopSim& owner, port::Task& owed) : loop(owner), task(owed) {}
    void run() override;
    LoopSim& loop;
    port::Task& task;
    Timer timer;
  };
  struct Appointments {
    Appointments(LoopSim& loop, port::Task& task) : turn(loop, task), deadline(loop, task) {}
    Appointment turn;
    Appointment deadline;
  };

  Appointments& of(port::Task& task) { return tasks_.try_emplace(&task, *this, task).first->second; }
  void forget(Appointment& appointment);

  Instant soon();
  Duration paced(Duration elapsed) const;
  Instant in_world(Instant at) const;

  World& world_;
  Prng prng_;
  const Instant begin_;
  Instant origin_;
  std::int64_t pace_ppm_ = 0;
  /// Only looked up by address. The order of addresses never influences a run.
  std::map<port::Task*, Appointments> tasks_;
  Duration jumped_;
  Duration lag_max_;
  bool is_paused_ = false;
  std::vector<Appointment*> held_;  ///< What became due during a pause, in that order.
};

/// How long a worker thread takes for a job, and how long until the loop learns that it is done.
struct WorkerLatency {
  Duration work_min;
  Duration work_max;
  Duration report_max;
  /// A stall: `stall_chance` of 1,000 jobs take `stall` longer.
  std::uint32_t stall_chance = 0;
  Duration stall;
};

class WorkerSim final : public port::Worker {
 public:
  WorkerSim(World& world, Prng prng, const WorkerLatency& latency);
  WorkerSim(const WorkerSim&) = delete;
  WorkerSim& operator=(const WorkerSim&) = delete;

  void submit(port::Job& job) override;
  /// The next job takes this much longer.
  void stall_next(Duration stall) { next_stall_ = stall; }
  /// Returns when the job under way ends.
  Instant end_stalls() {
    latency_.stall_chance = 0;
    next_stall_ = Duration();
    return busy_until_;
  }
  std::uint64_t stalls() const { return stalls_; }
  /// Whether the loop has learned the end of all jobs.
  bool is_idle() const { return waiting_.empty() && worked_.empty(); }
  /// The last moment so far at which it was not idle.
  Instant busy_at() const { return is_idle() ? last_report_ : world_.now(); }
  /// Pauses the thread after the call that it is executing, until resume().
  void pause() { is_paused_ = true; }
  void resume();

 private:
  void begin_work();
  /// The job at the front of waiting_ has taken its time and is now run.
  void finish_work();
  /// Tells the loop that the job at the front of worked_ is done.
  void report();

  World& world_;
  Prng prng_;
  WorkerLatency latency_;
  Calling<&WorkerSim::finish_work> working_{*this};
  Calling<&WorkerSim::report> reporting_{*this};
  Timer work_;
  std::deque<port::Job*> waiting_;
  struct Worked {
    port::Job* job;
    Timer timer;
  };
  std::deque<Worked> worked_;
  Instant last_report_ = Instant::from_nanoseconds(0);
  Duration next_stall_;
  Instant busy_until_;
  bool is_paused_ = false;
  bool is_work_held_ = false;  ///< The current job became due during a pause.
  std::size_t reports_held_ = 0;
  std::uint64_t stalls_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_WORLD_LOOP_SIM_H_
