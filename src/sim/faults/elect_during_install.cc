#include "sim/faults/elect_during_install.h"

#include <algorithm>

namespace metastore::sim {
namespace {

/// How long the engine of the chosen member stalls, in election timeouts.
constexpr std::int64_t timeouts_min = 3;
constexpr std::int64_t blocked_timeouts_max = 8;
/// How often in an election timeout it checks whether it can start or ask a member.
constexpr std::int64_t install_looks_a_timeout = 8;

}  // namespace

ElectDuringInstall::ElectDuringInstall(const FaultContext& context, Operator& an_operator,
                                       LeaderTransfer& leader_transfer)
    : FaultContext(context),
      operator_(an_operator),
      leader_transfer_(leader_transfer),
      prng_(plan_.seed, "inheritance"),
      left_(plan_.is_scripted ? 0 : plan_.elections_during_install) {}

void ElectDuringInstall::retire() {
  timer_.cancel();
  left_ = candidate_ = 0;
}

void ElectDuringInstall::on_installing(std::uint64_t number) {
  if (left_ == 0 || candidate_ != 0) return;
  candidate_ = number;
  has_begun_ = false;
  // Just before the engine is asked to install, which happens when the mark is durable.
  timer_ = world_.after(Duration::nanoseconds(1), *this);
}

void ElectDuringInstall::run() {
  if (!has_begun_) return begin();
  const std::optional<std::uint64_t> leading = leading_machine(machines_);
  const bool is_over = world_.now() >= until_ || machine_at(candidate_).is_down() || leading == candidate_;
  if (newcomer_ != 0 && !machine_at(newcomer_).is_admitted()) {
    const Admit admit{newcomer_};
    record(admit);
    operator_.perform(admit);
  }
  if (is_over) {
    candidate_ = 0;
    return;
  }
  look_soon();
  if (has_left_ || !leading || world_.now() < leaves_at_) return;
  has_left_ = true;
  if (prng_.chance(1, 4)) return nemesis_at(*leading).suffer(Kill{*leading});
  const MoveLeader move{*leading, candidate_};
  record(move);
  leader_transfer_.perform(move);
}

void ElectDuringInstall::begin() {
  const std::optional<std::uint64_t> leading = leading_machine(machines_);
  const Machine& candidate = machine_at(candidate_);
  const std::optional<std::uint64_t> behind = leading ? machine_behind(*leading) : std::nullopt;
  if (!behind || candidate.is_down() || candidate.status().is_learner) {
    candidate_ = 0;
    return;
  }
  newcomer_ = machine_at(*behind).is_admitted() ? 0 : *behind;
  --left_;
  ++begun_;
  has_begun_ = true;
  has_left_ = false;
  const Duration timeout = plan_.election_timeout;
  const Duration longer = prng_.between(timeout * timeouts_min, timeout * blocked_timeouts_max);
  until_ = world_.now() + longer;
  leaves_at_ = world_.now() + prng_.between(Duration(), timeout);
  nemesis_at(candidate_).suffer(StallDisk{candidate_, longer, true});
  if (newcomer_ != 0) {
    const ChangeMembers change{*leading, ChangeMembers::Kind::add_learner, newcomer_};
    record(change);
    operator_.perform(change);
  }
  look_soon();
}

std::optional<std::uint64_t> ElectDuringInstall::machine_behind(std::uint64_t leader) const {
  for (std::uint64_t number = 1; number <= machines_.size(); ++number) {
    if (number == candidate_ || number == leader) continue;
    const Machine& machine = machine_at(number);
    if (!machine.is_admitted()) return number;
    if (!machine.is_down() && machine.status().applied_index < machine_at(leader).compacted_index()) return number;
  }
  return std::nullopt;
}

void ElectDuringInstall::look_soon() {
  const Duration longest = plan_.election_timeout / install_looks_a_timeout;
  timer_ = world_.after(draw_odd_pause(prng_, Duration::microseconds(1), longest), *this);
}

void ElectDuringInstall::count(Counts& counts) const {
  if (plan_.elections_during_install > 0) {
    counts.add("fault: members are to lead while they install a snapshot", begun_);
  }
}

}  // namespace metastore::sim
