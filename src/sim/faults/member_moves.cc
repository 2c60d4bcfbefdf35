#include "sim/faults/member_moves.h"

#include <algorithm>

namespace metastore::sim {

MemberMoves::MemberMoves(const Plan& plan, World& world, std::vector<std::unique_ptr<Machine>>& machines,
                         std::vector<std::unique_ptr<Nemesis>>& nemeses, Operator& cluster_operator, ActionLog& actions)
    : plan_(plan),
      world_(world),
      machines_(machines),
      nemeses_(nemeses),
      operator_(cluster_operator),
      actions_(actions) {
  // The members of a fork have URLs from outside the simulation.
  if (plan.moves > 0 && !plan.is_scripted && plan.origin == nullptr)
    ticket_ = world.after(draw_pause(plan, prng_), *this);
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
  world_.cancel(ticket_);
  if (operator_.has_asked_for_move()) ticket_ = world_.after(plan_.heartbeat_interval, *this);
}

void MemberMoves::run() {
  for (std::uint64_t number = 1; number <= machines_.size(); ++number) {
    if (machines_[number - 1]->is_at_former_url() && (is_retired_ || prng_.chance(1, 4)))
      nemeses_[number - 1]->suffer(Stop{number});
  }
  if (is_retired_) return retire();
  if (moves_ < plan_.moves) {
    const ChangeMembers change{1 + prng_.below(plan_.members), ChangeMembers::Kind::move,
                               1 + prng_.below(plan_.members)};
    actions_.add(world_.now(), change);
    operator_.perform(change);
  }
  ticket_ = world_.after(draw_odd_pause(prng_, {}, plan_.election_timeout * 4), *this);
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
