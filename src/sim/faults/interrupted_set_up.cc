#include "sim/faults/interrupted_set_up.h"

#include "core/replica/stored/root_set_up.h"

namespace metastore::sim {

void InterruptedSetUp::see(const Machine& machine, std::uint64_t number) {
  if (!is_armed_ || machine.is_down() || machine.replica().accounts().revision() < auth_revision_) return;
  is_armed_ = false;
  if (machine.replica().accounts().revision() >= set_up_revision) return;
  ++count_;
  std::vector<Site> others = draw_order(plan_, prng_);
  std::erase(others, number);
  partitions_.part({number}, others);
  timer_ = world_.after(draw_odd_pause(prng_, plan_.election_timeout * 3, plan_.election_timeout * 6), *this);
}

void InterruptedSetUp::retire() {
  is_armed_ = false;
  timer_.cancel();
}

void InterruptedSetUp::count(Counts& counts) const {
  if (plan_.interrupts_set_up) counts.add("fault: a leader is cut off while it creates root", count_);
}

}  // namespace metastore::sim
