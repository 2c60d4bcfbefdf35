#include "sim/oracles/archive/archive_disk.h"

#include <algorithm>
#include <set>
#include <string>
#include <tuple>
#include <utility>

namespace metastore::sim {
namespace {

/// No run lasts as long, so the time of a file shows whether it was written before or after such a step.
constexpr Duration large_step = Duration::seconds(86'400);

}  // namespace

archive::Options draw_archive_options(const Plan& plan) {
  Prng prng(plan.seed, "archive options");
  archive::Options options{.interval = prng.between(plan.election_timeout / 4, plan.election_timeout),
                           .compresses = false};
  if (prng.chance(1, 2)) options.retention = options.interval * static_cast<std::int64_t>(8 + prng.below(200));
  if (prng.chance(1, 4)) options.bytes_max = std::uint64_t{16'384} << prng.below(8);
  if (prng.chance(1, 2)) options.waiting_bytes_max = std::uint64_t{2'048} << prng.below(6);
  if (prng.chance(1, 2)) options.base_distance_bytes = std::uint64_t{1'024} << prng.below(6);
  return options;
}

ArchiveDisk::ArchiveDisk(const Plan& plan, World& world, std::uint64_t machine)
    : plan_(plan),
      world_(world),
      prng_(plan.seed, "archive faults " + std::to_string(machine)),
      files_(Prng(plan.seed, "archive disk " + std::to_string(machine)), plan.crash_weights) {}

port::StorageResult<port::Files*> ArchiveDisk::open() {
  files_.repair();
  check_retention();
  check_pruning();
  check_step();
  comparisons_owed_ = std::max(comparisons_owed_ - 1, 0);
  if (is_healed_) return &files_;
  const auto draw_length = [this] { return prng_.between(Duration(), plan_.election_timeout * 8); };
  if (prng_.chance(1, 6)) missing_until_ = world_.now() + draw_length();
  if (world_.now() < missing_until_) return port::StorageError{"the directory is missing"};
  if (prng_.chance(1, 6)) worker_->stall_next(draw_length());
  constexpr DiskFault faults[] = {DiskFault::sync_error, DiskFault::write_error, DiskFault::full};
  const DiskFault fault = faults[prng_.below(3)];
  if (prng_.chance(3, 4)) files_.break_at(files_.operations() + 1 + prng_.below(400), fault);
  return &files_;
}

std::unique_ptr<port::Worker> ArchiveDisk::new_worker() {
  auto worker = std::make_unique<WorkerSim>(world_, Prng(prng_.below(UINT64_MAX), "archive worker"), plan_.disk);
  worker_ = worker.get();
  if (is_healed_) heal();
  return worker;
}

void ArchiveDisk::on_down(bool has_lost_power) {
  worker_ = nullptr;
  stop_.reset();
  step_.reset();
  if (!has_lost_power) return;
  files_.power_off();
  files_.power_on();
}

std::vector<archive::FileName> ArchiveDisk::names() const {
  std::vector<archive::FileName> all;
  for (const std::string& text : files_.names_in("")) {
    if (const auto name = archive::FileName::parse(text)) all.push_back(*name);
  }
  return all;
}

void ArchiveDisk::on_turn(LogIndex applied) {
  if (!applied_at_.empty() && applied <= applied_at_.rbegin()->first) return;
  applied_at_.emplace(applied, world_.now());
  if (loses_files_ && !is_healed_ && prng_.chance(1, 40)) lose_files();
}

void ArchiveDisk::lose_files() {
  std::vector<archive::FileName> lost = names();
  if (lost.empty()) return;
  if (prng_.chance(3, 4)) lost = {lost[prng_.below(lost.size())]};
  for (const archive::FileName& name : lost) {
    // A fault of the disk may strike this call instead of the member's.
    std::ignore = files_.remove(name.text());
  }
  vanished_files_ += lost.size();
  // The second comparison begins after the member has taken the result of the first.
  comparisons_owed_ = 2;
}

void ArchiveDisk::on_clock_step(Duration by, const archive::Archiver* archiver) {
  offsets_.insert_or_assign(world_.now(), offsets_.rbegin()->second + by);
  const Duration size = std::max(by, Duration() - by);
  if (archiver != nullptr && size > large_step) step_ = Step{archiver, archiver->figures().gaps, world_.now()};
  if (size < options_.mark_interval() * 4 + options_.interval * 2 + Duration::seconds(4))
    small_steps_ = small_steps_ + size;
}

std::vector<Instant> ArchiveDisk::moments_of(WallTime time) const {
  std::vector<Instant> moments;
  for (auto next = offsets_.begin(); next != offsets_.end();) {
    const auto [from, offset] = *next++;
    const Instant moment =
        from + Duration::nanoseconds(time.unix_nanoseconds - LoopSim::wall_time_at(from + offset).unix_nanoseconds);
    // The archive has whole microseconds.
    if (moment + Duration::microseconds(1) > from && moment <= (next == offsets_.end() ? world_.now() : next->first))
      moments.push_back(moment);
  }
  return moments;
}

void ArchiveDisk::check_step() {
  if (!step_) return;
  const std::vector<archive::FileName> all = names();
  const auto follows = [&](const archive::FileName& name) {
    const Duration since_1970 =
        Duration::nanoseconds(LoopSim::wall_time_at(step_->at + offsets_.at(step_->at)).unix_nanoseconds);
    const Duration after = Duration::seconds(static_cast<std::int64_t>(name.unix_seconds)) - since_1970;
    return std::max(after, Duration() - after) < world_.now() - step_->at + Duration::seconds(30);
  };
  const auto has_new = [&](archive::FileKind kind) {
    return std::ranges::any_of(all, [&](const auto& name) { return name.kind == kind && follows(name); });
  };
  // Notes are written in order. Each is pruned with the base before it.
  // A busy member writes no marks. But it cannot apply entries in four different seconds without a look at its clock.
  std::set<std::uint64_t> seconds;
  for (const archive::FileName& name : all) {
    if (name.kind == archive::FileKind::entries && follows(name)) seconds.insert(name.unix_seconds);
  }
  if (seconds.size() < 4 && !has_new(archive::FileKind::mark) && !has_new(archive::FileKind::late)) return;
  const bool is_kept = options_.bytes_max == UINT64_MAX && vanished_files_ == 0 && is_trusted && oldest_base_ &&
                       !follows(*oldest_base_) && step_->archiver->figures().gaps == step_->gaps;
  if (is_kept && !has_new(archive::FileKind::step)) fault_ = "a step of the clock has no note";
  step_.reset();
}

void ArchiveDisk::check_pruning() {
  if (!is_healed_) return;
  std::vector<archive::FileName> all = names();
  std::ranges::stable_sort(all, {}, [](const auto& name) { return std::tuple(name.series, name.last, name.kind); });
  int bases = 0;
  std::uint64_t bytes = 0;
  std::set<std::uint64_t> seconds;  // From the second base on.
  for (const archive::FileName& name : all) {
    bytes += name.bytes;
    bases += name.kind == archive::FileKind::base;
    if (bases > 1) seconds.insert(name.unix_seconds);
  }
  if (bases < 2) return;
  // A longer distance between two files may be a stop, or a step of the clock. Rounding may add a second for each.
  Duration age;
  for (std::uint64_t former = *seconds.begin(); const std::uint64_t second : seconds) {
    const Duration distance = Duration::seconds(static_cast<std::int64_t>(second - std::exchange(former, second)));
    age = distance <= options_.mark_interval() * 2 + Duration::seconds(1) ? age + distance : age - Duration::seconds(1);
  }
  const bool is_due = bytes > options_.bytes_max || age > options_.retention + Duration::seconds(2);
  if (is_due && ++overdue_[all.front().text()] > 2)
    fault_ = all.front().text() + " is kept beyond the retention or the size of the archive";
}

std::optional<Instant> ArchiveDisk::applied_at(LogIndex index) const {
  const auto found = applied_at_.lower_bound(index);
  return found == applied_at_.end() ? std::nullopt : std::optional(found->second);
}

void ArchiveDisk::check_retention() {
  if (options_.bytes_max != UINT64_MAX || vanished_files_ > 0 || !is_trusted) return;
  std::optional<archive::FileName> oldest;
  for (const archive::FileName& name : names()) {
    if (name.kind == archive::FileKind::base && (!oldest || name.last < oldest->last)) oldest = name;
  }
  if (oldest && oldest_base_ && oldest->last > oldest_base_->last) {
    const Duration age = world_.now() - *applied_at(oldest->last);
    if (age + small_steps_ < options_.retention)
      fault_ = oldest_base_->text() + " was pruned, though the next base is younger than the retention";
  }
  oldest_base_ = oldest;
}

void ArchiveDisk::on_stop_begun(const archive::Archiver* archiver, LogIndex applied) {
  if (archiver != nullptr && archiver->figures().restorable != LogIndex()) stop_ = {world_.now(), applied};
}

std::string ArchiveDisk::on_stopped(const archive::Archiver* archiver) const {
  // A stop waits a second for a slow archive.
  if (!stop_ || archiver->figures().is_failing || world_.now() - stop_->began > Duration::milliseconds(800)) return "";
  const auto has_it = [&](const archive::FileName& name) { return name.last >= stop_->applied; };
  if (vanished_files_ > 0 || std::ranges::any_of(names(), has_it)) return "";
  return "a clean stop has not archived entry " + std::to_string(stop_->applied.value());
}

void ArchiveDisk::heal() {
  is_healed_ = true;
  files_.repair();
  if (worker_ != nullptr) worker_->end_stalls();
}

}  // namespace metastore::sim
