#include "sim/faults/nemesis.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <vector>

#include "core/base/assert.h"

namespace metastore::sim {
namespace {

/// How often to boot on a disk that is never repaired. Few times, because each boot processes the whole log.
constexpr std::uint64_t failures_max = 6;
/// How many configurations besides the plan's there are.
constexpr std::uint64_t configurations = 1'000;
/// About as many file operations as a boot takes.
constexpr std::uint64_t boot_operations = 64;
/// Longer than any run.
constexpr Duration for_good = Duration::seconds(30 * 24 * 3600);

/// Segments that are only prepared do not count.
bool is_segment(std::string_view path) { return path.starts_with("member/wal/") && path.ends_with(".wal"); }

bool is_of_engine(std::string_view path) { return path.starts_with("member/db/"); }

/// A revert and a conversion keep the former files under such names.
bool is_kept_aside(std::string_view path) { return path.contains(".metastore-") || path.contains(".etcd-"); }

bool has_sector_ending_in_zeros(std::string_view piece) {
  for (std::size_t end = sector_bytes; end <= piece.size(); end += sector_bytes) {
    if (piece[end - 1] == '\0') return true;
  }
  return piece.size() % sector_bytes != 0 && piece.back() == '\0';
}

}  // namespace

Nemesis::Nemesis(const Plan& plan, World& world, Machine& machine, TraceLog& trace, ActionLog& actions,
                 std::uint64_t number)
    : plan_(plan),
      world_(world),
      machine_(machine),
      trace_(trace),
      actions_(actions),
      number_(number),
      name_(numbered("nemesis", number)),
      prng_(plan.seed, name_),
      oddities_(plan.seed, name_ + " oddities"),
      images_(plan.seed, name_ + " of images"),
      crash_operations_(plan.crash_operations.begin(), plan.crash_operations.end()) {
  schedule(Duration());
}

void Nemesis::on_down() {
  if (machine_.files().has_broken()) {
    mend();
    if (broken_ == Rest::disk && --failures_left_ == 0) broken_ = Rest::down;
    return schedule(plan_.down_max);
  }
  if (machine_.files().is_killed()) {
    ++counts_.unsynced_kills;
    was_killed_ = true;
    note("the member is killed before a sync");
    return schedule(plan_.down_max);
  }
  if (!machine_.files().powered()) on_power_cut();
  if (!machine_.files().powered()) ++counts_.faults[static_cast<std::size_t>(Fault::power_at_operation)];
  note(machine_.files().powered() ? "the member has stopped" : "the power failed during a file operation");
  schedule(plan_.down_max);
}

void Nemesis::on_image_step() {
  if (is_spent() || plan_.is_scripted || has_stalled_ || !images_.chance(1, 6)) return;
  interrupt_within(plan_.disk.work_max);
}

void Nemesis::on_installing() {
  if (is_spent() || plan_.is_scripted || !draws_unsynced_kill()) return;
  ++strikes_;
  decide(Kill{number_, 1, kills_.chance(1, 3)});
}

void Nemesis::strike_after_boot() {
  if (was_killed_ && !is_retired_) return suffer(PowerOff{number_});
  // Renames are rare, so the kill waits for one from the boot on.
  if (is_spent() || !draws_unsynced_kill()) return;
  ++strikes_;
  decide(Kill{number_, 1 + kills_.below(2), true});
}

void Nemesis::interrupt_within(Duration longest) {
  interruption_timer_ = world_.after(images_.between(Duration::microseconds(1), longest), interruption_);
}

void Nemesis::interrupt() {
  const bool is_behind_stall = std::exchange(has_stalled_, false);
  const bool is_stall = images_.chance(1, 3);
  const bool is_killed = images_.chance(1, 2);
  const std::uint64_t operations_ahead = is_behind_stall ? 0 : 1 + images_.below(8);
  const Fault fault = is_killed ? Fault::kill : Fault::power_at_operation;
  if (is_spent() || machine_.is_down() || machine_.is_draining()) return;
  if (is_stall && !is_behind_stall) {
    // Log and engine are written by separate threads. One of them stalls for longer than an election while the other
    // one continues. The power may fail meanwhile.
    const Duration longer = draw_pause(plan_, images_);
    has_stalled_ = true;
    suffer(StallDisk{number_, longer, images_.chance(1, 2)});
    return interrupt_within(longer * 2);
  }
  if (plan_.fault_weights[static_cast<std::size_t>(fault)] == 0) return;
  ++strikes_;
  if (is_killed) return suffer(Kill{number_});
  suffer(PowerOff{number_, operations_ahead});
}

void Nemesis::mend() {
  // The machine is repaired and restarted. Data that the disk had not kept is lost.
  note("the disk failed, and is repaired");
  machine_.files().repair();
  if (machine_.files().powered()) machine_.files().power_off();
}

void Nemesis::retire() {
  is_retired_ = true;
  machine_.launcher().end_start();
  // The draws from here on must not depend on the course of the run.
  prng_ = Prng(plan_.seed, name_ + " at the end");
  if (plan_.crash_operations.empty()) machine_.files().power_off_at(0);
  if (!machine_.files().has_broken()) machine_.files().repair();
  machine_.resume();
  if (machine_.is_down()) return schedule(Duration());
  timer_.cancel();
}

void Nemesis::stay_broken(Rest how) {
  broken_ = how;
  switch (how) {
    case Rest::down:
      note("it stays down");
      timer_.cancel();
      if (machine_.is_down()) return;
      return prng_.chance(1, 2) ? machine_.kill() : machine_.power_off();
    case Rest::cut_off:
      return note("it stays cut off");
    case Rest::paused:
      note("it stays paused");
      if (machine_.is_down()) broken_ = Rest::down;
      if (!machine_.is_down()) machine_.pause(for_good);
      return;
    case Rest::disk:
      note("its disk keeps failing");
      failures_left_ = failures_max;
      return fail_again();
  }
}

void Nemesis::fail_again() {
  if (machine_.is_down()) return;
  constexpr DiskFault faults[] = {DiskFault::sync_error, DiskFault::write_error, DiskFault::full};
  const DiskFault fault = faults[prng_.below(std::size(faults))];
  const std::uint64_t ahead = std::max<std::uint64_t>(plan_.operations_ahead_max, 1);
  machine_.files().break_at(machine_.files().operations() + 1 + prng_.below(ahead), fault);
}

void Nemesis::recover() {
  broken_.reset();
  machine_.resume();
  if (!machine_.files().has_broken()) {
    machine_.files().repair();
  } else if (machine_.is_down()) {
    mend();
  }
  note("it is repaired");
  if (machine_.is_down()) schedule(Duration());
}

void Nemesis::run() {
  if (!machine_.is_admitted() || broken_ == Rest::down) return;
  if (machine_.is_down()) return boot();
  strike();
}

void Nemesis::boot() {
  Boot boot{.member = number_};
  if (!crash_operations_.empty()) {
    boot.power_off_after = crash_operations_.front();
    crash_operations_.pop_front();
  } else if (was_killed_ && !is_retired_ && kills_.chance(1, 2)) {
    boot.power_off_after = 1 + kills_.below(boot_operations);
  } else if (!is_spent() && prng_.below(100) < plan_.boot_crash_percent) {
    boot.power_off_after = 1 + prng_.below(plan_.boot_operations_ahead_max);
  }
  if (!is_spent() && prng_.below(100) < plan_.flip_percent) boot.flip = draw_flip(machine_.files(), prng_);
  if (!is_spent() && !boot.flip && oddities_.below(100) < plan_.misplaced_percent) boot.misplaced = draw_misplaced();
  if (!is_spent() && oddities_.below(100) < plan_.reconfigure_percent) {
    boot.configuration = 1 + oddities_.below(configurations);
  }
  decide(boot);
}

void Nemesis::perform(const Boot& boot) {
  if (!machine_.is_down() || !machine_.is_admitted()) return;
  boot_ = boot;
  machine_.launcher().start(started_, boot.configuration);
  // Another boot kills the process that waits.
  if (machine_.launcher().is_waiting() && !is_spent() && oddities_.chance(1, 2)) {
    ++strikes_;
    schedule(plan_.fault_interval_max);
  }
}

void Nemesis::finish_boot() {
  if (!machine_.is_admitted()) return;
  if (!machine_.files().powered()) machine_.files().power_on();
  if (boot_.power_off_after > 0) {
    machine_.files().power_off_at(machine_.files().operations() + boot_.power_off_after);
  }
  const Launcher::Booted booted = start(boot_);
  if (booted == Launcher::Booted::again) return machine_.launcher().start(started_, boot_.configuration);
  if (booted == Launcher::Booted::goes_on) return;
  if (boot_.configuration > 0) ++counts_.reconfigured;
  if (!machine_.is_down()) {
    if (broken_ == Rest::disk) fail_again();
    if (plan_.unsynced_kill_percent > 0 && !plan_.is_scripted && !is_retired_) {
      const Duration longest = kills_.chance(1, 2) ? plan_.disk.work_max : plan_.election_timeout * 4;
      cut_timer_ = world_.after(draw_odd_pause(kills_, {}, longest), cutting_);
    }
    if (!is_spent()) schedule(plan_.fault_interval_max);
  } else if (machine_.disks().is_working()) {
    // The start was refused. An init system tries again.
    schedule(plan_.election_timeout * 2);
  } else {
    if (!machine_.files().has_broken()) ++counts_.boot_crashes;
    ++strikes_;
    on_down();
  }
}

Launcher::Booted Nemesis::start(const Boot& boot) {
  const std::optional<Damage> damage = boot.flip        ? flip(*boot.flip)
                                       : boot.misplaced ? misplace(*boot.misplaced)
                                                        : std::nullopt;
  if (!damage) return machine_.launcher().boot();
  DamageCounts& counts = boot.flip ? counts_.flips : counts_.misplaced;
  ++counts.done;
  const Launcher::Booted booted = machine_.launcher().boot(damage->path);
  undo(*damage);
  if (!machine_.is_down()) {
    ++counts.accepted;
  } else if (machine_.disks().is_working() && machine_.is_admitted()) {
    note("the damage is repaired");
    ++(damage->path.starts_with("member/wal/") ? counts.log_refused
       : is_of_engine(damage->path)            ? counts.engine_refused
                                               : counts.identity_refused);
    return machine_.launcher().boot();
  }
  return booted;
}

std::optional<Nemesis::Damage> Nemesis::flip(const Flip& flip) {
  if (!has_byte(flip.path, flip.offset) || !machine_.files().is_synced(flip.path)) return std::nullopt;
  note("a bit of " + flip.path + " flips, at " + std::to_string(flip.offset));
  // Compares the whole sector to find out whether the member has overwritten it. A single byte could be equal by
  // chance.
  const std::uint64_t begin = flip.offset / sector_bytes * sector_bytes;
  const std::string before = machine_.files().contents(flip.path).substr(begin, sector_bytes);
  machine_.files().flip(flip.path, flip.offset, flip.bit);
  const std::string after = machine_.files().contents(flip.path).substr(begin, sector_bytes);
  return Damage{flip.path, begin, before, after, flip};
}

/// At the end of the log, a sector that ends in zeros looks like a lost write, and only this simulated disk knows
/// better.
bool Nemesis::is_end_of_log(const std::string& path) const {
  if (!is_segment(path)) return false;
  const std::vector<std::string> files = machine_.files().all_files();
  return std::none_of(files.begin(), files.end(),
                      [&](const std::string& other) { return is_segment(other) && other > path; });
}

std::optional<Nemesis::Damage> Nemesis::misplace(const Misplaced& misplaced) {
  if (!has_byte(misplaced.path, misplaced.offset) || !has_byte(misplaced.onto, misplaced.onto_offset)) {
    return std::nullopt;
  }
  if (!machine_.files().is_synced(misplaced.onto)) return std::nullopt;
  // Older bytes in their own place are valid. That is a rollback, which DirectoryCopies injects when Raft can bear it.
  if (is_kept_aside(misplaced.path) && misplaced.offset == misplaced.onto_offset) return std::nullopt;
  std::string piece = machine_.files().contents(misplaced.path).substr(misplaced.offset, misplaced.bytes);
  const std::string before = machine_.files().contents(misplaced.onto).substr(misplaced.onto_offset, misplaced.bytes);
  // The last sector of the source may be shorter. The rest is zeros.
  piece.resize(before.size(), '\0');
  if (piece == before) return std::nullopt;
  // A segment with a wrong header is never taken for a torn one.
  const bool may_look_torn = misplaced.onto_offset > 0 && is_end_of_log(misplaced.onto);
  if (may_look_torn && has_sector_ending_in_zeros(piece)) return std::nullopt;
  note(std::to_string(misplaced.bytes) + " bytes of " + misplaced.path + " at " + std::to_string(misplaced.offset) +
       " are found in " + misplaced.onto + " at " + std::to_string(misplaced.onto_offset));
  machine_.files().overwrite(misplaced.onto, misplaced.onto_offset, piece);
  return Damage{misplaced.onto, misplaced.onto_offset, before, std::move(piece), {}};
}

void Nemesis::undo(const Damage& damage) {
  // The member may have overwritten some of these sectors, cut them off, or removed the file.
  const std::vector<std::string> files = machine_.files().all_files();
  if (!std::ranges::contains(files, damage.path)) return;
  const std::string now = machine_.files().contents(damage.path);
  for (std::size_t at = 0; at < damage.after.size() && damage.offset + at < now.size(); at += sector_bytes) {
    const std::string after = damage.after.substr(at, sector_bytes);
    if (now.substr(damage.offset + at, after.size()) != after) continue;
    if (damage.flip) return machine_.files().flip(damage.path, damage.flip->offset, damage.flip->bit);
    machine_.files().overwrite(damage.path, damage.offset + at, damage.before.substr(at, sector_bytes));
  }
}

bool Nemesis::has_byte(const std::string& path, std::uint64_t offset) const {
  const std::vector<std::string> files = machine_.files().all_files();
  return std::ranges::contains(files, path) && offset < machine_.files().contents(path).size();
}

std::optional<Flip> draw_flip(const FilesSim& disk, Prng& prng) {
  const std::vector<std::string> files = disk.all_files();
  if (files.empty()) return std::nullopt;
  Flip flip;
  flip.path = files[prng.below(files.size())];
  const std::string contents = disk.contents(flip.path);
  if (contents.empty()) return std::nullopt;
  // Segments are filled with zeros in advance. Most flips should hit written data.
  const std::size_t last = contents.find_last_not_of('\0');
  const bool is_anywhere = last == std::string::npos || prng.chance(1, 4);
  flip.offset = prng.below(is_anywhere ? contents.size() : last + 1);
  flip.bit = static_cast<unsigned>(prng.below(8));
  return flip;
}

std::optional<Misplaced> Nemesis::draw_misplaced() {
  const std::vector<std::string> files = machine_.files().all_files();
  if (files.empty()) return std::nullopt;
  // A sector, a page, or a whole batch.
  constexpr std::uint64_t sizes[] = {512, 4'096, 65'536};
  const std::uint64_t bytes = sizes[oddities_.below(std::size(sizes))];
  const auto draw_place = [&](const std::string& path) {
    // Most of them should hit written data, as flips do.
    const std::string contents = machine_.files().contents(path);
    const std::size_t last = contents.find_last_not_of('\0');
    const bool is_anywhere = last == std::string::npos || oddities_.chance(1, 4);
    const std::uint64_t end = is_anywhere ? contents.size() : last + 1;
    return end == 0 ? 0 : oddities_.below((end + bytes - 1) / bytes) * bytes;
  };
  std::vector<std::string> segments = files;
  std::erase_if(segments, [](const std::string& path) { return !is_segment(path); });
  const bool is_of_log = segments.size() > 1 && oddities_.chance(1, 2);
  const std::vector<std::string>& candidates = is_of_log ? segments : files;
  Misplaced misplaced{.path = candidates[oddities_.below(candidates.size())], .bytes = bytes};
  misplaced.onto = candidates[oddities_.below(candidates.size())];
  misplaced.offset = draw_place(misplaced.path);
  misplaced.onto_offset = draw_place(misplaced.onto);
  // The hardest case is a whole segment in the place of another one. In the place of the first segment, the second one
  // does not continue it, and is refused by its own name.
  if (is_of_log && oddities_.chance(1, 2)) {
    misplaced.offset = misplaced.onto_offset = 0;
    misplaced.bytes = machine_.files().contents(misplaced.onto).size();
  }
  if (misplaced.onto_offset == 0 && !segments.empty() && misplaced.onto == segments.front()) return std::nullopt;
  // A whole database in the place of another one is valid, and cannot be detected.
  const bool is_whole = misplaced.offset == 0 && misplaced.onto_offset == 0;
  if (is_whole && is_of_engine(misplaced.path) && is_of_engine(misplaced.onto)) return std::nullopt;
  return misplaced;
}

bool Nemesis::is_spent() const { return is_retired_ || plan_.is_calm() || strikes_ >= plan_.faults_max; }

void Nemesis::strike() {
  if (is_spent()) return;
  schedule(plan_.fault_interval_max);
  if (machine_.is_draining()) return;
  ++strikes_;
  if (draws_unsynced_kill())
    return decide(kills_.chance(1, 3) ? Kill{number_, 1, true} : Kill{number_, 1 + kills_.below(8)});
  const auto fault = static_cast<Fault>(prng_.weighted(plan_.fault_weights.data(), plan_.fault_weights.size()));
  const auto draw_operation = [&] { return 1 + prng_.below(plan_.operations_ahead_max); };
  switch (fault) {
    case Fault::power_at_operation:
      return decide(PowerOff{number_, draw_operation()});
    case Fault::sync_error:
      return decide(BreakDisk{number_, DiskFault::sync_error, draw_operation()});
    case Fault::write_error:
      return decide(BreakDisk{
          number_, oddities_.chance(1, 4) && !plan_.tuning.rejoins ? DiskFault::read_error : DiskFault::write_error,
          draw_operation()});
    case Fault::disk_full:
      return decide(BreakDisk{number_, DiskFault::full, draw_operation()});
    case Fault::power_now:
      decide(PowerOff{number_});
      return schedule(plan_.down_max);
    case Fault::kill:
      decide(Kill{number_});
      return schedule(plan_.down_max);
    case Fault::restart:
      return decide(Stop{number_});
    case Fault::pause:
      return decide(Pause{number_, draw_pause(plan_, prng_)});
    case Fault::clock_jump:
      return decide(draw_jump());
  }
}

JumpClock Nemesis::draw_jump() {
  constexpr Duration year = Duration::seconds(365 * 24 * 3600);
  const Duration most = prng_.chance(1, 2) ? year : plan_.election_timeout;
  const Duration by = prng_.between(Duration::milliseconds(1), most);
  return prng_.chance(1, 2) ? JumpClock{number_, by, {}} : JumpClock{number_, {}, by};
}

void Nemesis::perform(const Pause& pause) {
  if (machine_.is_down() || machine_.is_paused()) return;
  ++counts_.faults[static_cast<std::size_t>(Fault::pause)];
  if (plan_.machines() > 1 && machine_.status().is_leader && pause.length > plan_.election_timeout) {
    ++counts_.long_pauses_of_leader;
  }
  note("pauses the process");
  machine_.pause(pause.length);
}

void Nemesis::perform(const JumpClock& jump) {
  ++counts_.faults[static_cast<std::size_t>(Fault::clock_jump)];
  note("sets the wall clock");
  machine_.jump(jump.forward - jump.back);
}

void Nemesis::perform(const PowerOff& off) {
  if (machine_.is_down()) return;
  if (off.after > 0) {
    // Counted when it happens, because a member that uses no file keeps its power.
    machine_.files().power_off_at(machine_.files().operations() + off.after);
    return note("orders the power off at a file operation");
  }
  ++counts_.faults[static_cast<std::size_t>(Fault::power_now)];
  note("cuts the power");
  on_power_cut();
  machine_.power_off();
  if (machine_.files().has_broken()) mend();
}

void Nemesis::perform(const BreakDisk& disk) {
  if (machine_.is_down()) return;
  // The disk counts it when it happens.
  machine_.files().break_at(machine_.files().operations() + disk.after, disk.fault);
  note("orders a failure of the disk");
}

void Nemesis::perform(const Kill& kill) {
  if (machine_.is_down()) return;
  if (kill.before_sync > 0) {
    machine_.files().kill_before_sync(kill.before_sync, kill.of_directory);
    return note("orders a kill before a sync");
  }
  ++counts_.faults[static_cast<std::size_t>(Fault::kill)];
  note("kills the member");
  machine_.kill();
  // It may have died before it could report that its disk had failed.
  if (machine_.files().has_broken()) mend();
}

void Nemesis::perform(const Stop&) {
  // A paused process does not receive the signal until it continues.
  if (machine_.is_down() || machine_.is_draining() || machine_.is_paused()) return;
  ++counts_.faults[static_cast<std::size_t>(Fault::restart)];
  note("asks the member to stop");
  machine_.drain();
}

void Nemesis::perform(const SwapDisk&) {
  note("the disk is swapped");
  if (!machine_.is_down()) machine_.kill();
  machine_.swap_disk();
}

void Nemesis::perform(const StallDisk& stall) {
  if (machine_.is_down()) return;
  note("the disk stalls");
  machine_.stall(stall.longer, stall.is_engine);
}

void Nemesis::schedule(Duration longest) {
  timer_.cancel();
  if (plan_.is_scripted && !is_retired_) return;
  timer_ = world_.after(prng_.between(Duration(), longest), *this);
}

void Nemesis::note(std::string_view what) { trace_.add(world_.now(), name_, what); }

void Nemesis::count(Counts& counts) const {
  const auto fault = [this](Fault which) { return counts_.faults[static_cast<std::size_t>(which)]; };
  counts.add("fault: power off at a file operation", fault(Fault::power_at_operation));
  counts.add("fault: power off during a boot", counts_.boot_crashes);
  counts.add("fault: power off between operations", fault(Fault::power_now));
  counts.add("fault: kill", fault(Fault::kill));
  if (plan_.unsynced_kill_percent > 0) {
    counts.add("fault: kill before a sync", counts_.unsynced_kills);
    counts.add("mark: power cuts after a kill before a sync", counts_.cuts_after_kills);
  }
  counts.add("fault: restart", fault(Fault::restart));
  counts.add("fault: pauses", fault(Fault::pause));
  counts.add("fault: wall clocks that jump", fault(Fault::clock_jump));
  if (plan_.machines() > 1) {
    counts.add("fault: pauses of a leader, longer than an election timeout", counts_.long_pauses_of_leader);
  }
  counts.add("fault: boots with another configuration", counts_.reconfigured);
  const auto damage = [&counts](const std::string& kind, const auto& damaged) {
    counts.add("fault: " + kind, damaged.done);
    counts.add("judged: O11 " + kind + " refused, log", damaged.log_refused);
    counts.add("judged: O11 " + kind + " refused, engine", damaged.engine_refused);
    counts.add("judged: O11 " + kind + " refused, identity", damaged.identity_refused);
    counts.add("mark: " + kind + " that did not matter", damaged.accepted);
  };
  damage("flipped bits", counts_.flips);
  damage("misdirected writes", counts_.misplaced);
}

}  // namespace metastore::sim
