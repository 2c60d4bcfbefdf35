#include "sim/faults/disk_losses.h"

#include <algorithm>
#include <utility>

namespace metastore::sim {
namespace {

/// The first line of member/identity. With a flipped bit, it may name a newer format.
constexpr std::uint64_t format_line_bytes = 21;
/// Within the head of a segment, where damage never passes for a torn write.
constexpr std::uint64_t head_offset = 40;

bool is_whole(const std::unique_ptr<Machine>& machine) {
  return !machine->is_admitted() || (!machine->disks().is_in_doubt() && machine->disks().has_run());
}

}  // namespace

DiskLosses::DiskLosses(const FaultContext& context, Operator& cluster_operator)
    : FaultContext(context), operator_(cluster_operator), prng_(plan_.seed, "disk losses") {
  if (!plan_.is_scripted && plan_.disk_losses > 0)
    timer_ = world_.after(Duration::seconds(1) + draw_pause(plan_, prng_), *this);
}

void DiskLosses::run() {
  const bool is_soon = prng_.chance(1, 2);
  const Duration longest = is_soon ? plan_.election_timeout : plan_.election_timeout * 4 + Duration::seconds(2);
  timer_ = world_.after(draw_odd_pause(prng_, {}, longest), *this);
  if (const std::uint64_t number = std::exchange(newcomer_, 0); number != 0) {
    start_unmounted(number);
    early_wipes_ += mistakes_.size();
    return;
  }
  const bool has_mistakes = !mistakes_.empty();
  if (prng_.chance(1, 2)) undo();
  if (has_mistakes || is_spent() || (prng_.chance(2, 3) && make_mistake())) return;
  lose(prng_.chance(1, 3) ? last_ : 1 + prng_.below(machines_.size()));
}

bool DiskLosses::is_spent() const {
  using enum LoseDisk::Kind;
  return is_retired_ ||
         of(wipe) + of(wipe_member) + of(unmount) + damages() + of(force_by_mistake) >= plan_.disk_losses;
}

void DiskLosses::undo() {
  using enum LoseDisk::Kind;
  const auto act = [&](const LoseDisk& loss) { is_retired_ ? perform(loss) : decide(loss); };
  for (const auto& [number, mistake] : std::map(mistakes_)) {
    const Machine& machine = machine_at(number);
    const bool is_varied = !is_retired_ && prng_.chance(1, 3);
    if (mistake == damage_briefly) {
      act({number, undo_damage});
    } else if (mistake == force_by_mistake) {
      act({number, is_varied ? wipe : give_back});
    } else {
      // Under a member that has booted, a mount has no effect.
      act({number, !machine.disks().has_run() && (is_varied || machine.disks().has_stray()) ? give_back : mount});
    }
  }
}

bool DiskLosses::make_mistake() {
  using enum LoseDisk::Kind;
  if (!std::ranges::all_of(machines_, is_whole)) return false;
  const std::uint64_t number = 1 + prng_.below(machines_.size());
  switch (plan_.newcomers == 0 && plan_.members >= 3 ? prng_.below(6) : 0) {
    case 0:
      start_unmounted(number);
      break;
    case 1:
      ++majorities_;
      if (prng_.chance(1, 2)) nemesis_at(number).suffer(PowerOff{number});
      for (const std::uint64_t other : draw_order(plan_, prng_)) {
        if (other != number) decide({other, unmount});
      }
      break;
    case 2:
    case 3:
      damage_two();
      break;
    default:
      // The flag is left over when the volume is lost, or it is given to a member of a healthy cluster.
      if (prng_.chance(1, 3)) decide({number, wipe});
      decide({number, force_by_mistake});
  }
  return !mistakes_.empty();
}

void DiskLosses::start_unmounted(std::uint64_t number) {
  const Machine& machine = machine_at(number);
  const auto knows_it = [&](const auto& one) {
    const Member* const member = one.get() == &machine || one->is_down() ? nullptr : one->members().find(machine.id());
    return member != nullptr && member->data_id.is_known();
  };
  // A second voter would rightly begin again under its id, and the oracles do not forget a member.
  if (!machine.is_admitted() || std::ranges::none_of(machines_, knows_it)) return;
  decide({number, LoseDisk::Kind::unmount});
}

void DiskLosses::on_first_boot(std::uint64_t number) {
  if (plan_.is_scripted || is_spent() || !mistakes_.empty()) return;
  const auto is_other_whole = [&](const auto& one) { return one.get() == &machine_at(number) || is_whole(one); };
  if (machine_at(number).disks().is_in_doubt()) operator_.hurry();
  if (machine_at(number).disks().is_in_doubt() || !std::ranges::all_of(machines_, is_other_whole) ||
      !prng_.chance(1, 4))
    return;
  newcomer_ = number;
  timer_ = world_.after(draw_odd_pause(prng_, {}, plan_.heartbeat_interval), *this);
}

void DiskLosses::damage_two() {
  if (damages() > 1) return;
  ++pairs_;
  std::vector<std::uint64_t> numbers = draw_order(plan_, prng_);
  numbers.resize(2);
  for (const std::uint64_t number : numbers) {
    const std::vector<std::string> segments = machine_at(number).disks().segments();
    if (!segments.empty()) decide({number, LoseDisk::Kind::damage_briefly, {segments.back(), head_offset}});
  }
}

void DiskLosses::lose(std::uint64_t number) {
  using enum LoseDisk::Kind;
  const Machine& machine = machine_at(number);
  if (!machine.is_admitted() || !can_spare(machine)) return;
  last_ = number;
  // Without a word, so that the peers notice it late.
  if (prng_.chance(1, 4)) nemesis_at(number).suffer(PowerOff{number});
  if (machine.disks().has_wiped_disk() && prng_.chance(1, 3)) return decide({number, give_back});
  const std::optional<Flip> flip = prng_.chance(1, 2) ? draw_flip(machine.files(), prng_) : std::nullopt;
  const bool may_damage = flip && flip->path.starts_with("member/") && !machine.launcher().is_waiting() &&
                          (!flip->path.ends_with("identity") || flip->offset >= format_line_bytes) &&
                          !machine.disks().has_stray() && damages() < 3;
  const bool may_lose_log =
      machine.disks().has_run() && !machine.launcher().is_waiting() && !machine.disks().is_damaged() && damages() < 3;
  const LoseDisk::Kind kind = may_lose_log && prng_.chance(1, 3) ? wipe_log : prng_.chance(1, 2) ? wipe : wipe_member;
  may_damage ? decide({number, damage, *flip}) : decide({number, kind});
  if (may_damage && prng_.chance(1, 2)) nemesis_at(number).suffer(Kill{number});
}

bool DiskLosses::can_spare(const Machine& machine) const {
  // The first founder would rightly begin again under its id, and the oracles know only one cluster.
  const auto has_run = [](const auto& one) { return one->disks().has_run(); };
  if (machine.disks().has_run() && std::ranges::count_if(machines_, has_run) == 1) return false;
  const auto in_doubt = static_cast<std::uint64_t>(std::ranges::count_if(
      machines_, [&](const auto& one) { return one.get() == &machine || one->disks().is_in_doubt(); }));
  if (plan_.newcomers == 0) return in_doubt <= (plan_.members - 1) / 2;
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
  return machine.status().is_learner || (conf.voters.size() >= 3 && conf.learners.size() < plan_.tuning.max_learners);
}

void DiskLosses::decide(const LoseDisk& loss) {
  record(loss);
  perform(loss);
}

void DiskLosses::perform(const LoseDisk& loss) {
  using enum LoseDisk::Kind;
  Machine& machine = machine_at(loss.member);
  mistakes_.erase(loss.member);
  const bool lacks_disk = (loss.kind == give_back || loss.kind == mount) && !machine.disks().has_wiped_disk();
  const bool is_too_late = loss.kind == mount && (machine.disks().has_run() || machine.disks().has_stray());
  if (!plan_.tuning.rejoins || !machine.is_admitted() || lacks_disk || is_too_late) return;
  if (trace_.is_wanted()) trace_.add(world_.now(), "fate", action_text(loss));
  ++losses_[static_cast<std::size_t>(loss.kind)];
  during_replacement_ += std::ranges::any_of(
      machines_, [](const auto& one) { return !one->is_down() && one->members().replacement().has_value(); });
  if (loss.kind == unmount || loss.kind == damage_briefly || loss.kind == force_by_mistake)
    mistakes_[loss.member] = loss.kind;
  if (loss.kind == damage || loss.kind == damage_briefly) return machine.disks().damage(loss.flip);
  if (loss.kind == mount) return machine.disks().mount();
  if (loss.kind == undo_damage && !machine.is_down()) return machine.disks().undo_damage();
  machine.launcher().end_start();
  if (!machine.is_down()) machine.kill();
  if (loss.kind == undo_damage) machine.disks().undo_damage();
  if (loss.kind == corrupt) machine.disks().corrupt();
  if (loss.kind == give_back) machine.disks().give_back();
  if (loss.kind == wipe_log) machine.disks().wipe_log();
  if (loss.kind == force_by_mistake) machine.disks().force_by_mistake();
  if (loss.kind == wipe || loss.kind == unmount || loss.kind == wipe_member)
    machine.disks().wipe(loss.kind != wipe_member);
  nemesis_at(loss.member).on_down();
}

void DiskLosses::retire() {
  is_retired_ = true;
  timer_.cancel();
  undo();
  for (std::uint64_t number = 1; number <= machines_.size(); ++number) {
    if (machine_at(number).disks().is_damaged()) nemesis_at(number).perform(Kill{number});
  }
}

void DiskLosses::count(Counts& counts) const {
  using enum LoseDisk::Kind;
  if (plan_.disk_losses == 0) return;
  counts.add("fault: a disk is wiped for good", of(wipe) + of(wipe_member));
  counts.add("fault: a disk is damaged for good", of(damage));
  counts.add("fault: a wiped disk comes back", of(give_back));
  counts.add("fault: the log alone is lost", of(wipe_log));
  counts.add("fault: a volume is mounted late", of(mount));
  counts.add("fault: a disk is wiped before publication", early_wipes_);
  counts.add("fault: two running members are damaged", pairs_);
  counts.add("fault: a member is forced by mistake", of(force_by_mistake));
  counts.add("fault: a disk is lost during a replacement", during_replacement_);
  counts.add("fault: all disks but one are wiped", majorities_);
}

}  // namespace metastore::sim
