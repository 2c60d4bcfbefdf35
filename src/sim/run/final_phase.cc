#include "sim/run/final_phase.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "sim/oracles/liveness/quorum.h"

namespace metastore::sim {
namespace {

/// The bound of liveness is this multiple of the slowest part of a run, for example an election timeout (see
/// final_bound).
constexpr std::int64_t final_phase_multiple = 50;
/// Their replies are ignored.
constexpr std::uint64_t requests_beside_a_write = 8;

}  // namespace

void FinalPhase::begin() {
  faults_.retire();
  for (const auto& machine : machines_) machine->heal();
  // Faults excuse most lost notes of an archive. So one step of the clock comes after them.
  if (stage_.plan.tuning.archives && stage_.plan.fault_weights[static_cast<std::size_t>(Fault::clock_jump)] > 0) {
    Prng prng(stage_.plan.seed, "last step of the clock");
    for (const auto& machine : machines_) machine->jump(Duration::seconds(prng.between(-10'000'000, 10'000'000)));
  }
  faults_.partitions.retire();
  network_.heal();
  transports_.heal();
  break_rest();
  stage_.is_final = true;
  stage_.final_since = stage_.world.now();
  const LeaseTerms& terms = stage_.oracles.terms_of_leases();
  stage_.silence = Duration::seconds(stage_.plan.ttl_seconds_max + terms.ttl_seconds_min) + terms.grace +
                   terms.slack(stage_.history) * 2;
  for (const auto& watcher : clients_.watchers) watcher->retire();
  for (const auto& lease_client : clients_.lease_clients) lease_client->retire();
  clients_.writer.start();
  if (rest_.empty()) write_on();
  liveness_.on_faults_ended(stage_.world.now(), final_bound(), !rest_.empty());
}

void FinalPhase::on_event(bool has_happened) {
  if (auto violation = liveness_.on_event(stage_.world.now(), has_happened))
    stage_.oracles.fail(with_recoverability(*violation));
  if (checkup_.has_begun() && stage_.plan.ends_with_sickness) {
    if (!faults_.sickness.has_begun() && checkup_.go_on()) faults_.sickness.begin();
    is_over_ = faults_.sickness.is_over();
  } else if (checkup_.has_begun() && stage_.plan.ends_with_bulk_jobs) {
    if (!faults_.bulk_jobs.has_begun() && checkup_.go_on()) faults_.bulk_jobs.begin();
    is_over_ = faults_.bulk_jobs.is_over();
  } else if (checkup_.has_begun()) {
    if (!faults_.repairs.has_begun() && checkup_.go_on()) faults_.repairs.begin(final_bound());
    is_over_ = faults_.repairs.is_over();
  } else if (has_begun()) {
    check();
  }
}

void FinalPhase::check() {
  if (stage_.writes_on) {
    see_who_lags();
    flood_beside_writer();
  }
  if (stage_.answered_at && !liveness_.recovery()) liveness_.on_answer(*stage_.answered_at);
  const Served served = {.is_written = clients_.writer.written() > 0,
                         .is_read = clients_.surveyor().has_concluded() && clients_.surveyor().is_idle(),
                         .have_leases_ended = are_leases_audited(),
                         .have_watchers_been_told = has_everything_been_told(),
                         .answers = count_progress()};
  if (served.is_everybody_served() && rest_.empty() && have_members_caught_up() && have_archives_caught_up()) {
    std::vector<ArchiveDisk*> archives;
    for (const auto& machine : machines_) {
      if (!machine->is_down()) machine->check_invariants();
      if (stage_.plan.tuning.archives && machine->archive().is_trusted) archives.push_back(&machine->archive());
    }
    if (stage_.history.is_complete()) stage_.oracles.conclude(stage_.history, archives, stage_.world.now());
    clients_.stop();
    is_over_ = !stage_.plan.has_checkup;
    return checkup_.begin(final_bound());
  }
  if (auto violation = liveness_.on_served(stage_.world.now(), served))
    stage_.oracles.fail(with_recoverability(*violation));
  if (served.is_everybody_served() && !rest_.empty()) heal_rest();
}

bool FinalPhase::has_everything_been_told() const {
  // A backup cannot turn to another member.
  return (!rest_.empty() || clients_.backup_client.is_idle()) && clients_.stalling.is_idle() &&
         std::all_of(clients_.watchers.begin(), clients_.watchers.end(),
                     [](const auto& watcher) { return watcher->has_concluded(); });
}

bool FinalPhase::are_leases_audited() const {
  return clients_.auditor.audited() >= stage_.history.leases().size() && clients_.auditor.is_idle();
}

bool FinalPhase::have_members_caught_up() {
  if (std::ranges::any_of(machines_, [](const auto& machine) { return machine->is_draining(); })) return false;
  if (machines_.size() == 1) return true;
  if (!faults_.cluster_operator.has_admitted_all() || !faults_.moves.are_complete() || stage_.writes_on) return false;
  if (!owed_) {
    owed_ = LogIndex();
    for (const auto& machine : machines_) {
      if (!machine->is_down()) owed_ = std::max(*owed_, machine->status().commit_index);
    }
  }
  return std::all_of(machines_.begin(), machines_.end(), [&](const auto& machine) {
    return !machine->is_admitted() ||
           (!machine->is_down() && machine->status().applied_index >= *owed_ && !machine->members().replacement());
  });
}

bool FinalPhase::have_archives_caught_up() {
  if (!stage_.plan.tuning.archives) return true;
  return std::ranges::all_of(machines_, [&](const auto& machine) {
    if (machine->is_down()) return true;
    if (!owed_) owed_ = machine->status().commit_index;
    return machine->has_archived(*owed_);
  });
}

void FinalPhase::break_rest() {
  const auto& weights = stage_.plan.rest_weights;
  // While members may be added or removed, the set of voters is not certain.
  if (machines_.size() == 1 || weights == std::array<std::uint32_t, rest_kinds>{} ||
      faults_.cluster_operator.may_change())
    return;
  // Such a member may stop at any moment, or need all others for its replacement.
  if (std::ranges::any_of(machines_, [](const auto& machine) { return machine->disks().is_in_doubt(); })) return;
  // With --auto-rejoin, a member that was added needs a leader before it can start.
  const auto is_new = [](const auto& machine) { return machine->is_admitted() && !machine->disks().has_run(); };
  if (stage_.plan.tuning.rejoins && std::ranges::any_of(machines_, is_new)) return;
  const std::vector<std::vector<MemberId>> known = configurations();
  // Before any member has started, all would seem dispensable.
  if (known.empty()) return;
  Prng prng(stage_.plan.seed, "rest");
  std::vector<std::optional<MemberId>> running;
  for (const auto& machine : machines_) {
    running.push_back(machine->is_admitted() ? std::optional(machine->id()) : std::nullopt);
  }
  rest_ = draw_dispensable(running, known, prng);
  for (const std::size_t i : rest_) {
    const auto kind = static_cast<Rest>(prng.weighted(weights.data(), weights.size()));
    ++rest_counts_[static_cast<std::size_t>(kind)];
    faults_.nemeses[i]->stay_broken(kind);
    transports_.at(i).set_out_of_reach(true);
    for (Site other = 1; kind == Rest::cut_off && other <= machines_.size(); ++other) {
      network_.cut(i + 1, other);
      network_.cut(other, i + 1);
    }
  }
}

void FinalPhase::heal_rest() {
  for (const std::size_t i : std::exchange(rest_, {})) {
    faults_.nemeses[i]->recover();
    transports_.at(i).set_out_of_reach(false);
  }
  network_.heal();
  write_on();
  liveness_.on_faults_ended(stage_.world.now(), final_bound(), false);
}

void FinalPhase::write_on() {
  if (!stage_.plan.writes_on) return;
  for (std::size_t i = 0; i < machines_.size(); ++i) {
    if (!machines_[i]->is_admitted() && !stage_.plan.adds_only_learners) continue;
    lags_.insert(i);
    if (!machines_[i]->is_down()) behind_ = std::max(behind_, machines_[i]->status().commit_index);
  }
  stage_.writes_on = true;
  clients_.writer.start();
}

void FinalPhase::see_who_lags() {
  const std::size_t before = lags_.size();
  std::erase_if(lags_, [this](std::size_t i) {
    const Machine& machine = *machines_[i];
    if (!machine.is_admitted()) return !stage_.plan.adds_only_learners || faults_.cluster_operator.has_admitted_all();
    if (machine.is_down()) return false;
    const LogIndex applied = machine.status().applied_index;
    if (applied <= behind_ || applied <= machine.compacted_index()) return false;
    if (!stage_.plan.adds_only_learners || !machine.status().is_learner) return true;
    // These writes are slower than its link, so it must also reach the newest of them.
    const bool is_level = applied.plus(2 * requests_beside_a_write) >= stage_.oracles.raft().commits.committed();
    level_learners_ += is_level;
    return is_level;
  });
  caught_up_ += before - lags_.size();
  stage_.writes_on = !lags_.empty();
}

void FinalPhase::flood_beside_writer() {
  if (std::exchange(written_, clients_.writer.written()) == clients_.writer.written()) return;
  const std::optional<std::uint64_t> leading = leading_machine(machines_);
  if (!leading.has_value()) return;
  const Plan& plan = stage_.plan;
  if (machines_[*leading - 1]->replica().raft().conf_state().voters.size() == 1) {
    // An only voter waits for no network, and no learner can follow writes that are faster than its link. So the writer
    // leaves a learner three round trips on average. Under drawn limits, each may carry only one entry.
    stage_.write_pause_max = (plan.entry_time() + plan.disk.report_max + plan.tuning.task_lag * 4) * 6;
    if (!plan.adds_only_learners) return;
  }
  faults_.cluster_operator.perform(Flood{*leading, requests_beside_a_write * (plan.adds_only_learners ? 3 : 1)});
}

std::uint64_t FinalPhase::count_progress() {
  // Writes without an acknowledgment give the surveyor ever more to read. Its replies are no progress then.
  const bool is_more_written = clients_.writer.written() == 0 || stage_.writes_on;
  // Megabytes of events may need longer than the bound on a slow network.
  const std::uint64_t answers = stage_.history.surveys().size() + clients_.auditor.audited() + stage_.revisions_watched;
  const std::uint64_t before = std::exchange(answers_, answers);
  if (!is_more_written) progress_ += answers - before;
  return progress_ + caught_up_;
}

Violation FinalPhase::with_recoverability(Violation violation) const {
  std::vector<MemberId> running;
  for (std::size_t i = 0; i < machines_.size(); ++i) {
    const Machine& machine = *machines_[i];
    const bool is_broken = std::ranges::contains(rest_, i);
    if (machine.is_admitted() && !is_broken) running.push_back(machine.id());
  }
  violation.message += " (" + stage_.oracles.raft().durable_logs.verdict(running, configurations()) + ")";
  return violation;
}

std::vector<std::vector<MemberId>> FinalPhase::configurations() const {
  std::vector<std::vector<MemberId>> all;
  for (const auto& machine : machines_) {
    if (!machine->is_admitted()) continue;
    for (std::vector<MemberId>& voters : machine->configurations()) all.push_back(std::move(voters));
  }
  return all;
}

Duration FinalPhase::final_bound() const {
  const Duration slowest = std::max({stage_.plan.election_timeout, stage_.plan.patience_max,
                                     stage_.plan.disk.work_max + stage_.plan.disk.stall, stage_.plan.network.delay_max,
                                     stage_.plan.peers.network.connect_delay_max,
                                     Duration::seconds(stage_.plan.ttl_seconds_max), Duration::seconds(1)});
  // Requests whose clients have given up still wait for the log, as many as a leader allows. In the worst case, each is
  // written and sent alone. The multiple has room for a series of stalls.
  const std::uint64_t backlog = std::min(stage_.history.forsaken(), stage_.plan.limits.proposals_pending_max);
  const Duration bound = slowest * final_phase_multiple + stage_.plan.entry_time() * static_cast<std::int64_t>(backlog);
  return stage_.history.leases().empty() ? bound : bound + stage_.silence;
}

std::optional<RecoveryTime> FinalPhase::recovery() const {
  const std::optional<Duration> time = liveness_.recovery();
  if (!time) return std::nullopt;
  const bool is_by_quorum = std::any_of(rest_counts_.begin(), rest_counts_.end(), [](auto count) { return count > 0; });
  return RecoveryTime{*time, stage_.plan.election_timeout, is_by_quorum};
}

void FinalPhase::count(Counts& counts) const {
  constexpr std::string_view rests[] = {"down", "cut off", "its disk fails", "paused"};
  for (std::size_t kind = 0; kind < rest_kinds; ++kind) {
    counts.add("fault: stays broken while a quorum serves, " + std::string(rests[kind]), rest_counts_[kind]);
  }
  if (stage_.plan.writes_on) counts.add("mark: members that caught up while more was written", caught_up_);
  if (stage_.plan.adds_only_learners)
    counts.add("mark: learners that caught up with an only voter under writes", level_learners_);
}

}  // namespace metastore::sim
