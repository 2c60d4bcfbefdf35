#include "sim/faults/disk_losses.h"

#include <algorithm>
#include <numeric>

namespace metastore::sim {
namespace {

/// The first line of member/identity. With a flipped bit, it may name a newer format.
constexpr std::uint64_t format_line_bytes = 21;

}  // namespace

DiskLosses::DiskLosses(Stage& stage, std::vector<std::unique_ptr<Machine>>& machines,
                       std::vector<std::unique_ptr<Nemesis>>& nemeses, const Operator& cluster_operator)
    : stage_(stage),
      machines_(machines),
      nemeses_(nemeses),
      operator_(cluster_operator),
      prng_(stage.plan.seed, "disk losses") {
  if (!stage.plan.is_scripted && stage.plan.disk_losses > 0)
    ticket_ = stage.world.after(Duration::seconds(1) + draw_pause(stage.plan, prng_), *this);
}

void DiskLosses::run() {
  const Plan& plan = stage_.plan;
  const bool is_soon = prng_.chance(1, 2);
  const Duration longest = is_soon ? plan.election_timeout : plan.election_timeout * 4 + Duration::seconds(2);
  ticket_ = stage_.world.after(draw_odd_pause(prng_, {}, longest), *this);
  if (const std::vector<std::uint64_t> wiped = wiped_majority(); !wiped.empty()) {
    if (prng_.chance(1, 2)) return;
    for (const std::uint64_t number : wiped) decide({number, LoseDisk::Kind::give_back});
    return;
  }
  if (std::accumulate(losses_.begin(), losses_.end(), std::uint64_t{0}) >= plan.disk_losses) return;
  const auto is_sound = [](const auto& one) { return !one->is_in_doubt() && one->has_run(); };
  if (plan.newcomers == 0 && prng_.chance(1, 3) && std::ranges::all_of(machines_, is_sound)) {
    ++majorities_;
    std::vector<std::uint64_t> numbers = draw_order(plan, prng_);
    if (prng_.chance(1, 2)) nemeses_[numbers.back() - 1]->suffer(PowerOff{numbers.back()});
    numbers.pop_back();
    for (const std::uint64_t number : numbers) decide({number, LoseDisk::Kind::wipe});
    return;
  }
  lose(prng_.chance(1, 3) ? last_ : 1 + prng_.below(machines_.size()));
}

void DiskLosses::lose(std::uint64_t number) {
  using enum LoseDisk::Kind;
  const Machine& machine = *machines_[number - 1];
  if (!machine.is_admitted() || !can_spare(machine)) return;
  last_ = number;
  // Without a word, so that the peers notice it late.
  if (prng_.chance(1, 4)) nemeses_[number - 1]->suffer(PowerOff{number});
  if (machine.has_wiped_disk() && prng_.chance(1, 3)) return decide({number, give_back});
  const std::optional<Flip> flip = prng_.chance(1, 2) ? draw_flip(machine.files(), prng_) : std::nullopt;
  const bool may_damage = flip && flip->path.starts_with("member/") && !machine.is_waiting() &&
                          (!flip->path.ends_with("identity") || flip->offset >= format_line_bytes) &&
                          losses_[static_cast<std::size_t>(damage)] < 3;
  may_damage ? decide({number, damage, *flip}) : decide({number, prng_.chance(1, 2) ? wipe : wipe_member});
  if (may_damage && prng_.chance(1, 2)) nemeses_[number - 1]->suffer(Kill{number});
}

bool DiskLosses::can_spare(const Machine& machine) const {
  // The first founder would rightly begin again under its id, and the oracles know only one cluster.
  const auto has_run = [](const auto& one) { return one->has_run(); };
  if (machine.has_run() && std::ranges::count_if(machines_, has_run) == 1) return false;
  const auto in_doubt = static_cast<std::uint64_t>(
      std::ranges::count_if(machines_, [&](const auto& one) { return one.get() == &machine || one->is_in_doubt(); }));
  if (stage_.plan.newcomers == 0) return in_doubt <= (stage_.plan.members - 1) / 2;
  return in_doubt == 1 && can_spare_among_changes(machine);
}

bool DiskLosses::can_spare_among_changes(const Machine& machine) const {
  if (machine.is_down() || operator_.may_change()) return false;
  const raft::ConfState& conf = machine.replica().raft().conf_state();
  const auto agrees = [&](const auto& one) {
    return !one->is_admitted() ||
           (!one->is_down() && one->status().is_published && one->replica().raft().conf_state() == conf &&
            one->status().applied_index >= one->replica().raft().conf_index());
  };
  const auto admitted = std::ranges::count_if(machines_, [](const auto& one) { return one->is_admitted(); });
  if (!std::ranges::all_of(machines_, agrees) || admitted != std::ssize(machine.members().all())) return false;
  return machine.status().is_learner ||
         (conf.voters.size() >= 3 && conf.learners.size() < stage_.plan.tuning.max_learners);
}

std::vector<std::uint64_t> DiskLosses::wiped_majority() const {
  std::vector<std::uint64_t> wiped;
  for (std::uint64_t number = 1; number <= machines_.size(); ++number) {
    const Machine& machine = *machines_[number - 1];
    if (machine.has_wiped_disk() && !machine.has_run()) wiped.push_back(number);
  }
  if (stage_.plan.newcomers > 0 || wiped.size() <= (stage_.plan.members - 1) / 2) wiped.clear();
  return wiped;
}

void DiskLosses::decide(const LoseDisk& loss) {
  stage_.actions.add(stage_.world.now(), loss);
  perform(loss);
}

void DiskLosses::perform(const LoseDisk& loss) {
  using enum LoseDisk::Kind;
  Machine& machine = *machines_[loss.member - 1];
  if (!stage_.plan.tuning.rejoins || !machine.is_admitted() || (loss.kind == give_back && !machine.has_wiped_disk()))
    return;
  if (stage_.trace.is_wanted()) stage_.trace.add(stage_.world.now(), "fate", action_text(loss));
  ++losses_[static_cast<std::size_t>(loss.kind)];
  during_replacement_ += std::ranges::any_of(
      machines_, [](const auto& one) { return !one->is_down() && one->members().replacement().has_value(); });
  if (loss.kind == damage) return machine.damage(loss.flip);
  machine.end_inquiry();
  if (!machine.is_down()) machine.kill();
  loss.kind == corrupt     ? machine.corrupt()
  : loss.kind == give_back ? machine.give_back()
                           : machine.wipe(loss.kind == wipe);
  nemeses_[loss.member - 1]->on_down();
}

void DiskLosses::retire() {
  stage_.world.cancel(ticket_);
  for (const std::uint64_t number : wiped_majority()) perform({number, LoseDisk::Kind::give_back});
  for (std::uint64_t number = 1; number <= machines_.size(); ++number) {
    if (machines_[number - 1]->is_damaged()) nemeses_[number - 1]->perform(Kill{number});
  }
}

void DiskLosses::count(Counts& counts) const {
  using enum LoseDisk::Kind;
  if (stage_.plan.disk_losses == 0) return;
  const auto of = [this](LoseDisk::Kind kind) { return losses_[static_cast<std::size_t>(kind)]; };
  counts.add("fault: a disk is wiped for good", of(wipe) + of(wipe_member));
  counts.add("fault: a disk is damaged for good", of(damage));
  counts.add("fault: a wiped disk comes back", of(give_back));
  counts.add("fault: a disk is lost during a replacement", during_replacement_);
  counts.add("fault: all disks but one are wiped", majorities_);
}

}  // namespace metastore::sim
