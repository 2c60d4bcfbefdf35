#include "sim/run/simulation.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/overloaded.h"

namespace metastore::sim {
namespace {

/// The time after its deadline in which a request must get its reply.
constexpr Duration reply_patience_beyond_request_timeout = Duration::seconds(1);

/// So many bytes of inputs and effects take about the processor time of one event.
constexpr std::uint64_t bytes_an_event = 600;

/// The workload ends once no member has run for this long. Frequent faults can keep the founders of --auto-rejoin from
/// ever meeting, and the fault file of a fork may leave all members down.
constexpr Duration downtime_max = Duration::seconds(120);

Duration request_timeout(const Plan& plan) {
  Config config;
  config.election_timeout = election_timeout_max(plan);
  return config.request_timeout();
}

}  // namespace

Simulation::Simulation(const Plan& plan, bool is_trace_wanted, port::Task* told_of_actions, Diagram* diagram)
    : plan_(plan),
      trace_(is_trace_wanted),
      history_(plan_.user_clients(), plan_.origin == nullptr && !plan_.is_sequential),
      workload_(plan_, history_),
      oracles_(plan_, request_timeout(plan_) + reply_patience_beyond_request_timeout),
      actions_(told_of_actions),
      stage_{plan_, world_, history_, workload_, oracles_, trace_, actions_, plan_.operations},
      network_(world_, Prng(plan_.seed, "network"), plan_.network, plan_.peers.network),
      transports_(world_, plan_, plan_.uses_sockets ? &network_ : nullptr),
      faults_(stage_, network_, transports_, machines_),
      clients_(stage_, transports_, machines_) {
  if (plan_.origin != nullptr) {
    const Replica& recorded = *plan_.origin->replica;
    const raft::Mark committed = recorded.raft().mark_at(recorded.raft().commit_index());
    oracles_.raft().commits.begin_at(committed.index, committed.term);
    history_.saw_revision(recorded.store().current_revision().value());
  }
  for (std::uint64_t number = 1; number <= plan_.machines(); ++number) {
    const Surroundings around = {plan_, world_, network_, oracles_, history_, hash_, trace_, diagram};
    machines_.push_back(std::make_unique<Machine>(around, transports_.at(number - 1), number));
    faults_.nemeses.push_back(std::make_unique<Nemesis>(plan_, world_, *machines_.back(), trace_, actions_, number));
  }
  clients_.add_numbered(stage_, transports_);
  if (plan_.leader_transfers > 0) {
    faults_.leader_transfer.begin(
        {clients_.plain.back().get(), clients_.lease_clients.back().get(), plan_.all_lease_clients()});
  }
  clients_.add_lock_clients(stage_, transports_);
}

Simulation::~Simulation() = default;

bool Simulation::step() {
  if (is_over_) return false;
  const bool has_happened = world_.step();
  stage_.work = world_.events() + hash_.bytes() / bytes_an_event;
  for (std::size_t i = 0; i < machines_.size(); ++i) {
    faults_.see(*machines_[i], i);
    rare_moments_.see(i + 1);
  }
  clients_.backup_client.on_event();
  clients_.stalling.on_event();
  if (plan_.is_sequential) {
    is_over_ = (is_end_wanted_ && has_played()) || oracles_.violation().has_value();
    return !is_over_;
  }
  if (auto violation = liveness_checks_.on_event()) oracles_.fail(final_phase_.with_recoverability(*violation));
  final_phase_.on_event(has_happened);
  begin_final_phase_if_due();
  if (final_phase_.is_over()) oracles_.take_deferred();
  is_over_ = final_phase_.is_over() || oracles_.violation().has_value();
  return !is_over_;
}

Report Simulation::run() {
  while (step()) {
  }
  return report();
}

void Simulation::perform(const ActionKind& action, bool is_later) {
  ASSERT(plan_.is_scripted || plan_.origin != nullptr);
  ASSERT(can_perform(action));
  // Once the faults have ended, no new ones begin.
  if (stage_.is_final) return;
  actions_.add(world_.now(), action);
  if (plan_.is_sequential && sequential_client_.perform(action, is_later)) return;
  const auto at = [](auto& list, std::uint64_t number) -> auto& { return *list[number - 1]; };
  visit(
      Overloaded{[&](const Ask& ask) { clients_.plain[ask.client]->perform(ask); },
                 [&](const CutLinks& cut) { faults_.partitions.perform(cut); }, [](const CallAuth&) { UNREACHABLE(); },
                 [](const Wait&) {}, [&](const UseCopy& use) { faults_.copies.perform(use); },
                 [&](const LoseDisk& loss) { faults_.disk_losses.perform(loss); },
                 [&](const ForceCluster& force) { faults_.interventions.perform(force); },
                 [&](const Convert& convert) { faults_.interventions.perform(convert); },
                 [&](const Mend& mend) { faults_.partitions.perform(mend); },
                 [&](const ChangeMembers& change) { faults_.cluster_operator.perform(change); },
                 [&](const MoveLeader& move) { faults_.leader_transfer.perform(move); },
                 [&](const Flood& flood) { faults_.cluster_operator.perform(flood); },
                 [&](const SaveSnapshot& save) { clients_.backup_client.perform(save); },
                 [&](const Admit& admit) { faults_.cluster_operator.perform(admit); },
                 [&](const Renew& renew) { at(clients_.lease_clients, renew.lease_client).perform(renew); },
                 [&](const CloseLeaseClient& close) { at(clients_.lease_clients, close.lease_client).perform(close); },
                 [&](const CallLockService& call) { at(clients_.lock_clients, call.lock_client).perform(call); },
                 [&](const auto& other) {
                   if constexpr (requires { other.watcher; }) {
                     at(clients_.watchers, other.watcher).perform(other);
                   } else {
                     at(faults_.nemeses, other.member).perform(other);
                   }
                 }},
      action);
}

bool Simulation::can_perform(const ActionKind& action) const {
  const auto* asked = get_if<Ask>(&action);
  const auto* alarm = asked != nullptr ? get_if<Alarm>(&asked->request) : nullptr;
  const bool needs_sequence =
      holds_alternative<CallAuth>(action) || (alarm != nullptr && (alarm->raises || alarm->is_corrupt));
  if (needs_sequence && !plan_.is_sequential) return false;
  const auto is_one_of = [](std::uint64_t number, const auto& list) { return number > 0 && number <= list.size(); };
  return visit(Overloaded{[&](const CutLinks& cut) {
                            return std::all_of(cut.links.begin(), cut.links.end(), [&](const auto& link) {
                              return is_one_of(link.first, machines_) && is_one_of(link.second, machines_);
                            });
                          },
                          [&](const auto& other) {
                            bool is_known = true;
                            // The first client is the surveyor, which acts on its own.
                            if constexpr (requires { other.client; })
                              is_known = other.client > 0 && other.client < clients_.plain.size();
                            if constexpr (requires { other.watcher; })
                              is_known = is_one_of(other.watcher, clients_.watchers);
                            if constexpr (requires { other.lease_client; })
                              is_known = is_one_of(other.lease_client, clients_.lease_clients);
                            is_known = is_known || plan_.is_sequential;
                            if constexpr (requires { other.lock_client; })
                              is_known = !plan_.is_sequential && is_one_of(other.lock_client, clients_.lock_clients);
                            if constexpr (requires { other.caller; })
                              is_known = is_known && (plan_.is_sequential || other.caller == Caller());
                            if constexpr (requires { other.member; })
                              is_known = is_known && is_one_of(other.member, machines_);
                            if constexpr (requires { other.target; })
                              is_known = is_known && is_one_of(other.target, machines_);
                            return is_known;
                          }},
               action);
}

void Simulation::play(std::vector<Action> actions, port::Task* before_each) {
  ASSERT(has_played());
  before_each_ = before_each;
  actions_ahead_.assign(std::make_move_iterator(actions.begin()), std::make_move_iterator(actions.end()));
  if (!actions_ahead_.empty()) world_.at(actions_ahead_.front().at, playing_);
}

void Simulation::on_action_completed() {
  actions_ahead_.pop_front();
  if (!has_played()) world_.at(next_action().at + delay_, playing_);
}

void Simulation::play_next() {
  while (plan_.is_sequential) {
    if (before_each_ != nullptr) before_each_->run();
    const Instant at = next_action().at;
    delay_ = world_.now() - at;
    perform(next_action().kind, next_action().is_later);
    if (!next_action().is_later) return;
    if (actions_ahead_.size() == 1 || actions_ahead_[1].at > at) return on_action_completed();
    actions_ahead_.pop_front();
  }
  // Actions that one event executed are executed in one event again.
  while (!actions_ahead_.empty() && actions_ahead_.front().at <= world_.now()) {
    if (before_each_ != nullptr) before_each_->run();
    const Action action = std::move(actions_ahead_.front());
    actions_ahead_.pop_front();
    perform(action.kind);
  }
  if (!actions_ahead_.empty()) world_.at(actions_ahead_.front().at, playing_);
}

void Simulation::conclude() {
  is_end_wanted_ = true;
  // The last action may be done already. Waiting for the next step would then begin the final phase one event late.
  if (!plan_.is_sequential) begin_final_phase_if_due();
}

void Simulation::begin_final_phase_if_due() {
  if (!has_played() || !std::ranges::all_of(machines_, &Machine::is_down)) down_since_ = world_.now();
  if (world_.now() > down_since_ + downtime_max) end_workload();
  const bool is_workload_over = has_played() && (plan_.is_scripted ? is_end_wanted_ : stage_.operations_left == 0);
  if (!final_phase_.has_begun() && is_workload_over && clients_.are_idle()) final_phase_.begin();
}

Report Simulation::report() const {
  Report report;
  report.violation = oracles_.violation();
  report.members = machines_.size();
  report.operations = history_.completed();
  report.events = world_.events();
  report.simulated = world_.now() - Instant();
  report.hash = hash_.text();
  report.recovery = final_phase_.recovery();
  for (const auto& machine : machines_) report.file_operations += machine->files().operations();
  report.counts = count();
  return report;
}

Counts Simulation::count() const {
  Counts counts;
  const bool has_several_machines = machines_.size() > 1;
  network_.count(counts, has_several_machines);
  for (const auto& machine : machines_) machine->count(counts);
  for (const auto& nemesis : faults_.nemeses) nemesis->count(counts);
  for (const auto& client : clients_.lock_clients) client->count(counts);
  transports_.count(counts);
  faults_.interventions.count(counts);
  faults_.rescues.count(counts);
  rare_moments_.count(counts);
  faults_.repairs.count(counts);
  faults_.sickness.count(counts);
  faults_.bulk_jobs.count(counts);
  final_phase_.checkup().count(counts);
  clients_.backup_client.count(counts);
  clients_.stalling.count(counts);
  workload_.traffic().count(counts);
  history_.count(counts);
  oracles_.count(counts);
  const std::uint64_t compactions = history_.unasked_compactions().size();
  if (plan_.retention_period > Duration()) {
    counts.add("mark: compactions by retention, of time", compactions);
  } else if (plan_.retention_revisions > 0) {
    counts.add("mark: compactions by retention, of revisions", compactions);
  }
  counts.add(plan_.uses_sockets ? "transport: seeds with sockets" : "transport: seeds without sockets", 1);
  if (plan_.gap_bytes > 0) counts.add("transport: seeds with sockets and a memory limit", 1);
  if (!plan_.profile.empty()) counts.add("profile: " + std::string(plan_.profile), 1);
  if (!has_several_machines) return counts;

  faults_.count(counts);
  final_phase_.count(counts);
  return counts;
}

}  // namespace metastore::sim
