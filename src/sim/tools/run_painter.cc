#include "sim/tools/run_painter.h"

#include <string>
#include <utility>

namespace metastore::sim {

namespace {

std::string client_lane(std::uint64_t id) { return id == 0 ? "surveyor" : "client " + std::to_string(id); }

}  // namespace

MemberState state_of(const Simulation& simulation, std::uint64_t number) {
  const auto& machines = simulation.machines();
  const Machine& machine = *machines[number - 1];
  if (machine.is_down()) return {.role = "is down"};
  const ReplicaStatus status = machine.status();
  std::uint64_t leader = machines.size();
  while (leader > 0 && machines[leader - 1]->id() != status.leader) --leader;
  return state_of(status, leader);
}

void RunPainter::after_step(const Simulation& simulation) {
  for (std::uint64_t member = 1; member <= simulation.machines().size(); ++member)
    diagram_.set_state(member, state_of(simulation, member));
  look_at_clients(simulation);
  look_at_watches(simulation);
  if (const auto& deferred = simulation.deferred(); deferred && !std::exchange(has_told_deferred_, true))
    diagram_.add("network", MarkKind::fault, oracle_name(deferred->oracle) + ": " + deferred->message);
  if (simulation.violation() && !std::exchange(has_told_violation_, true)) {
    diagram_.on_violation(oracle_name(simulation.violation()->oracle) + ": " + simulation.violation()->message);
  }
  diagram_.end_moment(simulation.now(), simulation.events());
}

void RunPainter::look_at_clients(const Simulation& simulation) {
  const auto& operations = simulation.history().operations();
  for (; operations_seen_ < operations.size(); ++operations_seen_) {
    const Operation& operation = operations[operations_seen_];
    diagram_.add(client_lane(operation.client), MarkKind::ask,
                 "#" + std::to_string(operation.id) + " " + describe(operation.request));
    pending_.emplace(operations_seen_, diagram_.next_moment());
  }
  for (auto next = pending_.begin(); next != pending_.end();) {
    const Operation& operation = operations[next->first];
    if (operation.ending == Ending::pending) {
      ++next;
      continue;
    }
    std::string text = "#" + std::to_string(operation.id) + " ";
    text += operation.ending == Ending::done      ? describe(operation.response)
            : operation.ending == Ending::refused ? "refused: " + operation.error
                                                  : "unknown: " + operation.error;
    diagram_.answer(client_lane(operation.client), next->second, std::move(text));
    next = pending_.erase(next);
  }
}

void RunPainter::look_at_watches(const Simulation& simulation) {
  const auto& sessions = simulation.watch_sessions();
  watch_events_seen_.resize(sessions.size());
  for (std::size_t i = 0; i < sessions.size(); ++i) {
    const WatchSession& session = sessions[i];
    for (; watch_events_seen_[i] < session.events.size(); ++watch_events_seen_[i]) {
      const WatchEvent& event = session.events[watch_events_seen_[i]];
      diagram_.add("watcher " + std::to_string(session.watcher), MarkKind::watch,
                   "told " + std::string(event.is_delete ? "delete " : "put ") + event.kv->key + " at " +
                       std::to_string(event.kv->mod_revision));
    }
  }
}

}  // namespace metastore::sim
