#include "sim/faults/deposed_leader.h"

#include <algorithm>
#include <optional>

namespace metastore::sim {

DeposedLeader::DeposedLeader(const FaultContext& context, Partitions& partitions)
    : FaultContext(context),
      partitions_(partitions),
      prng_(plan_.seed, "deposed leaders"),
      left_(plan_.is_scripted ? 0 : plan_.depositions) {
  if (left_ > 0) wait(1, 20);
}

void DeposedLeader::retire() { timer_.cancel(); }

void DeposedLeader::run() {
  switch (step_) {
    case Step::whole:
      if (!choose_parties()) return wait(0, 1);
      partitions_.part(behind_, others_);
      step_ = Step::some_are_behind;
      return wait(0, 2);
    case Step::some_are_behind:
      partitions_.scatter();
      step_ = Step::scattered;
      return wait(1, 3);
    case Step::scattered:
      ++count_;
      behind_.push_back(others_.back());
      others_.pop_back();
      partitions_.part(behind_, others_);
      step_ = Step::alone;
      return wait(2, 6);
    case Step::alone:
      partitions_.mend();
      step_ = Step::whole;
      if (--left_ > 0) wait(1, 20);
      return;
  }
}

bool DeposedLeader::choose_parties() {
  const std::optional<std::uint64_t> leading = leading_machine(machines_);
  if (!leading) return false;
  behind_ = draw_order(plan_, prng_);
  std::erase(behind_, *leading);
  const auto quorum = static_cast<std::ptrdiff_t>(plan_.members / 2 + 1);
  others_.assign(behind_.begin(), behind_.begin() + quorum - 1);
  behind_.erase(behind_.begin(), behind_.begin() + quorum - 1);
  others_.push_back(*leading);
  return true;
}

void DeposedLeader::wait(std::int64_t least, std::int64_t most) {
  const Duration timeout = plan_.election_timeout;
  timer_ = world_.after(draw_odd_pause(prng_, timeout * least + Duration::microseconds(1), timeout * most), *this);
}

void DeposedLeader::count(Counts& counts) const {
  if (plan_.depositions > 0) {
    counts.add("fault: a deposed leader is alone with members that lack its entries", count_);
  }
}

}  // namespace metastore::sim
