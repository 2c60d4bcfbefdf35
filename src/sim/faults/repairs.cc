#include "sim/faults/repairs.h"

#include <algorithm>
#include <utility>

#include "core/raft/quorum.h"
#include "sim/transport/wire.h"
#include "storage/recovery.h"

namespace metastore::sim {
namespace {

constexpr const char* found_mark = "mark: scrubs that found damage";
constexpr const char* backup_mark = "mark: backups that failed for damage";
constexpr const char* scrubbed_mark = "mark: members replaced after a scrub";
constexpr const char* refused_mark = "mark: wiped first members that began no second cluster";
constexpr const char* stopped_mark = "mark: second clusters that stopped by themselves";
constexpr const char* split_mark = "mark: members replaced after a second cluster";
constexpr const char* majority_mark = "mark: corruption verdicts of a majority";
constexpr const char* tie_mark = "mark: corruption verdicts without a majority";
constexpr const char* start_mark = "mark: corruption verdicts at a start";
constexpr const char* outvoted_mark = "mark: members replaced after a corruption verdict";

/// A member dials each peer at least once a second. With longer delays, its roster may miss a first start's 1.5 s.
constexpr Duration prompt_delay_max = Duration::milliseconds(80);

bool can_restart(const Machine& machine, Prng prng) {
  FilesSim copy(prng);
  copy.copy_from(machine.files());
  EnginesSim engines(copy);
  return storage::recover(copy, engines, machine.replica().config().limits, {}).ok();
}

/// A member that has not caught up may still have the alarm of the checkup.
std::set<MemberId> alarmed_members(const std::vector<std::unique_ptr<Machine>>& machines) {
  std::set<MemberId> alarmed;
  for (const auto& machine : machines) {
    if (!machine->is_ready() || !machine->status().is_leader) continue;
    for (const kv::Alarm& alarm : machine->status().alarms) {
      if (alarm.type == kv::AlarmType::corrupt) alarmed.insert(alarm.member);
    }
  }
  return alarmed;
}

}  // namespace

void Repairs::begin(Duration bound) {
  bound_ = bound;
  go_on();
  run();
}

void Repairs::run() {
  if (has_taken(bound_)) return fail("it takes too long until " + std::string(awaited_));
  if (stray_boots_max_ && victim().launcher().stray_boots() > *stray_boots_max_)
    return fail("it serves a second cluster while the operator waits until " + std::string(awaited_));
  (this->*step_)();
  if (!is_over()) timer_ = world_.after(draw_odd_pause(prng_, {}, plan_.heartbeat_interval), *this);
}

void Repairs::await(Step step, std::string_view what) {
  trace_.add(world_.now(), "operator", "waits until " + std::string(what));
  step_ = step;
  awaited_ = what;
  since_ = world_.now();
}

void Repairs::fail(const std::string& what) {
  stage_.oracles.fail({Oracle::finds_damage, world_.now(), "machine " + std::to_string(victim_) + ": " + what});
}

bool Repairs::is_at_rest() {
  leader_ = leading_machine(machines_).value_or(0);
  if (leader_ == 0 || !operator_.has_admitted_all()) return false;
  const Machine& leader = machine_at(leader_);
  return std::ranges::all_of(machines_, [&](const auto& one) {
    return !one->is_admitted() ||
           (one->is_ready() && !one->is_draining() && one->status().leader == leader.id() &&
            one->members().hash() == leader.members().hash() && !one->members().replacement() &&
            one->status().applied_index >= std::max(leader.replica().raft().conf_index(), one->compacted_index()));
  });
}

std::uint64_t Repairs::draw_running(std::uint64_t except) {
  for (const std::uint64_t number : draw_order(plan_, prng_)) {
    if (number != except && !machine_at(number).is_down()) return number;
  }
  UNREACHABLE();
}

void Repairs::choose(std::uint64_t victim) {
  victim_ = victim;
  victim_id_ = machine_at(victim).id();
  boots_ = machine_at(victim).boots();
  voters_ = machine_at(leader_).replica().raft().conf_state().voters.size();
  is_replaceable_ = plan_.tuning.rejoins && voters_ >= 3;
}

void Repairs::begin_next() {
  if (plan_.is_in_memory || (!will_damage_ && !will_split_ && !will_corrupt_)) return end();
  if (!is_at_rest()) return;
  const Machine& leader = machine_at(leader_);
  const auto running = std::ranges::count(machines_, false, &Machine::is_down);
  // A member on an outdated copy has stopped for good. A learner takes the place that a replacement needs.
  if (running != std::ssize(leader.members().all())) return end();
  if (plan_.tuning.rejoins && !leader.replica().raft().conf_state().learners.empty()) return end();
  // A checkup that was cut short may have left its alarm.
  if (leader.replica().applier().alarms().is_raised(kv::AlarmType::corrupt)) return end();
  choose(draw_running());
  if (std::exchange(will_split_, false)) return await(&Repairs::grow, "the cluster has three voters");
  // Old damage could be found as well, and a disk with too many damaged directories counts as failing.
  const auto is_put_aside = [](const std::string& name) { return name.starts_with("identity.damaged-"); };
  if (plan_.tuning.rejoins &&
      (victim().disks().is_damaged() || std::ranges::count_if(victim().files().names_in("member"), is_put_aside) > 1))
    return end();
  if (std::exchange(will_damage_, false)) return await(&Repairs::damage, "the scrub ends a pass");
  will_corrupt_ = false;
  if (running > 1) corrupt();
}

void Repairs::see_replacement() {
  if (!is_at_rest() || victim().id() == victim_id_) return;
  const Replica& leader = machine_at(leader_).replica();
  if (leader.raft().conf_state().voters.size() != voters_) return fail("its replacement changes the number of voters");
  if (leader.applier().alarms().is_raised(kv::AlarmType::corrupt)) return fail("the alarm outlasts its replacement");
  counts_.add(std::string(cause_), 1);
  stray_boots_max_.reset();
  go_on();
}

// --- Damage under a running member -----------------------------------------------------------------------------------

void Repairs::damage() {
  // The first pass after a start may stop the member.
  if (victim().is_down() || victim().scrub().passes() == 0 || !transports_.of(victim_).is_open()) return;
  passes_ = victim().scrub().passes();
  boots_ = victim().boots();
  await(&Repairs::see_backup, "a backup of the damaged member ends");
  backup_.emplace(stage_, transports_.of(victim_), Duration(), victim().status().applied_index, restored_);
  // The recorder reads rows too.
  if (plan_.tuning.trace_bytes == 0 && prng_.chance(1, 2))
    return victim().disks().damage_last_row(prng_.chance(1, 2) ? Table::records : Table::members);
  const std::vector<std::string> segments = victim().disks().segments();
  const std::string& path = segments[prng_.chance(1, 3) ? segments.size() - 1 : prng_.below(segments.size())];
  const std::uint64_t written = victim().files().contents(path).find_last_not_of('\0');
  victim().disks().damage({path, prng_.below(written), static_cast<unsigned>(prng_.below(8))});
}

void Repairs::see_backup() {
  if (!backup_->is_over()) return;
  if (backup_->error().value_or("").contains(text(ErrorCode::unreadable_database))) {
    counts_.add(backup_mark, 1);
    if (!victim().is_down() && victim().boots() == boots_ && !victim().scrub().finding())
      return fail("the damage that has failed a backup is no finding of the scrub");
  }
  backup_.reset();
  await(&Repairs::see_scrub, "the scrub finds the damage");
}

void Repairs::see_scrub() {
  if (victim().is_down() || victim().boots() != boots_) {
    if (!victim().was_replaced(victim_id_)) return fail("it stops for damage that only its scrub or a backup can know");
  } else if (!victim().scrub().finding()) {
    // The first pass may have been beyond the place.
    if (victim().scrub().passes() < passes_ + 2) return;
    if (victim().disks().engines().has_damaged_row() || !can_restart(victim(), prng_))
      return fail("its scrub finds nothing, but a restart would fail");
    victim().disks().undo_damage();
    return go_on();
  } else if (is_replaceable_ && !victim().was_replaced(victim_id_)) {
    return;
  }
  counts_.add(found_mark, 1);
  cause_ = scrubbed_mark;
  if (is_replaceable_) return await(&Repairs::see_replacement, "the damaged member is replaced");
  victim().disks().undo_damage();
  await(&Repairs::see_mended, "the scrub finds the mended files whole");
}

void Repairs::see_mended() {
  if (victim().is_down() || victim().boots() != boots_) return fail("it stops, although it cannot be replaced");
  if (!victim().scrub().finding()) go_on();
}

// --- A second cluster ------------------------------------------------------------------------------------------------

void Repairs::grow() {
  if (!is_at_rest() || operator_.may_change()) return;
  // The flags of this machine name no other member.
  const std::uint64_t founder = plan_.members == 1 ? 1 : plan_.tuning.stale_flags;
  if (!plan_.tuning.rejoins || founder == 0 || founder > plan_.members) return go_on();
  choose(founder);
  if (victim().is_down() || victim().is_newcomer()) return go_on();
  if (!is_replaceable_) {
    const auto spare = std::ranges::find(machines_, false, &Machine::is_admitted);
    const auto is_in_doubt = [](const auto& one) { return one->disks().is_in_doubt(); };
    if (spare == machines_.end() || std::ranges::any_of(machines_, is_in_doubt)) return go_on();
    const auto number = static_cast<std::uint64_t>(spare - machines_.begin()) + 1;
    return operator_.perform(ChangeMembers{leader_, ChangeMembers::Kind::add, number});
  }
  if (plan_.peers.network.delay_max > prompt_delay_max) return split_off();
  victim().launcher().set_plain_flags(true);
  disk_losses_.perform({victim_, LoseDisk::Kind::wipe});
  stray_boots_max_ = victim().launcher().stray_boots();
  await_refusal(&Repairs::see_first_start, "the wiped member exits beside its running cluster");
}

void Repairs::await_refusal(Step step, std::string_view what) {
  refusals_ = victim().launcher().second_cluster_refusals();
  await(step, what);
}

void Repairs::see_first_start() {
  if (!is_refused()) return;
  counts_.add(refused_mark, 1);
  CutLinks cut;
  partitions_.isolate(victim_, cut);
  partitions_.perform(cut);
  await_refusal(&Repairs::see_start_out_of_reach, "the wiped member exits although it is cut off");
}

void Repairs::see_start_out_of_reach() {
  if (is_refused()) split_off();
}

void Repairs::split_off() {
  has_plain_flags_ = prng_.chance(1, 2);
  victim().launcher().set_plain_flags(has_plain_flags_);
  CutLinks cut;
  partitions_.isolate(victim_, cut);
  partitions_.perform(cut);
  disk_losses_.perform({victim_, LoseDisk::Kind::wipe});
  stray_boots_max_.reset();
  await(&Repairs::see_second_cluster, "the member that is cut off begins a second cluster");
}

void Repairs::see_second_cluster() {
  if (!victim().launcher().runs_stray() || !prng_.chance(1, 8)) return;
  partitions_.perform(Mend{});
  stray_boots_max_ = victim().launcher().stray_boots();
  await(&Repairs::see_second_cluster_end, "the second cluster stops");
}

void Repairs::see_second_cluster_end() {
  if (victim().launcher().runs_stray()) return;
  counts_.add(stopped_mark, 1);
  await_refusal(&Repairs::see_marked_start, "the second cluster refuses to start");
}

void Repairs::see_marked_start() {
  if (has_plain_flags_ && !is_refused()) return;
  victim().launcher().set_plain_flags(false);
  cause_ = split_mark;
  await(&Repairs::see_replacement, "the member of the second cluster is replaced");
}

// --- A state that differs --------------------------------------------------------------------------------------------

void Repairs::corrupt() {
  // An only voter is its own majority.
  if (voters_ == 1) choose(draw_running(leader_));
  const std::vector<MemberId> voters = victim().replica().raft().conf_state().voters;
  std::size_t sound = voters_ - (std::ranges::contains(voters, victim_id_) ? 1 : 0);
  may_get_majority_ = sound * 2 > voters_;
  if (voters_ >= 3 && prng_.chance(1, 4)) {
    const std::uint64_t absent = draw_running(victim_);
    if (std::ranges::contains(voters, machine_at(absent).id())) --sound;
    const std::optional<StateHash>& last = machine_at(absent).replica().compared_hash();
    may_have_voted_ = may_get_majority_ && last && last->index > victim().checkpointed();
    nemesis_at(absent).stay_broken(Rest::down);
    // A replacement may begin, but the members never come to rest.
    is_replaceable_ = false;
  }
  is_outvoted_ = sound * 2 > voters_;
  suspects_ = {victim_id_};
  for (const auto& machine : machines_) {
    if (!is_outvoted_ && !plan_.tuning.checks_at_start && !machine->is_down()) suspects_.insert(machine->id());
  }
  nemesis_at(victim_).suffer(Kill{victim_});
  victim().disks().corrupt();
  await(&Repairs::see_verdict, "the corrupt member is found");
}

void Repairs::see_verdict() {
  const std::set<MemberId> alarmed = alarmed_members(machines_);
  for (const auto& machine : machines_) {
    if (machine->is_down()) continue;
    // A snapshot has healed the member or spread its row, or there was no checkpoint.
    if (Disks::has_corrupt_row(machine->replica()) != (machine->id() == victim_id_)) return end();
    if (may_get_majority_ && alarmed.size() > 1 && !has_taken(machine->replica().config().request_timeout() / 2))
      return fail("sound members get the alarm before the missing one could report");
  }
  if (!check_sides()) return;
  const bool is_at_start = plan_.tuning.checks_at_start;
  const bool has_stopped = victim().boots() > boots_ + (victim().is_down() ? 0 : 1);
  const bool must_stop = plan_.tuning.rejoins && is_outvoted_;
  // With that vote, the leader knows a majority, although the victim can find none.
  const std::set<MemberId>& found = may_have_voted_ && alarmed == std::set{victim_id_} ? alarmed : suspects_;
  const auto has_found_out = [&](const auto& machine) {
    return machine->is_down() ? machine.get() != &victim()
                              : !found.contains(machine->id()) || (machine->is_ready() && machine->status().differs);
  };
  // While a sound member lags, the victim is only tied.
  const bool has_verdict = !is_outvoted_ || (!victim().is_down() && victim().replica().is_outvoted());
  const bool has_alarms = is_at_start || alarmed == found;
  if (must_stop ? has_stopped : has_alarms && has_verdict && std::ranges::all_of(machines_, has_found_out)) {
    counts_.add(is_outvoted_ ? majority_mark : tie_mark, 1);
    counts_.add(start_mark, is_at_start);
    cause_ = outvoted_mark;
    if (!must_stop) return tempt_victim();
    return is_replaceable_ ? await(&Repairs::see_replacement, "the corrupt member is replaced") : end();
  }
  // Without an interval, only entries lead to the next comparison.
  const std::optional<std::uint64_t> leading = leading_machine(machines_);
  if (plan_.tuning.check_interval > Duration() || has_alarms || !leading || world_.now() < asks_at_) return;
  asks_at_ = world_.now() + plan_.entry_time() * 8 + Duration::milliseconds(50);
  operator_.perform(Flood{*leading, 4});
}

bool Repairs::check_sides() {
  const std::set<MemberId> alarmed = alarmed_members(machines_);
  const bool is_at_start = plan_.tuning.checks_at_start;
  const auto is_excluded = [this](const auto& machine) {
    return !machine->is_down() && machine->status().differs && !suspects_.contains(machine->id());
  };
  std::string_view wrong;
  if (!std::ranges::includes(suspects_, alarmed)) wrong = "a member of the majority gets the alarm";
  if (is_at_start && !alarmed.empty()) wrong = "the check at its start raises an alarm";
  if (std::ranges::any_of(machines_, is_excluded)) wrong = "a sound member stops serving keys";
  // Between two looks, it may have stopped and been replaced.
  if (is_at_start && victim().is_ready() && victim().id() == victim_id_ && !victim().status().differs)
    wrong = "it serves in spite of the check at its start";
  if (!wrong.empty()) fail(std::string(wrong));
  return wrong.empty();
}

void Repairs::tempt_victim() {
  const auto submit = [this](std::uint64_t machine, kv::Method method, const std::string& message) {
    if (!transports_.of(machine).is_open()) return;
    stage_.history.asked_in_vain(1);
    transports_.of(machine).submit(method, Bytes::copy_of(message), plan_.election_timeout);
  };
  submit(victim_, kv::Method::range, encode_request(Get{.keys = all_keys(), .is_serializable = true}));
  if (const auto leading = leading_machine(machines_))
    submit(*leading, kv::Method::move_leader, encode_move_leader(victim_id_));
  await(&Repairs::see_exclusion, "the corrupt member has been asked for keys, and to lead");
}

void Repairs::see_exclusion() {
  if (victim().is_down() || victim().boots() > boots_ + 1) return fail("it stops, although it is not to be replaced");
  if (!Disks::has_corrupt_row(victim().replica())) return end();
  if (is_outvoted_ && victim().status().is_leader) return fail("it leads, although it is outvoted");
  if (!victim().status().differs) return fail("it serves again with its corrupt state");
  if (!check_sides() || !has_taken(plan_.election_timeout * 2)) return;
  if (!is_outvoted_) return end();
  nemesis_at(victim_).suffer(Kill{victim_});
  await(&Repairs::see_restart, "the outvoted member runs again");
}

void Repairs::see_restart() {
  if (!victim().is_down()) end();
}

void Repairs::count(Counts& counts) const {
  const auto add = [&](bool is_planned, const char* mark) {
    if (is_planned) counts.add(mark, counts_.of(mark));
  };
  const Tuning& tuning = plan_.tuning;
  add(plan_.ends_with_scrub, found_mark);
  add(plan_.ends_with_scrub, backup_mark);
  add(plan_.ends_with_scrub && tuning.rejoins, scrubbed_mark);
  add(plan_.ends_with_second_cluster && plan_.peers.network.delay_max <= prompt_delay_max, refused_mark);
  add(plan_.ends_with_second_cluster, stopped_mark);
  add(plan_.ends_with_second_cluster, split_mark);
  add(plan_.ends_with_corruption, majority_mark);
  add(plan_.ends_with_corruption, tie_mark);
  add(plan_.ends_with_corruption && tuning.checks_at_start, start_mark);
  add(plan_.ends_with_corruption && tuning.rejoins, outvoted_mark);
}

}  // namespace metastore::sim
