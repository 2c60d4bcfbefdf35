#include "sim/simulation.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "sim/checkers/quorum.h"

namespace metastore::sim {
namespace {

/// O8's bound is this multiple of the slowest part of a run, for example an election timeout (see final_bound).
constexpr std::int64_t final_phase_multiple = 50;
/// Their replies are ignored.
constexpr std::uint64_t requests_beside_a_write = 8;
/// The time after its deadline in which a request must get its reply.
constexpr Duration reply_patience_beyond_request_timeout = Duration::seconds(1);

Duration request_timeout(const Plan& plan) {
  Config config;
  config.election_timeout = election_timeout_max(plan);
  return config.request_timeout();
}

}  // namespace

Simulation::Simulation(const Plan& plan, bool is_trace_wanted, port::Task* told_of_actions, Timeline* timeline)
    : plan_(plan),
      trace_(is_trace_wanted),
      history_(plan_.user_clients(), plan_.origin == nullptr),
      workload_(plan_, history_),
      judge_(plan_, request_timeout(plan_) + reply_patience_beyond_request_timeout),
      actions_(told_of_actions),
      stage_{plan_, world_, history_, workload_, judge_, trace_, actions_, plan_.operations},
      network_(world_, Prng(plan_.seed, "network"), plan_.network, plan_.peers.network),
      transports_(world_, plan_, plan_.is_over_http2 ? &network_ : nullptr),
      partitions_(plan_, world_, network_, trace_, actions_),
      disasters_(plan_, world_, machines_, nemeses_, partitions_, trace_),
      operator_(plan_, world_, history_, machines_, nemeses_, transports_, trace_, actions_),
      leader_transfer_(stage_, transports_, machines_, partitions_),
      split_brain_(plan_, world_, machines_, nemeses_, operator_, partitions_, actions_),
      elect_during_install_(plan_, world_, machines_, nemeses_, operator_, leader_transfer_, actions_),
      sender_loss_(plan_, world_, machines_, nemeses_),
      deposed_leader_(plan_, world_, machines_, partitions_),
      users_(stage_, transports_),
      auditor_(stage_, transports_, Client::Role::auditor, plan_.all_clients() + 1),
      writer_(stage_, transports_, Client::Role::writer, plan_.all_clients() + 2) {
  if (plan_.origin != nullptr) {
    const Replica& recorded = *plan_.origin->replica;
    const raft::Mark committed = recorded.raft().mark_at(recorded.raft().commit_index());
    judge_.commits().begin_at(committed.index, committed.term);
    judge_.replay().begin_at(recorded.status().applied_index);
    history_.saw_revision(recorded.store().current_revision().value());
  }
  for (std::uint64_t number = 1; number <= plan_.machines(); ++number) {
    const Machine::Surroundings around = {plan_, world_, network_, judge_, history_, hash_, trace_, timeline};
    machines_.push_back(std::make_unique<Machine>(around, transports_.at(number - 1), number));
    nemeses_.push_back(std::make_unique<Nemesis>(plan_, world_, *machines_.back(), trace_, actions_, number));
  }
  for (std::uint64_t id = 0; id <= plan_.all_clients(); ++id) {
    const Client::Role role = id == 0               ? Client::Role::surveyor
                              : id <= plan_.clients ? Client::Role::worker
                                                    : Client::Role::hand;
    clients_.push_back(std::make_unique<Client>(stage_, transports_, role, id));
  }
  for (std::uint64_t id = 1; id <= plan_.watchers + plan_.lock_clients; ++id) {
    watchers_.push_back(std::make_unique<Watcher>(stage_, transports_, id));
  }
  for (std::uint64_t id = 1; id <= plan_.all_lease_clients(); ++id) {
    lease_clients_.push_back(std::make_unique<LeaseClient>(stage_, transports_, id));
  }
  if (plan_.leader_transfers > 0) {
    leader_transfer_.begin({clients_.back().get(), lease_clients_.back().get(), plan_.all_lease_clients()});
  }
  for (std::uint64_t id = 1; id <= plan_.lock_clients; ++id) {
    const std::uint64_t watcher = plan_.watchers + id;
    const std::uint64_t lease_client = plan_.lease_clients + id;
    const LockClient::Hands hands = {*clients_[plan_.clients + id], *watchers_[watcher - 1],
                                     *lease_clients_[lease_client - 1], watcher, lease_client};
    lock_clients_.push_back(std::make_unique<LockClient>(stage_, transports_, hands, id));
  }
}

Simulation::~Simulation() = default;

bool Simulation::step() {
  if (is_over_) return false;
  const bool has_happened = world_.step();
  for (std::size_t i = 0; i < machines_.size(); ++i) {
    if (machines_[i]->settle()) {
      nemeses_[i]->on_down();
    } else if (machines_[i]->take_image_step()) {
      nemeses_[i]->on_image_step();
    }
    if (machines_[i]->take_offer()) sender_loss_.on_offer(i + 1);
    if (machines_[i]->take_installing()) elect_during_install_.on_installing(i + 1);
    if (machines_[i]->take_leadership()) split_brain_.on_leader(i + 1);
  }
  backup_client_.on_event();
  judge_service();
  if (auto violation = liveness_.on_event(world_.now(), has_happened)) judge_.fail(with_recoverability(*violation));
  if (liveness_.have_faults_ended()) {
    judge_final_phase();
  } else if (is_workload_over() && is_everybody_idle()) {
    begin_final_phase();
  }
  if (judge_.violation()) is_over_ = true;
  return !is_over_;
}

Report Simulation::run() {
  while (step()) {
  }
  return report();
}

bool Simulation::is_workload_over() const {
  return has_played() && (plan_.is_scripted ? is_end_wanted_ : stage_.operations_left == 0);
}

bool Simulation::is_everybody_idle() const {
  return std::all_of(clients_.begin() + 1, clients_.end(), [](const auto& client) { return client->is_idle(); });
}

bool Simulation::has_everything_been_told() const {
  return std::all_of(watchers_.begin(), watchers_.end(), [](const auto& watcher) { return watcher->has_concluded(); });
}

bool Simulation::are_leases_audited() const {
  return auditor_.audited() >= history_.leases().size() && auditor_.is_idle();
}

bool Simulation::have_members_caught_up() {
  if (machines_.size() == 1) return true;
  if (!operator_.has_admitted_all() || stage_.writes_on) return false;
  if (!owed_) {
    owed_ = LogIndex();
    for (const auto& machine : machines_) {
      if (!machine->is_down()) owed_ = std::max(*owed_, machine->status().commit_index);
    }
  }
  return std::all_of(machines_.begin(), machines_.end(), [&](const auto& machine) {
    return !machine->is_admitted() || (!machine->is_down() && machine->status().applied_index >= *owed_);
  });
}

void Simulation::begin_final_phase() {
  disasters_.retire();
  operator_.retire();
  leader_transfer_.retire();
  split_brain_.retire();
  elect_during_install_.retire();
  sender_loss_.retire();
  deposed_leader_.retire();
  for (const auto& nemesis : nemeses_) nemesis->retire();
  for (const auto& machine : machines_) machine->heal();
  partitions_.retire();
  network_.heal();
  transports_.heal();
  break_rest();
  stage_.is_final = true;
  stage_.final_since = world_.now();
  const LeaseTerms& terms = judge_.terms_of_leases();
  stage_.silence =
      Duration::seconds(plan_.ttl_seconds_max + terms.ttl_seconds_min) + terms.grace + terms.slack(history_) * 2;
  for (const auto& watcher : watchers_) watcher->retire();
  for (const auto& lease_client : lease_clients_) lease_client->retire();
  writer_.start();
  if (rest_.empty()) write_on();
  liveness_.on_faults_ended(world_.now(), final_bound(), !rest_.empty());
}

void Simulation::break_rest() {
  const auto& weights = plan_.rest_weights;
  // While members may be added or removed, the set of voters is not certain.
  if (machines_.size() == 1 || weights == std::array<std::uint32_t, rest_kinds>{} || operator_.may_change()) return;
  const std::vector<std::vector<MemberId>> known = configurations();
  // Before any member has started, all would seem dispensable.
  if (known.empty()) return;
  Prng prng(plan_.seed, "rest");
  std::vector<std::optional<MemberId>> running;
  for (const auto& machine : machines_) {
    running.push_back(machine->is_admitted() ? std::optional(machine->id()) : std::nullopt);
  }
  rest_ = draw_dispensable(running, known, prng);
  for (const std::size_t i : rest_) {
    const auto kind = static_cast<Rest>(prng.weighted(weights.data(), weights.size()));
    ++rest_counts_[static_cast<std::size_t>(kind)];
    nemeses_[i]->stay_broken(kind);
    transports_.at(i).set_out_of_reach(true);
    for (Site other = 1; kind == Rest::cut_off && other <= machines_.size(); ++other) {
      network_.cut(i + 1, other);
      network_.cut(other, i + 1);
    }
  }
}

void Simulation::heal_rest() {
  for (const std::size_t i : std::exchange(rest_, {})) {
    nemeses_[i]->recover();
    transports_.at(i).set_out_of_reach(false);
  }
  network_.heal();
  write_on();
  liveness_.on_faults_ended(world_.now(), final_bound(), false);
}

void Simulation::write_on() {
  if (!plan_.writes_on) return;
  for (std::size_t i = 0; i < machines_.size(); ++i) {
    if (!machines_[i]->is_admitted()) continue;
    lags_.insert(i);
    if (!machines_[i]->is_down()) behind_ = std::max(behind_, machines_[i]->status().commit_index);
  }
  stage_.writes_on = true;
  writer_.start();
}

void Simulation::see_who_lags() {
  const std::size_t before = lags_.size();
  std::erase_if(lags_, [this](std::size_t i) {
    const Machine& machine = *machines_[i];
    if (!machine.is_admitted()) return true;
    if (machine.is_down()) return false;
    const LogIndex applied = machine.status().applied_index;
    return applied > behind_ && applied > machine.compacted_index();
  });
  caught_up_ += before - lags_.size();
  stage_.writes_on = !lags_.empty();
}

void Simulation::flood_beside_writer() {
  const std::optional<std::uint64_t> leading = leading_machine(machines_);
  if (std::exchange(written_, writer_.written()) != writer_.written() && leading.has_value()) {
    operator_.perform(Flood{*leading, requests_beside_a_write});
  }
}

std::uint64_t Simulation::count_progress() {
  // Writes without an acknowledgment give the surveyor ever more to read. Its replies are no progress then.
  const bool is_more_written = writer_.written() == 0 || stage_.writes_on;
  const std::uint64_t answers = history_.surveys().size() + auditor_.audited();
  const std::uint64_t before = std::exchange(answers_, answers);
  if (!is_more_written) progress_ += answers - before;
  return progress_ + caught_up_;
}

void Simulation::judge_service() {
  ServiceChecker& service = judge_.service();
  std::uint64_t message_faults = 0;
  for (const auto& machine : machines_) {
    const MessageFaultCounts& messages = machine->messages();
    message_faults += messages.lost + messages.late + messages.handed_over_late;
  }
  if (std::exchange(message_faults_, message_faults) != message_faults) service.on_message_fault(world_.now());
  if (std::exchange(cuts_, network_.changes()) != network_.changes()) service.on_fault(world_.now());
  if (world_.now() < service.due()) return;
  if (auto violation = service.judge(world_.now(), running_members())) judge_.fail(with_recoverability(*violation));
}

std::vector<RunningMember> Simulation::running_members() const {
  const auto runs = [](const Machine& machine) {
    return machine.is_admitted() && !machine.is_down() && !machine.is_paused() && machine.is_on_own_disk();
  };
  std::vector<RunningMember> running;
  for (std::size_t i = 0; i < machines_.size(); ++i) {
    if (!runs(*machines_[i])) continue;
    RunningMember& member = running.emplace_back(machines_[i]->running_member());
    for (std::size_t j = 0; j < machines_.size(); ++j) {
      const bool is_open = runs(*machines_[j]) && !network_.is_cut(i + 1, j + 1);
      if (machines_[j]->id() == member.leader && network_.is_cut(j + 1, i + 1)) member.is_connected_to_leader = false;
      if (is_open && machines_[i]->is_connected(machines_[j]->id())) member.speaks_to.insert(machines_[j]->id());
    }
  }
  return running;
}

void Simulation::judge_final_phase() {
  if (stage_.writes_on) {
    see_who_lags();
    flood_beside_writer();
  }
  if (stage_.answered_at && !liveness_.recovery()) liveness_.on_answer(*stage_.answered_at);
  const Served served = {.is_written = writer_.written() > 0,
                         .is_read = clients_.front()->has_concluded() && clients_.front()->is_idle(),
                         .have_leases_ended = are_leases_audited(),
                         .have_watchers_been_told = has_everything_been_told(),
                         .answers = count_progress()};
  if (served.is_everybody_served() && rest_.empty() && have_members_caught_up()) {
    for (const auto& machine : machines_) {
      if (!machine->is_down()) machine->check_invariants();
    }
    if (history_.is_complete()) judge_.conclude(history_);
    is_over_ = true;
    return;
  }
  if (auto violation = liveness_.on_served(world_.now(), served)) judge_.fail(with_recoverability(*violation));
  if (served.is_everybody_served() && !rest_.empty()) heal_rest();
}

Violation Simulation::with_recoverability(Violation violation) const {
  std::vector<MemberId> running;
  for (std::size_t i = 0; i < machines_.size(); ++i) {
    const Machine& machine = *machines_[i];
    const bool is_broken = std::find(rest_.begin(), rest_.end(), i) != rest_.end();
    if (machine.is_admitted() && !is_broken) running.push_back(machine.id());
  }
  violation.message += " (" + judge_.durable_logs().verdict(running, configurations()) + ")";
  return violation;
}

std::vector<std::vector<MemberId>> Simulation::configurations() const {
  std::vector<std::vector<MemberId>> all;
  for (const auto& machine : machines_) {
    if (!machine->is_admitted()) continue;
    for (std::vector<MemberId>& voters : machine->configurations()) all.push_back(std::move(voters));
  }
  return all;
}

Duration Simulation::final_bound() const {
  const Duration slowest =
      std::max({plan_.election_timeout, plan_.patience_max, plan_.disk.work_max + plan_.disk.stall,
                plan_.network.delay_max, Duration::seconds(plan_.ttl_seconds_max), Duration::seconds(1)});
  // Requests whose clients have given up still wait for the log, as many as a leader allows. In the worst case, each is
  // written and sent alone. The multiple has room for a series of stalls.
  const std::uint64_t backlog = std::min(history_.forsaken(), plan_.limits.proposals_pending_max);
  const Duration bound = slowest * final_phase_multiple + plan_.entry_time() * static_cast<std::int64_t>(backlog);
  return history_.leases().empty() ? bound : bound + stage_.silence;
}

Report Simulation::report() const {
  Report report;
  report.violation = judge_.violation();
  report.members = machines_.size();
  report.operations = history_.completed();
  report.events = world_.events();
  report.simulated = world_.now() - Instant();
  report.hash = hash_.text();
  if (const auto recovery = liveness_.recovery()) {
    const bool is_by_quorum =
        std::any_of(rest_counts_.begin(), rest_counts_.end(), [](auto count) { return count > 0; });
    report.recovery = {*recovery, plan_.election_timeout, is_by_quorum};
  }
  for (const auto& machine : machines_) report.file_operations += machine->files().operations();
  report.counts = count();
  return report;
}

Counts Simulation::count() const {
  Counts counts;
  const bool has_several_machines = machines_.size() > 1;
  network_.count(counts, has_several_machines);
  for (const auto& machine : machines_) machine->count(counts);
  for (const auto& nemesis : nemeses_) nemesis->count(counts);
  for (const auto& client : lock_clients_) client->count(counts);
  transports_.count(counts);
  backup_client_.count(counts);
  workload_.traffic().count(counts);
  history_.count(counts);
  judge_.count(counts);
  const std::uint64_t compactions = history_.unasked_compactions().size();
  if (plan_.retention_period > Duration()) {
    counts.add("mark: compactions by retention, of time", compactions);
  } else if (plan_.retention_revisions > 0) {
    counts.add("mark: compactions by retention, of revisions", compactions);
  }
  counts.add("transport: decoded", plan_.is_over_http2 ? 0 : 1);
  counts.add("transport: http2", plan_.is_over_http2 ? 1 : 0);
  if (!has_several_machines) return counts;

  partitions_.count(counts);
  disasters_.count(counts);
  operator_.count(counts);
  leader_transfer_.count(counts);
  split_brain_.count(counts);
  elect_during_install_.count(counts);
  sender_loss_.count(counts);
  deposed_leader_.count(counts);
  constexpr std::string_view rests[] = {"down", "cut off", "its disk fails", "paused"};
  for (std::size_t kind = 0; kind < rest_kinds; ++kind) {
    counts.add("fault: stays broken while a quorum serves, " + std::string(rests[kind]), rest_counts_[kind]);
  }
  if (plan_.writes_on) counts.add("mark: members that caught up while more was written", caught_up_);
  return counts;
}

}  // namespace metastore::sim
