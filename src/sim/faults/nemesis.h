// Takes one member down as the plan says and boots it again: by power loss at or between drawn file operations, also
// during a boot, by a clean stop, or by a disk that fails and is repaired. Sometimes a bit has flipped while the member
// was down. After retire() it only makes sure that the member runs.
#ifndef METASTORE_SIM_FAULTS_NEMESIS_H_
#define METASTORE_SIM_FAULTS_NEMESIS_H_

#include <array>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "core/base/prng.h"
#include "core/host/port/loop.h"
#include "sim/cluster/machine.h"
#include "sim/plan/action.h"
#include "sim/plan/plan.h"
#include "sim/world/counts.h"
#include "sim/world/world.h"

namespace metastore::sim {

/// Boots on files that had been damaged while the member was down.
struct DamageCounts {
  std::uint64_t done = 0;
  std::uint64_t accepted = 0;  ///< The member was started in spite of the damage; other oracles check its answers.
  std::uint64_t log_refused = 0;
  std::uint64_t engine_refused = 0;
  std::uint64_t identity_refused = 0;
};

struct NemesisCounts {
  std::array<std::uint64_t, fault_kinds> faults = {};
  std::uint64_t boot_crashes = 0;           ///< Power losses at a file operation that happened during a boot.
  std::uint64_t long_pauses_of_leader = 0;  ///< Pauses of a leader that outlast an election timeout.
  std::uint64_t reconfigured = 0;           ///< Boots with settings that differ from the plan's.
  DamageCounts flips;
  DamageCounts misplaced;
  std::uint64_t unsynced_kills = 0;
  std::uint64_t cuts_after_kills = 0;
};

/// None if the drawn file is empty.
std::optional<Flip> draw_flip(const FilesSim& disk, Prng& prng);

class Nemesis final : private port::Task {
 public:
  Nemesis(const Plan& plan, World& world, Machine& machine, TraceLog& trace, ActionLog& actions, std::uint64_t number);

  /// Applies a fault that another object has decided. If the member goes down by it, it is booted again.
  template <typename Kind>
  void suffer(const Kind& kind) {
    const bool was_down = machine_.is_down();
    decide(kind);
    if (!was_down && machine_.is_down()) schedule(plan_.down_max);
  }
  /// The machine's member may now be started.
  void on_admitted() { schedule(Duration()); }
  /// The member has begun to stage or install a part of a snapshot. Such moments are rare, so a crash soon after is
  /// worth a test.
  void on_image_step();
  /// The member is about to write the mark of a snapshot, and then to install it.
  void on_installing();
  /// The machine went down by itself. It will be booted again.
  void on_down();
  void perform(const Boot& boot);
  void perform(const PowerOff& off);
  void perform(const Kill& kill);
  void perform(const Stop& stop);
  void perform(const BreakDisk& disk);
  void perform(const SwapDisk& swap);
  void perform(const StallDisk& stall);
  void perform(const Pause& pause);
  void perform(const JumpClock& jump);
  /// Stops all faults, except the plan's own crash_operations. A member that is down is booted soon.
  void retire();
  /// Keeps the member out of service from then on, until recover(). Cutting it off is left to the caller.
  void stay_broken(Rest how);
  void recover();
  /// Adds its rows.
  void count(Counts& counts) const;

 private:
  void run() override;
  template <typename Kind>
  void decide(const Kind& kind) {
    if (!is_retired_) actions_.add(world_.now(), kind);
    perform(kind);
  }
  void boot();
  /// Goes on with `boot_`, once the process is ready for it.
  void finish_boot();
  void mend();
  /// A part of a file that differs from what was written.
  struct Damage {
    std::string path;
    std::uint64_t offset = 0;
    std::string before;
    std::string after;
    std::optional<Flip> flip;  ///< Set if only this bit differs.
  };

  Launcher::Booted start(const Boot& boot);
  /// Returns none if there is no such place, or nothing would change.
  std::optional<Damage> flip(const Flip& flip);
  std::optional<Damage> misplace(const Misplaced& misplaced);
  bool is_end_of_log(const std::string& path) const;
  void undo(const Damage& damage);
  std::optional<Misplaced> draw_misplaced();
  JumpClock draw_jump();
  bool has_byte(const std::string& path, std::uint64_t offset) const;
  void strike();
  bool draws_unsynced_kill() { return kills_.chance(plan_.unsynced_kill_percent, 100); }
  void strike_after_boot();
  void on_power_cut() { counts_.cuts_after_kills += std::exchange(was_killed_, false); }
  /// Lets a disk that keeps failing fail again soon.
  void fail_again();
  void interrupt();
  void interrupt_within(Duration longest);
  /// Whether no fault is left to be done.
  bool is_spent() const;
  void schedule(Duration longest);
  void note(std::string_view what);

  const Plan& plan_;
  World& world_;
  Machine& machine_;
  TraceLog& trace_;
  ActionLog& actions_;
  const std::uint64_t number_;
  const std::string name_;
  Prng prng_;
  Prng oddities_;  ///< For misplaced data and other configurations.
  Prng images_;
  Prng kills_{plan_.seed, name_ + " of kills"};
  bool was_killed_ = false;  ///< Before a sync, and the power has stayed on since.
  Calling<&Nemesis::strike_after_boot> cutting_{*this};
  Timer cut_timer_;
  Timer timer_;
  Boot boot_;
  Calling<&Nemesis::finish_boot> started_{*this};
  Calling<&Nemesis::interrupt> interruption_{*this};
  Timer interruption_timer_;
  bool has_stalled_ = false;  ///< Its disk has stalled because of a snapshot.
  std::deque<std::uint64_t> crash_operations_;
  std::uint64_t strikes_ = 0;
  bool is_retired_ = false;
  std::optional<Rest> broken_;
  std::uint64_t failures_left_ = 0;  ///< Failures left for a disk that keeps failing.
  NemesisCounts counts_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_NEMESIS_H_
