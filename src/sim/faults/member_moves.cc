#include "sim/faults/member_moves.h"

#include <algorithm>

namespace metastore::sim {

MemberMoves::MemberMoves(const FaultContext& context, Operator& cluster_operator)
    : FaultContext(context), operator_(cluster_operator) {
  // The members of a fork have URLs from outside the simulation.
  if (plan_.moves > 0 && !plan_.is_scripted && plan_.origin == nullptr)
    timer_ = world_.after(draw_pause(plan_, prng_), *this);
}

void MemberMoves::see(const Machine& machine) {
  if (!operator_.has_asked_for_move() || machine.is_down() || machine.replica().progress().applied <= known_at_) return;
  known_at_ = machine.replica().progress().applied;
  for (const auto& other : machines_) {
    const Member* const listed = machine.members().find(other->id());
    if (listed == nullptr || listed->peer_urls.front() == other->peer_url()) continue;
    other->set_peer_url(listed->peer_urls.front());
    ++moves_;
  }
}

void MemberMoves::retire() {
  is_retired_ = true;
  timer_.cancel();
  if (operator_.has_asked_for_move()) timer_ = world_.after(plan_.heartbeat_interval, *this);
}

void MemberMoves::run() {
  for (std::uint64_t number = 1; number <= machines_.size(); ++number) {
    if (machine_at(number).is_at_former_url() && (is_retired_ || prng_.chance(1, 4)))
      nemesis_at(number).suffer(Stop{number});
  }
  if (is_retired_) return retire();
  if (moves_ < plan_.moves) {
    const ChangeMembers change{1 + prng_.below(plan_.members), ChangeMembers::Kind::move,
                               1 + prng_.below(plan_.members)};
    record(change);
    operator_.perform(change);
  }
  timer_ = world_.after(draw_odd_pause(prng_, {}, plan_.election_timeout * 4), *this);
}

bool MemberMoves::are_complete() const {
  if (!operator_.has_asked_for_move()) return true;
  return !operator_.may_change() &&
         std::ranges::none_of(machines_, [](const auto& one) { return one->is_at_former_url(); });
}

void MemberMoves::count(Counts& counts) const {
  if (plan_.moves > 0) counts.add("fault: a member gets a new peer URL", moves_);
}

}  // namespace metastore::sim
