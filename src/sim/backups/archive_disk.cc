#include "sim/backups/archive_disk.h"

#include <string>

namespace metastore::sim {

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
  if (!has_lost_power) return;
  files_.power_off();
  files_.power_on();
}

void ArchiveDisk::heal() {
  is_healed_ = true;
  files_.repair();
  if (worker_ != nullptr) worker_->end_stalls();
}

}  // namespace metastore::sim
