#include "sim/faults/rescues.h"

#include "sim/oracles/storage/salvage.h"
#include "sim/oracles/storage/short_start.h"

namespace metastore::sim {

void Rescues::wait() {
  if (salvages_left_ > 1 || short_starts_left_ > 1)
    timer_ = world_.after(draw_odd_pause(prng_, {}, plan_.election_timeout * 4 + Duration::seconds(5)), *this);
}

void Rescues::run() {
  const auto report = [this](Oracle oracle, const std::string& wrong) {
    if (!wrong.empty()) stage_.oracles.fail({oracle, world_.now(), wrong});
  };
  for (const std::uint64_t number : draw_order(plan_, prng_)) {
    const Machine& machine = machine_at(number);
    const Disks& disks = machine.disks();
    if (machine.is_down() || !disks.is_working() || disks.is_damaged() || !disks.has_data()) continue;
    if (salvages_left_ > 0) {
      --salvages_left_;
      report(Oracle::salvages_the_rest, check_salvage(disks.files(), plan_.machines() == 1, prng_, counts_));
    }
    if (short_starts_left_ > 0) {
      --short_starts_left_;
      report(Oracle::boots_or_refuses, check_short_start(disks.files(), machine.replica().config(), prng_, counts_));
    }
    break;
  }
  wait();
}

void Rescues::retire() {
  run();
  timer_.cancel();
}

void Rescues::count(Counts& counts) const {
  for (const auto& [name, count] : counts_.rows()) counts.add(name, count);
}

}  // namespace metastore::sim
