#include "sim/run/liveness_checks.h"

#include <algorithm>
#include <array>
#include <utility>

namespace metastore::sim {

namespace {

/// Looking at all connections and calls after each event would cost too much.
constexpr Duration between_looks = Duration::milliseconds(20);

bool is_running(const Machine& machine) {
  return machine.is_admitted() && !machine.is_down() && !machine.is_paused() && machine.disks().is_on_own_disk();
}

bool must_connect(const Machine& machine, const Machine& peer) {
  return is_running(machine) && !machine.is_draining() && !machine.disks().is_in_doubt() &&
         machine.members().find(machine.id()) != nullptr && machine.members().find(peer.id()) != nullptr;
}

}  // namespace

std::optional<Violation> LivenessChecks::on_event() {
  // That fault has bounds of its own. These follow from the plan's healthy links.
  if (faults_.sickness.has_begun()) return std::nullopt;
  const Instant now = stage_.world.now();
  ServiceOracle& service = stage_.oracles.service();
  std::uint64_t message_faults = 0;
  for (const auto& machine : machines_) {
    const MessageFaultCounts& messages = machine->messages();
    message_faults += messages.lost + messages.damaged + messages.late + messages.handed_over_late;
  }
  if (std::exchange(message_faults_, message_faults) != message_faults) service.on_message_fault(now);
  if (std::exchange(cut_at_, network_.changed_at()) != network_.changed_at()) service.on_fault(now);
  if (now >= looks_at_) {
    looks_at_ = now + between_looks;
    check_connections();
    check_promptness();
  }
  if (now < service.due()) return std::nullopt;
  const std::vector<RunningMember> running = running_members();
  stage_.oracles.defer(service.check_silence(now, running));
  return service.check(now, running);
}

void LivenessChecks::check_connections() {
  ConnectionOracle& connections = stage_.oracles.connections();
  // A second process of a member may take its connections.
  const bool has_clone = faults_.copies.runs_clone();
  for (Site a = 1; a <= machines_.size(); ++a) {
    for (Site b = a + 1; b <= machines_.size(); ++b) {
      const Machine& one = *machines_[a - 1];
      const Machine& other = *machines_[b - 1];
      const Instant disturbed_at = std::max({one.steady_since(), other.steady_since(), network_.disturbed_at(a, b)});
      const bool is_owed = !has_clone && must_connect(one, other) && must_connect(other, one) &&
                           !network_.is_cut(a, b) && !network_.is_cut(b, a) && can_meet(one, other, disturbed_at);
      const auto look = [&](const Machine& from, MemberId to) {
        if (!is_owed) return connections.on_apart({from.id(), to});
        stage_.oracles.defer(
            connections.on_look(stage_.world.now(), {from.id(), to}, from.is_connected(to), disturbed_at));
      };
      look(one, other.id());
      look(other, one.id());
    }
  }
}

bool LivenessChecks::can_meet(const Machine& one, const Machine& other, Instant disturbed_at) {
  const auto knows_both = [&](const Machine& knowing) {
    return std::ranges::all_of(std::array{&one, &other}, [&](const Machine* machine) {
      return !machine->is_at_former_url() &&
             knowing.members().find(machine->id())->peer_urls.front() == machine->peer_url();
    });
  };
  Instant& connected_at = connected_at_[{one.id(), other.id()}];
  if (faults_.cluster_operator.has_asked_for_move() && !knows_both(one) && !knows_both(other))
    return connected_at > disturbed_at + connection_terms(stage_.plan).noticed;
  if (one.is_ready() && other.is_ready() && one.is_connected(other.id()) && other.is_connected(one.id()))
    connected_at = stage_.world.now();
  return true;
}

void LivenessChecks::check_promptness() {
  Oracles& oracles = stage_.oracles;
  if (oracles.promptness().is_due(stage_.world.now(), oracles.service().disturbed_at()))
    oracles.defer(oracles.promptness().check(stage_.world.now(), running_members()));
  oracles.excuses(Excuse::hidden_outcome, oracles.promptness().take_doubts());
  const auto check = [this](const auto& clients) {
    for (const auto& client : clients) {
      if (const std::uint64_t number = client->asked_machine(); number > 0)
        client->check_promptness(machines_[number - 1]->serving(), silence_bound_);
    }
  };
  check(clients_.watchers);
  if (stage_.plan.uses_sockets) check(clients_.plain);
}

std::vector<RunningMember> LivenessChecks::running_members() const {
  std::vector<RunningMember> running;
  for (std::size_t i = 0; i < machines_.size(); ++i) {
    if (!is_running(*machines_[i])) continue;
    RunningMember& member = running.emplace_back(machines_[i]->running_member());
    member.is_settled = member.is_settled && !machines_[i]->disks().is_in_doubt();
    for (std::size_t j = 0; j < machines_.size(); ++j) {
      const bool is_open = is_running(*machines_[j]) && !network_.is_cut(i + 1, j + 1);
      if (machines_[j]->id() == member.leader && network_.is_cut(j + 1, i + 1)) member.is_connected_to_leader = false;
      if (is_open && machines_[i]->is_connected(machines_[j]->id())) member.speaks_to.insert(machines_[j]->id());
    }
  }
  return running;
}

}  // namespace metastore::sim
